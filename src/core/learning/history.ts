import { stopsRelease } from "../decision/decide-action.ts"
import { commitOf } from "../model/configuration.ts"
import type { CommitId, RegionName, ReleaseId, RolloutNumber } from "../model/ids.ts"
import type { LockOutcome } from "../model/lock-outcome.ts"
import { historyName } from "../model/signal-table.ts"
import { isRepeated, testOf } from "../model/test-jobs.ts"
import type { Instant } from "../model/time.ts"
import { unreachable } from "../model/unreachable.ts"
import type { Event, Recorded } from "../state/events.ts"
import { proposesRollback } from "../state/proposal.ts"
import type { Evaluation, Hold } from "../state/rollout.ts"
import {
  type Decisions,
  isAgainst,
  type Truth,
  weigh,
  withDecision,
  withProposal,
  withSuccess,
} from "./decisions.ts"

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
export type PastRollout = Decisions & {
  readonly rollout: RolloutNumber
  readonly region: RegionName
  readonly release: ReleaseId
  readonly subject: string
  readonly at: Instant
  readonly endedAt?: Instant | undefined
  readonly outcome: "under-way" | "succeeded" | "taken-back" | "not-proven" | "no-outcome"
  readonly metrics: Readonly<Record<string, PastMetric>>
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
export function learn(history: History, recorded: Recorded): History {
  const { event, at, by, because } = recorded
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
      return inRollout(history, event.analysis, (past) => {
        const judged = afterEvaluation(past, { ...event, at })
        return event.outcome === "pass"
          ? { ...withSuccess(judged, "it passed its analysis", at), outcome: "succeeded", endedAt: at }
          : { ...judged, outcome: "no-outcome", endedAt: at }
      })
    case "analysis-rollback":
      return inRollout(history, event.analysis, (past) => {
        const isRequested = event.attempts === 0 && !event.automatic
        const next = isRequested ? weigh(past, outcomeOf(true, "rolled back", recorded)) : past
        return event.state === "done" ? { ...next, outcome: "taken-back" } : next
      })
    case "evaluated":
      return inRollout(history, event.rollout, (past) => afterEvaluation(past, event.evaluation))
    case "held":
      return inRollout(history, event.rollout, (past) => held(past, event.hold, recorded))
    case "hold-ended":
      return inRollout(history, event.rollout, (past) => resumed(past, event, recorded))
    case "harm-reported":
      return inRollout(history, event.rollout, (past) => {
        if (past.outcome !== "succeeded" || !proposesRollback(event)) return past
        const autonomy = past.decided?.autonomy === "dry-run" ? "dry-run" : "manual"
        return withProposal(past, { action: "rollback", rule: historyName, because, autonomy, at }, true)
      })
    case "suspicion-ended":
      return inRollout(history, event.rollout, (past) => {
        if (past.outcome !== "succeeded" || past.proposal !== "open") return past
        return event.dismissed && by !== system ? declined(past, recorded) : { ...past, proposal: undefined }
      })
    case "rollout-succeeded":
      return inRollout(history, event.rollout, (past) => ({
        ...withSuccess(past, "it was fully deployed and not rolled back", at),
        outcome: "succeeded",
        endedAt: at,
      }))
    case "abort-started":
      return inRollout(history, event.rollout, (past) =>
        aborted(past, event, recorded, isTakenBackElsewhere(history, past, at)),
      )
    case "restore-requested":
      return inRollout(history, event.automaticFor ?? 0, (past) =>
        aborted(past, { then: "rolled-back", automatic: true, because }, recorded, false),
      )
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
        weigh(past, {
          bad: badIn(event.finding ?? "bad"),
          by: "person",
          because: `${by}: ${event.reason}`,
          at: event.at,
        }),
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
  return withDecision({ ...past, metrics }, { ...decision, at }, past.outcome === "succeeded")
}

/** The author of the events that no operator has caused. */
const system = "immunity"

const outcomeOf = (bad: boolean, what: string, { at, by, because }: Recorded): Truth => ({
  bad,
  by: "outcome",
  because: `${what} by ${by}: ${because}`,
  at,
})

/** Only a later finding of an operator outweighs this answer. */
const declined = (past: PastRollout, recorded: Recorded): PastRollout => ({
  ...weigh(past, { ...outcomeOf(false, "declined", recorded), by: "person" }),
  proposal: "declined",
})

function held(
  past: PastRollout,
  { why, proposal, rule, because, cause }: Hold,
  recorded: Recorded,
): PastRollout {
  const autonomy = cause === undefined ? "manual" : "auto"
  if (why === "proposal" && proposal && stopsRelease(proposal))
    return withProposal(
      past,
      { action: proposal, rule: rule ?? "none", because: cause ?? because, autonomy, at: recorded.at },
      false,
    )
  const isApplied = why === "halted" && past.proposal === "open" && recorded.by !== system
  return isApplied ? weigh({ ...past, proposal: undefined }, outcomeOf(true, "halted", recorded)) : past
}

/** An operator who gives a halted release its traffic back disagrees with the halt. */
function resumed(
  past: PastRollout,
  event: Extract<Event, { type: "hold-ended" }>,
  recorded: Recorded,
): PastRollout {
  if (event.declined) return declined(past, recorded)
  const overrulesHalt = event.afresh && recorded.by !== system && past.decided?.autonomy !== "dry-run"
  return overrulesHalt && isAgainst(past) ? weigh(past, outcomeOf(false, "resumed", recorded)) : past
}

/** `isFollowing`: the release has just been rolled back in another region, where the decision is recorded. */
function aborted(
  past: PastRollout,
  {
    then,
    automatic,
    rejected,
    because,
  }: Omit<Extract<Event, { type: "abort-started" }>, "type" | "rollout" | "to">,
  recorded: Recorded,
  isFollowing: boolean,
): PastRollout {
  const { at, by } = recorded
  const outcome = then === "not-proven" ? then : then === "cancelled" ? "no-outcome" : "taken-back"
  const end = { outcome, endedAt: at } as const
  if (outcome !== "taken-back") return { ...past, ...end }
  if (automatic) {
    const decision = { action: "rollback", rule: "none", because, autonomy: "auto", at } as const
    const next = isFollowing ? past : withDecision(past, decision, past.outcome === "succeeded")
    // A rollback after the rollout withdraws the credit for its success, without proving Immunity right.
    return { ...next, ...end, truth: next.truth?.by === "outcome" ? undefined : next.truth }
  }
  // Immunity cannot confirm its own decision, and `reject` may be meant for the release or for the proposal.
  const isUnconfirmed = isAgainst(past) && (rejected || by === system)
  // Immunity begins the rollback that an operator has requested for the whole application.
  const author = by === system && then === "rolled-back" ? "an operator" : by
  const truth = outcomeOf(true, "rolled back", { ...recorded, by: author })
  return { ...(isUnconfirmed ? past : weigh(past, truth)), ...end }
}

const isTakenBackElsewhere = (
  { rollouts }: History,
  { rollout, release }: PastRollout,
  at: Instant,
): boolean =>
  rollouts.some(
    (other) =>
      other.rollout !== rollout &&
      other.release === release &&
      other.outcome === "taken-back" &&
      other.endedAt === at,
  )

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
