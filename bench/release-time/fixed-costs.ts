import { execFileSync, spawn } from "node:child_process"
import { once } from "node:events"
import { cpSync, readFileSync } from "node:fs"
import { connect } from "node:net"
import { join } from "node:path"
import { parse } from "yaml"
import { sleep, until } from "../../src/testing/wait.ts"
import { freePorts } from "../../src/tools/demo/free-ports.ts"
import type { Cluster } from "../../test/support/cluster.ts"
import { median, ratios, rounded } from "../router/figures.ts"
import { app, type Settings, withShop } from "./shop.ts"

/** The times of the shop without Immunity. */
export type OwnTimes = { readonly buildMs: number; readonly startMs: number }

/** Medians. `ratio` is that of pairs which ran one after the other. */
type CommandTime = { readonly nodeMs: number; readonly statusMs: number; readonly ratio: number }

export type FixedCosts = { readonly application: OwnTimes; readonly status: CommandTime }

const commandRuns = 15
const startRuns = 5

/** Measures what does not depend on traffic, on a control plane that serves the shop. */
export const measureFixedCosts = (settings: Settings): Promise<FixedCosts> =>
  withShop(settings, async (cluster) => {
    const isReady = async (): Promise<boolean> => {
      const { rollouts, sentence } = await cluster.plane.app(app)
      if (rollouts.length === 0) throw new Error(sentence)
      return (await cluster.plane.timeline(app)).some(({ type }) => type === "step-reached")
    }
    await until("the first release", isReady)
    return { status: timeStatus(cluster), application: await timeApplication(cluster) }
  })

function timeStatus({ plane }: Cluster): CommandTime {
  const node = execFileSync("bin/find-node.sh", { encoding: "utf8" }).trim()
  const env = { ...process.env, IMMUNITY_SERVER: plane.url, IMMUNITY_DIR: plane.options.dir }
  const pairs = Array.from({ length: commandRuns }, () => ({
    node: timeOf(() => execFileSync(node, ["-e", ""], { env })),
    status: timeOf(() => execFileSync(plane.program, ["status"], { env })),
  }))
  const [ofNode, ofStatus] = [pairs.map((pair) => pair.node), pairs.map((pair) => pair.status)]
  return {
    nodeMs: Math.round(median(ofNode)),
    statusMs: Math.round(median(ofStatus)),
    ratio: rounded(median(ratios(ofStatus, ofNode))),
  }
}

/** The shop has a build command only if `--policy` gives it one. */
async function timeApplication({ dir, repository }: Cluster): Promise<OwnTimes> {
  const cwd = join(dir, "copy")
  cpSync(repository, cwd, { recursive: true })
  const { build } = parse(readFileSync(join(cwd, "immunity.yaml"), "utf8")) as {
    readonly build?: { readonly command?: unknown }
  }
  const command = build?.command
  const buildMs = typeof command === "string" ? timeOf(() => execFileSync("sh", ["-c", command], { cwd })) : 0
  const starts: number[] = []
  for (const port of await freePorts(startRuns)) starts.push(await timeStart(cwd, port))
  // The fastest start, so that a busy machine does not increase what is subtracted from a release.
  return { buildMs: Math.round(buildMs), startMs: Math.round(Math.min(...starts)) }
}

/** From the start of the process until it listens. */
async function timeStart(cwd: string, port: number): Promise<number> {
  const startedAt = performance.now()
  // Like an instance, it does not inherit variables such as NODE_EXTRA_CA_CERTS, which slow Node's start.
  const child = spawn(process.execPath, ["server.js"], { cwd, env: { PORT: String(port) }, stdio: "ignore" })
  const exited = once(child, "exit")
  try {
    while (!(await acceptsConnections(port))) {
      if (child.exitCode !== null)
        throw new Error(`the shop exited with ${child.exitCode} before it listened`)
      await sleep(5)
    }
    return performance.now() - startedAt
  } finally {
    child.kill()
    await exited
  }
}

function acceptsConnections(port: number): Promise<boolean> {
  const socket = connect(port, "127.0.0.1")
  return once(socket, "connect")
    .then(
      () => true,
      () => false,
    )
    .finally(() => socket.destroy())
}

function timeOf(run: () => unknown): number {
  const startedAt = performance.now()
  run()
  return performance.now() - startedAt
}
