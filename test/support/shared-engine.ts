// The container engines of a test run live in one folder, so that they can be removed after a test file has
// been killed. The test runner imports this file, which therefore must not import Vitest.
import { spawnSync } from "node:child_process"
import { existsSync, mkdtempSync, readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { OwnPodman } from "../../src/tools/containers/own-podman.ts"
import { removeFolder, temporaryFolder } from "../../src/tools/demo/leftovers.ts"

/** The folder that all workers of this run share, if there is one. Engines run only on Linux. */
export const sharedFolder = (): string | undefined =>
  (process.platform === "linux" && process.env.IMMUNITY_TEST_ENGINES) || undefined

/** The folder with the storage, settings and socket of the engine that belongs to `dir`. */
export const engineIn = (dir: string): string => join(dir, "podman")

/** The folders of the current test file, which may have several engines at once. */
const own = new Set<string>()

/** Creates a folder for an engine and its data, and removes what earlier files of this worker have left. */
export function engineFolder(): string {
  const folder = sharedFolder()
  const worker = process.env.IMMUNITY_TEST_WORKER ?? process.env.VITEST_POOL_ID
  if (folder === undefined || worker === undefined) return temporaryFolder("immunity-engine")
  const prefix = join(folder, `${worker}-`)
  for (const dir of entriesOf(folder)) if (dir.startsWith(prefix) && !own.has(dir)) removeEngine(dir)
  // A new path for each file keeps processes that outlive an earlier file away from the socket.
  const dir = mkdtempSync(prefix)
  own.add(dir)
  return dir
}

/** Ends the engines of a run, and removes their containers, mounts and bridges, and the folder. */
export function closeSharedEngines(folder: string): void {
  for (const dir of entriesOf(folder)) removeEngine(dir)
  removeFolder(folder)
}

/** Works whether or not the engine's service is still running. */
function removeEngine(dir: string): void {
  const engine = engineIn(dir)
  if (existsSync(join(engine, "containers.conf"))) new OwnPodman(engine, undefined, []).end()
  if (existsSync(join(engine, "daemon.json"))) endDocker(engine)
  removeFolder(dir)
}

/** Docker's CLI needs the daemon, so this asks the runtime for containers and the daemon's database for bridges. */
function endDocker(engine: string): void {
  const runtime = join(engine, "run/runtime-runc/moby")
  for (const id of existsSync(runtime) ? readdirSync(runtime) : [])
    spawnSync("runc", ["--root", runtime, "delete", "--force", id], { stdio: "ignore" })
  const database = join(engine, "root/network/files/local-kv.db")
  const networks = existsSync(database) ? readFileSync(database, "latin1") : ""
  for (const bridge of new Set(networks.match(/(?<="BridgeName":")(imm|br)-[0-9a-f]+/g)))
    spawnSync("ip", ["link", "delete", bridge], { stdio: "ignore" })
}

const entriesOf = (folder: string): readonly string[] =>
  existsSync(folder) ? readdirSync(folder).map((name) => join(folder, name)) : []
