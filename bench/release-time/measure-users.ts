import { loadavg } from "node:os"
import { sleep } from "../../src/testing/wait.ts"
import type { Cluster } from "../../test/support/cluster.ts"
import { outcomeOf } from "../incidents/run-case.ts"
import { TrackerTraffic } from "../incidents/tracker-traffic.ts"
import { type Phase, phasesOf } from "./phases.ts"
import { app, commit, withTracker } from "./tracker.ts"

/** One harmless commit, from the commit to the promotion in production. */
export type UsersResult = {
  readonly users: number
  readonly outcome: string
  readonly requestsPerSecond: number
  /** The machine's load average over the last five minutes. */
  readonly load: number
  readonly totalMs: number
  readonly phases: readonly Phase[]
}

/** Every user has signed in by then. */
const arrivalMs = 150_000

/** Deploys the tracker for a team of signed-in users, and then `releases` harmless commits. */
export const measureUsers = (
  users: number,
  releases: number,
  onResult: (result: UsersResult) => void,
): Promise<void> =>
  withTracker(async (cluster) => {
    const first = await outcomeOf(cluster, app, 2)
    if (first !== "succeeded") throw new Error(`the first release ended as ${first}`)
    const traffic = users > 0 ? new TrackerTraffic(cluster.ports[2] ?? 0, users) : undefined
    if (traffic) await sleep(arrivalMs)
    for (let release = 1; release <= releases; release++) {
      const result = await inTurn(() => timeRelease(cluster, release, traffic))
      onResult({ users, ...result })
      if (result.outcome !== "succeeded") return
    }
  })

let latestTurn: Promise<unknown> = Promise.resolve()

/** A server explores one release at a time, so the teams take turns too. */
function inTurn<T>(work: () => Promise<T>): Promise<T> {
  const result = latestTurn.then(work)
  latestTurn = result.catch(() => undefined)
  return result
}

async function timeRelease(
  cluster: Cluster,
  release: number,
  traffic: TrackerTraffic | undefined,
): Promise<Omit<UsersResult, "users">> {
  const change = `export const patches = [] // ${release}\n`
  const committedAt = commit(cluster, "Change nothing that users see", { "change.js": change })
  const sentBefore = traffic?.sent ?? 0
  const [sandbox, production] = [2 * release + 1, 2 * release + 2]
  const inSandbox = await outcomeOf(cluster, app, sandbox)
  const outcome = inSandbox === "succeeded" ? await outcomeOf(cluster, app, production) : inSandbox
  const sent = (traffic?.sent ?? 0) - sentBefore
  const timelineOf = async (rollout: number) => (await cluster.plane.rollout(rollout, app)).timeline
  const before = await timelineOf(sandbox)
  const queuedAt = before[0]?.at ?? committedAt
  const startedAt = before.find(({ type }) => type === "provisioning-started")?.at ?? queuedAt
  const promotedAt = before.find(({ type }) => type === "rollout-succeeded")?.at ?? Date.now()
  const phases = [
    { name: "noticing the commit, and build", ms: queuedAt - committedAt },
    { name: "exploration", ms: startedAt - queuedAt },
    { name: "sandbox", ms: promotedAt - startedAt },
    ...(inSandbox === "succeeded" ? phasesOf(promotedAt, await timelineOf(production), "queued") : []),
  ]
  return {
    outcome,
    requestsPerSecond: Math.round((10_000 * sent) / (Date.now() - committedAt)) / 10,
    load: Math.round(10 * (loadavg()[1] ?? 0)) / 10,
    totalMs: phases.reduce((sum, { ms }) => sum + ms, 0),
    phases,
  }
}
