import { sleep } from "../../../src/testing/wait.ts"
import { deploy, type Release } from "./deployment.ts"
import { announcementOf, harmReportsOf, stopOf, watch } from "./reactions.ts"
import { minute, pushAt, type Timing } from "./schedule.ts"
import type { SetCase } from "./sets.ts"

export type CaseRun = {
  readonly of: SetCase
  readonly users: number
  readonly timing: Timing
  readonly seed: number
  /** Ends with the rollout, and ignores announcements. */
  readonly isReference: boolean
}

export type Result = {
  readonly outcome: "stopped" | "announced" | "passed" | "error"
  /** The phase of a stopped or passed release, or the cause that was announced. */
  readonly how: string
  /** The responses that the case changed until the outcome. */
  readonly affected: number
  /** The time in use until the outcome; 0 if that came during the pause. */
  readonly seconds: number
  readonly because: string
  /** How an announced release was stopped within the next 15 minutes. */
  readonly afterwards?: string
  /** Whether harm was reported with the cause `external`. */
  readonly isCalledExternal?: boolean
  /** Measured before the commit. */
  readonly requestsPerSecond?: number
}

export const historyMs = 40 * minute
/** At 20 requests per second, this is three times as many requests as the history of 12 users. */
const referenceHistoryMs = 10 * minute
export const maxUseMs = 45 * minute
const afterAnnouncementMs = 15 * minute

/** Releases one case with no operator. */
export async function runCase(
  { of, users, timing, isReference }: CaseRun,
  measureMs: number,
): Promise<Result> {
  const startedAt = Date.now()
  await using deployment = await deploy(users, isReference ? referenceHistoryMs : historyMs, measureMs)
  const { traffic, plane } = deployment
  const requestsPerSecond = Number(((1_000 * traffic.sent) / (Date.now() - startedAt)).toFixed(2))
  const release = await pushAt(timing, of, deployment)
  const hasSucceeded = (): boolean => release.rollout()?.phase.name === "succeeded"
  await watch(
    release,
    maxUseMs,
    () => stopOf(release) ?? (isReference ? hasSucceeded() : announcementOf(release)),
  )

  const stop = stopOf(release)
  const announcement = isReference ? undefined : announcementOf(release)
  const isAnnounced = announcement !== undefined && (!stop || announcement.at < stop.at)
  const { at, how, because } = (isAnnounced ? announcement : stop) ?? {
    at: Date.now(),
    how: release.rollout()?.phase.name ?? "not started",
    because: plane.sentence(),
  }
  return {
    outcome: isAnnounced ? "announced" : stop ? "stopped" : "passed",
    how,
    affected: traffic.affectedAt.filter((sentAt) => sentAt >= release.pushedAt && sentAt <= at).length,
    seconds: Math.max(0, Math.round((at - (release.usedFrom() ?? at)) / 1_000)),
    because,
    isCalledExternal: harmReportsOf(release).some((report) => report.how === "external"),
    requestsPerSecond,
    ...(isAnnounced && { afterwards: await laterStopOf(release) }),
  }
}

async function laterStopOf(release: Release): Promise<string> {
  for (let ms = 0; ms < afterAnnouncementMs && !stopOf(release); ms += 5_000) await sleep(5_000)
  return stopOf(release)?.how ?? "not rolled back"
}
