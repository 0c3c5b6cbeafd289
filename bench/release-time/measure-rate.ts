import type { TimelineEntry } from "../../src/api/contract/views.ts"
import { defaultPace } from "../../src/engine/dependencies.ts"
import { sleep, until } from "../../src/testing/wait.ts"
import type { Cluster } from "../../test/support/cluster.ts"
import { outcomeOf, timeOf } from "../incidents/run-case.ts"
import { Traffic } from "../incidents/traffic.ts"
import type { OwnTimes } from "./fixed-costs.ts"
import { type Phase, phasesOf } from "./phases.ts"
import { app, commitChange, type Settings, withShop } from "./shop.ts"

/** The rollout of a harmless commit. Times count from the commit. */
type Release = {
  readonly outcome: string
  /** Requests per second that were really sent. */
  readonly measuredRate: number
  readonly totalMs: number
  /** The total without one build and one start of the application. */
  readonly netMs: number
  readonly firstCanaryRequestMs: number | undefined
  readonly phases: readonly Phase[]
}

/** The rollout of a commit that fails every request. The times are absent if there was no failing verdict. */
type Rollback = {
  readonly outcome: string
  /** From the canary's first traffic to the failing verdict. */
  readonly verdictMs?: number
  /** From the verdict to the last request that reached the canary; 0 if none came later. */
  readonly lastRequestMs?: number
  readonly requestsAfterVerdict?: number
  /** From the verdict until the router confirmed that the canary gets no traffic. */
  readonly confirmedMs?: number
}

export type RateResult = Release & {
  readonly rate: number
  /** Absent without traffic, because no request fails then. */
  readonly rollback: Rollback | undefined
}

/** Deploys the shop, then a harmless commit, then a bad one, under `rate` requests per second. */
export const measureRate = (rate: number, settings: Settings, own: OwnTimes): Promise<RateResult> =>
  withShop(settings, async (cluster) => {
    const traffic = rate > 0 ? new Traffic(cluster.ports[1] ?? 0, rate) : undefined
    try {
      const first = await outcomeOf(cluster, app, 1)
      if (first !== "succeeded") throw new Error(`the first release ended as ${first}`)
      // A commit may come at any time between two polls of the repository.
      await sleep(Math.random() * defaultPace.poll)
      const release = await timeRelease(cluster, settings, traffic, own)
      const canFail = traffic !== undefined && release.outcome === "succeeded"
      return {
        rate,
        ...release,
        rollback: canFail ? await timeRollback(cluster, settings, traffic) : undefined,
      }
    } finally {
      traffic?.stop()
    }
  })

async function timeRelease(
  cluster: Cluster,
  settings: Settings,
  traffic: Traffic | undefined,
  own: OwnTimes,
): Promise<Release> {
  const committedAt = commitChange(cluster, "Change nothing that users see", "", settings)
  const sentBefore = traffic?.sent ?? 0
  const ofBuild = await buildEntries(cluster)
  const outcome = await outcomeOf(cluster, app, 2)
  const measuredRate = (1_000 * ((traffic?.sent ?? 0) - sentBefore)) / (Date.now() - committedAt)
  const { timeline } = await cluster.plane.rollout(2, app)
  const phases = phasesOf(committedAt, [...ofBuild, ...timeline])
  const totalMs = phases.reduce((sum, { ms }) => sum + ms, 0)
  // Requests without a response count as changed.
  const firstRequest = traffic?.outcomes.find(({ at, isChanged }) => at >= committedAt && !isChanged)
  return {
    outcome,
    measuredRate: Math.round(10 * measuredRate) / 10,
    totalMs,
    netMs: totalMs - own.buildMs - own.startMs,
    firstCanaryRequestMs: firstRequest && firstRequest.at - committedAt,
    phases,
  }
}

/** Read as soon as the second rollout is queued, because an application's timeline lists only the newest events. */
function buildEntries({ plane }: Cluster): Promise<readonly TimelineEntry[]> {
  return until("the build of the harmless commit", async () => {
    await sleep(1_000)
    const newestFirst = await plane.timeline(app)
    if (!newestFirst.some(({ rollout }) => rollout === 2)) return undefined
    return ["commit-found", "build-succeeded"].flatMap(
      (type) => newestFirst.find((entry) => entry.type === type) ?? [],
    )
  })
}

async function timeRollback(cluster: Cluster, settings: Settings, traffic: Traffic): Promise<Rollback> {
  commitChange(cluster, "Fail every request", "r.status = 500", settings)
  const outcome = await outcomeOf(cluster, app, 3)
  const view = await cluster.plane.rollout(3, app)
  const [reachedAt, verdictAt, returnedAt] = ["step-reached", "abort-started", "weight-returned"].map(
    (type) => timeOf(view, type),
  )
  if (reachedAt === undefined || verdictAt === undefined || returnedAt === undefined) return { outcome }
  const late = traffic.outcomes.filter(({ at, isChanged }) => isChanged && at > verdictAt)
  return {
    outcome,
    verdictMs: verdictAt - reachedAt,
    lastRequestMs: Math.max(verdictAt, ...late.map(({ at }) => at)) - verdictAt,
    requestsAfterVerdict: late.length,
    confirmedMs: returnedAt - verdictAt,
  }
}
