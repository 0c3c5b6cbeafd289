import { deepEqual } from "node:assert/strict"
import { execFileSync } from "node:child_process"
import { chmodSync, chownSync } from "node:fs"
import { join } from "node:path"
import { until } from "../../src/testing/wait.ts"
import { type OwnEngine, startEngine } from "../../src/tools/containers/own-engine.ts"
import { processesOf, removeFolder, temporaryFolder } from "../../src/tools/demo/leftovers.ts"
import { kill } from "../../src/tools/demo/on-interruption.ts"
import { Cluster } from "../support/cluster.ts"

/** `containers`: every application is an image. `mixed`: a root agent that finds an engine. */
export type AgentKind = "root" | "non-root" | "containers" | "mixed"

export type Machine = {
  readonly cluster: Cluster
  readonly engine: OwnEngine | undefined
  /** A folder that every user can read. Its `bin` is on the server's PATH. */
  readonly tools: string
}

export const isRoot: boolean = process.getuid?.() === 0
const nobody = 65_534

/** Starts `immunity serve`. The cleanup throws if a process is left behind. */
export async function openMachine(kind: AgentKind, cleanup: AsyncDisposableStack): Promise<Machine> {
  const tools = cleanup.adopt(temporaryFolder("immunity-tools"), removeFolder)
  chmodSync(tools, 0o755)
  const engine =
    kind === "containers" || kind === "mixed" ? await startEngine(join(tools, "podman")) : undefined
  if (engine && "impossible" in engine) throw new Error(engine.impossible)
  cleanup.defer(() => engine?.close())
  const dropsRoot = kind === "non-root" && isRoot
  const cluster = await Cluster.open(0, () => "", {
    args: engine && kind === "containers" ? ["--compute", "docker", "--engine", engine.socket] : undefined,
    env: {
      DOCKER_HOST: `unix://${engine?.socket ?? "/missing"}`,
      PATH: `${tools}/bin:${process.env.PATH}`,
      ...(dropsRoot && { HOME: tools }),
    },
    before: dropsRoot ? ["setpriv", `--reuid=${nobody}`, `--regid=${nobody}`, "--clear-groups"] : [],
  })
  cleanup.defer(async () => deepEqual(await cluster.close(), []))
  if (dropsRoot) chownSync(cluster.dir, nobody, nobody)
  await serve(cluster)
  return { cluster, engine, tools }
}

export async function serve(cluster: Cluster): Promise<void> {
  cluster.plane.start()
  await until(
    "the control plane",
    () => cluster.call("GET", "/v1/apps"),
    undefined,
    async () => cluster.plane.lastWords,
  )
}

/** Sends SIGKILL to the control plane, the agent, the router and all instances. A container engine keeps running. */
export async function powerOff({ cluster, engine }: Machine): Promise<void> {
  await until("all processes to exit", async () => {
    const running = processesOf(cluster.dir)
    for (const { pid } of running) kill(pid)
    return running.length === 0
  })
  if (!engine) return
  const [program, ...args] = engine.command
  const run = (...words: readonly string[]): string =>
    execFileSync(program, [...args, ...words], { env: engine.env, encoding: "utf8" })
  run("kill", ...run("ps", "--quiet").trim().split("\n"))
}
