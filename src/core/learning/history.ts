import { commitOf } from "../model/configuration.ts"
import type { CommitId, RegionName, ReleaseId, RolloutNumber } from "../model/ids.ts"
import type { LockOutcome } from "../model/lock-outcome.ts"
import { isRepeated, testOf } from "../model/test-jobs.ts"
import type { Instant } from "../model/time.ts"
import { unreachable } from "../model/unreachable.ts"
import type { Event, Recorded } from "../state/events.ts"
import type { Decision, Evaluation } from "../state/rollout.ts"

/** Whether a release was bad, and how that became known. */
export type Truth = {
  /** Undefined: its trouble had another cause, so it teaches nothing about the release. */
  readonly bad: boolean | undefined
  /** An operator's finding outweighs a revert, which outweighs the rollout's outcome. */
  readonly by: "person" | "revert" | "outcome"
  readonly because: string
  readonly at: Instant
}

/** One metric across all evaluations of a rollout. */
export type PastMetric = {
  /** The first evaluation that flagged the release. */
  readonly accusedAt?: Instant | undefined
  /** How much worse than the baseline it was then, as a share of it. */
  readonly excess?: number | undefined
  /** Whether any evaluation had data. */
  readonly hadData: boolean
}

/** One rollout as the product learns from it. */
export type PastRollout = {
  readonly rollout: RolloutNumber
  readonly region: RegionName
  readonly release: ReleaseId
  readonly subject: string
  readonly at: Instant
  readonly endedAt?: Instant | undefined
  readonly outcome: "under-way" | "succeeded" | "taken-back" | "not-proven" | "no-outcome"
  readonly metrics: Readonly<Record<string, PastMetric>>
  /** The first decision to halt or roll back, else to advance. */
  readonly decided?: (Decision & { readonly at: Instant }) | undefined
  readonly truth?: Truth | undefined
}

/** The lessons of one application's journal: its rollouts, oldest first. */
export type History = {
  readonly rollouts: readonly PastRollout[]
  /** The rollout that caused each lock. */
  readonly locks: Readonly<Record<number, RolloutNumber>>
  /** Of the newest commits. */
  readonly subjects: Readonly<Record<CommitId, string>>
  /** By the name of the test. */
  readonly tests: Readonly<Record<string, TestHistory>>
}

/** `flaky`: runs that failed and passed when repeated, on the same artifact. */
export type TestHistory = { readonly runs: number; readonly failed: number; readonly flaky: number }

export const emptyHistory: History = { rollouts: [], locks: {}, subjects: {}, tests: {} }

/** The most rollouts that are kept, about ten years of weekly releases into two regions. */
const maxRollouts = 1_000

/** Older commits are released no more: a state knows fifty. */
const maxSubjects = 100

/** The history after one more event; events that teach nothing change nothing. */
export function learn(history: History, { event, at, by }: Recorded): History {
  switch (event.type) {
    case "commit-found":
      return reverted({ ...history, subjects: withSubject(history.subjects, event) }, event, at)
    case "rollout-queued":
      // A commit that is only tried was never released.
      return event.bisects ? history : queued(history, event, at)
    case "analysis-started":
      return queued(
        history,
        { rollout: event.analysis, region: "external", release: event.release },
        at,
        event.release,
      )
    case "analysis-ended":
      return inRollout(history, event.analysis, (past) => ({
        ...afterEvaluation(
          event.outcome === "pass"
            ? weigh(past, { bad: false, by: "outcome", because: "it passed its analysis", at })
            : past,
          { ...event, at },
        ),
        outcome: event.outcome === "pass" ? "succeeded" : "no-outcome",
        endedAt: at,
      }))
    case "analysis-rollback":
      return event.state === "done"
        ? inRollout(history, event.analysis, (past) => ({ ...past, outcome: "taken-back" }))
        : history
    case "evaluated":
      return inRollout(history, event.rollout, (past) => afterEvaluation(past, event.evaluation))
    case "rollout-succeeded":
      return inRollout(history, event.rollout, (past) => ({
        ...weigh(past, {
          bad: false,
          by: "outcome",
          because: "it was fully deployed and not rolled back",
          at,
        }),
        outcome: "succeeded",
        endedAt: at,
      }))
    case "abort-started":
      return inRollout(history, event.rollout, (past) => aborted(past, event, at, by))
    case "rollout-cancelled":
    case "rollout-superseded":
      return inRollout(history, event.rollout, (past) => ({ ...past, outcome: "no-outcome", endedAt: at }))
    case "test-passed":
      return tested(history, event.job, isRepeated(event.job) ? "flaky" : "passed")
    case "test-failed":
      return tested(history, event.job, "failed")
    case "locked":
      return event.lock.rollout === undefined
        ? history
        : { ...history, locks: { ...history.locks, [event.lock.id]: event.lock.rollout } }
    case "unlocked": {
      const { [event.lock]: rollout, ...locks } = history.locks
      const next = { ...history, locks }
      if (rollout === undefined || event.finding === undefined) return next
      const truth = {
        bad: badIn(event.finding),
        by: "person",
        because: `${by}: ${event.reason}`,
        at,
      } as const
      return inRollout(next, rollout, (past) => weigh(past, truth))
    }
    case "incident-reported":
      return inRollout(history, event.rollout, (past) =>
        weigh(past, { bad: true, by: "person", because: `${by}: ${event.reason}`, at: event.at }),
      )
    default:
      return history
  }
}

const withSubject = (
  subjects: History["subjects"],
  { commit, subject }: Extract<Event, { type: "commit-found" }>,
): History["subjects"] =>
  Object.fromEntries([...Object.entries(subjects), [commit, subject]].slice(-maxSubjects))

function tested(history: History, job: string, ended: "passed" | "failed" | "flaky"): History {
  const name = testOf(job)
  if (name === undefined) return history
  const { runs, failed, flaky } = history.tests[name] ?? { runs: 0, failed: 0, flaky: 0 }
  const next = {
    runs: runs + 1,
    failed: failed + Number(ended === "failed"),
    flaky: flaky + Number(ended === "flaky"),
  }
  return { ...history, tests: { ...history.tests, [name]: next } }
}

function badIn(finding: LockOutcome): boolean | undefined {
  switch (finding) {
    case "bad":
      return true
    case "false-alarm":
      return false
    case "other":
      return undefined
    default:
      return unreachable(finding)
  }
}

const weight = { outcome: 0, revert: 1, person: 2 } as const

/** The newest truth of the heaviest kind holds. */
const weigh = (past: PastRollout, truth: Truth): PastRollout =>
  past.truth && weight[past.truth.by] > weight[truth.by] ? past : { ...past, truth }

function inRollout(
  history: History,
  rollout: RolloutNumber,
  change: (past: PastRollout) => PastRollout,
): History {
  const at = history.rollouts.findLastIndex((past) => past.rollout === rollout)
  const found = history.rollouts[at]
  return found ? { ...history, rollouts: history.rollouts.with(at, change(found)) } : history
}

function queued(
  history: History,
  event: Pick<PastRollout, "rollout" | "region" | "release">,
  at: Instant,
  subject?: string,
): History {
  const { rollout, region, release } = event
  const past: PastRollout = {
    rollout,
    region,
    release,
    subject: subject ?? history.subjects[commitOf(release)] ?? "",
    at,
    outcome: "under-way",
    metrics: {},
  }
  return { ...history, rollouts: [...history.rollouts, past].slice(-maxRollouts) }
}

function afterEvaluation(
  past: PastRollout,
  { at, verdicts, decision }: Pick<Evaluation, "at" | "verdicts" | "decision">,
): PastRollout {
  const metrics = { ...past.metrics }
  for (const { metric, kind, canary, control: baseline } of verdicts) {
    if (metric === "history") continue
    const before = metrics[metric]
    const isFirst = kind === "worse" && before?.accusedAt === undefined
    const excess = canary && baseline?.value ? Math.abs(canary.value / baseline.value - 1) : undefined
    metrics[metric] = {
      ...before,
      ...(isFirst ? { accusedAt: at, excess } : {}),
      hadData: before?.hadData === true || kind !== "nodata",
    }
  }
  const isAgainst = (action: string | undefined) => action === "halt" || action === "rollback"
  const isNew =
    past.decided === undefined
      ? isAgainst(decision.action) || decision.action === "advance"
      : isAgainst(decision.action) && !isAgainst(past.decided.action)
  return { ...past, metrics, ...(isNew ? { decided: { ...decision, at } } : {}) }
}

function aborted(
  past: PastRollout,
  { then, automatic, because }: Extract<Event, { type: "abort-started" }>,
  at: Instant,
  by: string,
): PastRollout {
  const outcome = then === "not-proven" ? then : then === "cancelled" ? "no-outcome" : "taken-back"
  const next: PastRollout = { ...past, outcome, endedAt: at }
  if (outcome !== "taken-back") return next
  // A rollback after the rollout withdraws the credit for its success, without proving Immunity right.
  if (automatic) return past.truth?.by === "outcome" ? { ...next, truth: undefined } : next
  return weigh(next, { bad: true, by: "outcome", because: `rolled back by ${by}: ${because}`, at })
}

/** Git's `Revert "…"` subject quotes the subject of the reverted commit. */
function reverted(history: History, event: Extract<Event, { type: "commit-found" }>, at: Instant): History {
  const subject = /^Revert "(.+)"$/.exec(event.subject)?.[1]
  if (subject === undefined) return history
  const newest = history.rollouts.findLast((past) => past.subject === subject)?.release
  if (newest === undefined) return history
  const truth = { bad: true, by: "revert", because: `reverted by ${event.commit.slice(0, 7)}`, at } as const
  const rollouts = history.rollouts.map((past) => (past.release === newest ? weigh(past, truth) : past))
  return { ...history, rollouts }
}
