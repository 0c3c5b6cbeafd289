import { execFileSync } from "node:child_process"
import { mkdirSync, mkdtempSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { artifactFolder, discard } from "../../src/agent/artifacts/artifacts.ts"
import { processSandbox } from "../../src/agent/jobs/confine.ts"
import type { Digest } from "../../src/core/model/ids.ts"
import { dockerBuilder, objectionTo, provenancesIn } from "../../src/providers/builder/index.ts"
import { systemClock } from "../../src/providers/clock/system.ts"
import { dockerCompute } from "../../src/providers/compute/index.ts"
import { dockerEngine } from "../../src/providers/containers/index.ts"
import { callEngine } from "../../src/providers/containers/wire.ts"
import { distributionRegistry } from "../../src/providers/registry/index.ts"
import { buildBaseImage } from "../../src/tools/containers/base-image.ts"
import { startEngine } from "../../src/tools/containers/own-engine.ts"
import { removeFolder } from "../../src/tools/demo/leftovers.ts"
import { contractServer } from "../../src/tools/driver-check/compute-world.ts"
import { restoreSnapshot } from "./engine-snapshot.ts"
import { engineFolder, engineIn } from "./shared-engine.ts"

const key = "abcdefabcdef"
const origin = { source: "https://git.example.com/shop/papi", committedAt: Date.UTC(2026, 10, 21, 9, 30) }
const soon = () => AbortSignal.timeout(600_000)

/**
 * A real container engine for one test file, with a built image of the server of the contract. Builds go to a
 * registry where one is given; `programs` of this machine are added to the base image.
 */
export async function realEngine(
  to?: { readonly repository: string; readonly login: string },
  programs: readonly string[] = [],
) {
  const dir = engineFolder()
  using snapshot = await restoreSnapshot(dir, programs)
  const { restored } = snapshot
  const engine = await startEngine(engineIn(dir))
  if ("impossible" in engine) {
    removeFolder(dir)
    // An engine has already run here, so a skip would hide a broken snapshot.
    if (restored) throw new Error(engine.impossible)
    // Report the skip, since a skipped test has not passed.
    process.stderr.write(`SKIPPED, no container engine can run here: ${engine.impossible}\n`)
    return undefined
  }
  const { socket } = engine
  const handed = join(dir, "handed")
  const data = join(dir, "data")
  const containers = dockerEngine({ socket, owner: key, configurations: handed, data })
  const base = restored?.base ?? (await buildBaseImage(socket, programs))
  const images = join(dir, "images")
  const artifacts = artifactFolder(join(dir, "artifacts"))
  const parts = { sandbox: processSandbox, path: process.env.PATH ?? "", containers, artifacts }
  const provenances = provenancesIn(images)
  const loginFile = join(dir, "registry-login")
  if (to) writeFileSync(loginFile, `${to.login}\n`, { mode: 0o600 })
  const registry =
    to && distributionRegistry({ containers, provenances, repository: to.repository, loginFile })
  let builder = dockerBuilder({ ...parts, clock: systemClock, provenances })
  let output = restored?.output ?? ""

  /**
   * Builds the server of the contract, or the given files; returns the digest, or the reason of a failure.
   */
  const build = async (
    files: Readonly<Record<string, string>> = {},
    commit = "a".repeat(40),
    dockerfile?: string,
  ) => {
    const workspace = mkdtempSync(join(dir, "tree-"))
    const all = {
      "server.js": contractServer,
      "papi.json": '{"flaw":"none"}',
      Dockerfile: `FROM ${base}\nWORKDIR /app\nCOPY server.js papi.json ./\n`,
      ...files,
    }
    for (const [name, text] of Object.entries(all)) writeFileSync(join(workspace, name), text)
    const scratch = mkdtempSync(join(dir, "scratch-"))
    const spec = { job: "papi-build-1", commit, origin, workspace, scratch, command: undefined, output: "." }
    return builder.build(
      { ...spec, dockerfile, network: "none", timeout: 600_000 },
      (chunk) => {
        output += Buffer.from(chunk).toString()
      },
      soon(),
    )
  }
  const command = (...args: readonly string[]) => {
    const [file, ...own] = engine.command
    return execFileSync(file, [...own, ...args], { env: engine.env, encoding: "utf8", stdio: "pipe" })
  }
  const buildContractServer = async (): Promise<Digest> => {
    const built = await build()
    if (built.kind === "failed") throw new Error(built.because)
    return built.digest
  }
  let digest = restored?.digest ?? (await buildContractServer())
  snapshot.save({ base, digest, output })
  // The registry belongs to one file, so the push comes after the snapshot.
  if (registry) {
    builder = dockerBuilder({ ...parts, clock: systemClock, provenances, registry })
    digest = await buildContractServer()
  }
  mkdirSync(join(dir, "agents"))
  return {
    kind: engine.kind,
    socket,
    key,
    containers,
    artifacts,
    images,
    /** The folder with the configurations of containers. */
    handed,
    /** The folder with the data folders of containers. */
    data,
    base: `sha256:${base}` as Digest,
    digest,
    build,
    registry,
    /** The output of all builds. */
    output: () => output,
    /** Creates a folder for an agent. */
    folder: () => mkdtempSync(join(dir, "agents", "agent-")),
    /** Sends a request to the socket of the engine. */
    call: (method: "GET" | "POST" | "DELETE", path: string, body?: unknown) =>
      callEngine(socket, { method, path, body, signal: soon() }),
    /** Runs the command-line program of the engine. */
    command,
    /** Removes every container. */
    clear: () => {
      const all = command("ps", "--all", "--quiet")
        .split("\n")
        .filter((id) => id !== "")
      if (all.length > 0) command("rm", "--force", ...all)
    },
    close: async () => {
      engine.close()
      await discard(dir)
    },
  }
}

/** For a test file whose subject runs only on Docker, whichever engine the other files use. */
export function realDocker(): Promise<RealEngine | undefined> {
  process.env.IMMUNITY_OWN_ENGINE = "docker"
  return realEngine()
}

/** A second, empty engine with its own storage, as on another server. `before`: see `startEngine`. */
export async function anotherEngine(before?: readonly string[]) {
  const dir = engineFolder()
  const engine = await startEngine(engineIn(dir), before)
  if ("impossible" in engine) throw new Error(engine.impossible)
  const close = async () => {
    engine.close()
    await discard(dir)
  }
  return { socket: engine.socket, close }
}

export type RealEngine = NonNullable<Awaited<ReturnType<typeof realEngine>>>

/** The compute driver of an agent with this folder. */
export const computeOn = (
  {
    containers,
    key,
    images,
    handed,
    data,
  }: Pick<RealEngine, "containers" | "key" | "images" | "handed" | "data">,
  dir: string,
) =>
  dockerCompute({
    dir,
    configurations: handed,
    data,
    containers,
    key,
    clock: systemClock,
    objection: objectionTo(provenancesIn(images), containers),
  })
