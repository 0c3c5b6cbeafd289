import { formatDuration } from "../model/durations.ts"
import type { Hint } from "../model/finding.ts"
import { countOfNoun } from "../model/format-numbers.ts"
import type { MetricPolicy } from "../model/policy.ts"
import { historyName } from "../model/signal-table.ts"
import { thresholds } from "../model/thresholds.ts"
import type { Duration } from "../model/time.ts"
import { type Verdict, worthWaiting } from "../model/verdict.ts"
import { errorVerdict } from "../rollout/failing-baseline.ts"
import { crashesOf } from "../state/crashes.ts"
import type { AnalysisFact, StageTraffic } from "../state/input.ts"
import { endsEarly, type Rollout, type Underway, type Window } from "../state/rollout.ts"
import { harmBudget } from "./harm-budget.ts"
import { crashesName, isThin, perMinute, requestsIn, timeForConcerns } from "./thin-traffic.ts"
import { failsMore, undecided } from "./undecided.ts"

/** `expected`: the observed time at which the window will probably end; absent if it will run in full. */
export type Sufficiency =
  | { readonly isEnough: true; readonly because: string }
  | { readonly isEnough: false; readonly expected?: Duration }

const { earlyEnd } = thresholds
/** Added to the requests that were counted, so that a short lull is not taken for an idle service. */
const unseenRequests = 2

const never = Number.POSITIVE_INFINITY
const fullWindow: Sufficiency = { isEnough: false }

/**
 * Whether a window may end early: there is no hint of a regression, and the harm that could still be hidden is within the
 * budget; or the traffic is too thin for the rest of the window to decide more. Undefined where the window has a fixed length.
 */
export function sufficiencyOf(
  rollout: Rollout,
  phase: Underway,
  fact: AnalysisFact,
  verdicts: readonly Verdict[],
  hints: readonly Hint[],
): Sufficiency | undefined {
  const { traffic, observed } = fact
  if (!("window" in phase) || !endsEarly(rollout, phase) || !traffic) return undefined
  const untilIdle = timeUntilIdle(rollout, traffic)
  const hasNoUsers = untilIdle <= 0 || (rollout.hasEnoughEvidence === true && requestsIn(traffic) === 0)
  if (fact.isIncomplete || fact.sourceBroken) return fullWindow
  if (verdicts.some((verdict) => isAwaited(rollout, verdict, observed, hasNoUsers))) return fullWindow
  const isLeftToUse = isThin(rollout, traffic)
  if (!isLeftToUse && (hints.length > 0 || !isSettled(phase.window, verdicts))) return fullWindow
  const untilChecked = rollout.hasEnoughEvidence ? earlyEnd.afterProof : earlyEnd.withTraffic
  const untilDue = isLeftToUse ? 0 : timeUntilDue(rollout, phase, traffic)
  const hasWorkers = !rollout.hasEnoughEvidence && Boolean(rollout.policy.processes?.length)
  // The router gives the canary the next page that a user opens.
  const awaitsUser =
    phase.name === "shifting" && traffic.canary === 0 && requestsIn(traffic) > 0 && !hasNoUsers
  const remaining = Math.max(
    hasWorkers ? earlyEnd.withWorkers - observed : 0,
    awaitsUser ? earlyEnd.withHint - observed : 0,
    isLeftToUse ? timeForConcerns(rollout, traffic, verdicts, hints) : 0,
    hasNoUsers ? 0 : Math.min(untilIdle, Math.max(untilChecked - observed, untilDue)),
  )
  if (remaining > 0)
    return remaining < phase.window.needed - observed
      ? { isEnough: false, expected: Math.round(observed + remaining) }
      : fullWindow
  const isClear = verdicts.every(({ kind }) => kind === "ok")
  if (!isLeftToUse && !isClear && !undecided(rollout, phase, verdicts)?.goesOn) return fullWindow
  return { isEnough: true, because: reasonOf(rollout, traffic, untilIdle <= 0) }
}

/** The signals' hints, and those about the rollout as a whole. A hint costs only time, so it needs little evidence. */
export function hintsOf(
  rollout: Rollout,
  { verdicts, hints = [], regionErrors }: AnalysisFact,
): readonly Hint[] {
  const errors = errorVerdict(rollout, verdicts)
  const { region } = rollout
  const crashes = crashesOf(rollout)
  const all = [...hints]
  if (crashes?.count)
    all.push({
      signal: crashesName,
      because: `${countOfNoun(crashes.count, "instance")} crashed, the last one: ${crashes.latest.because}`,
    })
  if (errors && failsMore(errors)) all.push({ signal: errors.metric, because: errors.because })
  if (regionErrors !== undefined && !isWayOut(errors))
    all.push({ signal: historyName, because: `in all of ${region}, ${regionErrors}` })
  return all
}

/** Whether only the baseline fails, so that waiting would prolong the incident. */
function isWayOut({ canary, control: baseline }: Partial<Verdict> = {}): boolean {
  if (!canary || !baseline) return false
  return baseline.value * canary.samples >= 10 && canary.value <= baseline.value / 10
}

/** Whether no verdict is leaning or waiting. */
const isSettled = (window: Window, verdicts: readonly Verdict[]): boolean =>
  window.extensions === 0 &&
  verdicts.every(
    ({ kind, pending, advisory, controlAlsoBad, logEvidence }) =>
      (kind === "ok" || kind === "unsure") &&
      !pending &&
      advisory === undefined &&
      !controlAlsoBad &&
      logEvidence < worthWaiting,
  )

/** The budget says nothing about a team's own metrics, so each must pass, on data of this step. */
function isAwaited(
  { policy }: Rollout,
  { metric: name, kind }: Verdict,
  observed: Duration,
  hasNoUsers: boolean,
): boolean {
  const metric = policy.metrics.find((known) => known.name === name)
  if (!metric || metric.source.type === "router" || metric.source.type === "agent") return false
  return observed < latencyOf(metric) || (kind !== "ok" && !(hasNoUsers && countsRequests(metric)))
}

/** How long a source needs to report two intervals. */
const latencyOf = ({ source }: MetricPolicy): Duration =>
  ("delay" in source ? (source.delay ?? 0) : 0) + ("every" in source ? 2 * (source.every ?? 0) : 0)

const countsRequests = ({ kind, per }: MetricPolicy): boolean => kind !== "gauge" && per !== "time"

/** How much longer it takes, at the present rate, to know that even a total failure stays within the budget. */
function timeUntilIdle(rollout: Rollout, traffic: StageTraffic): Duration {
  const spare = budgetOf(rollout, traffic) - perMinute(traffic)
  return spare > 0 ? (60_000 * unseenRequests) / spare - traffic.duration : never
}

/** How much longer it takes, at the present rates, until a fault of the budget's size has been due several times. */
function timeUntilDue(rollout: Rollout, phase: Underway, traffic: StageTraffic): Duration {
  if (rollout.hasEnoughEvidence && phase.name === "baking") return 0
  const { canary, baseline = canary, duration } = traffic
  const { weight, exposure } = weightsOf(rollout, phase)
  const needed = (earlyEnd.occurrences * perMinute(traffic) * exposure) / budgetOf(rollout, traffic)
  // One busy client on the canary is no substitute for its share of all clients.
  const compared = Math.min(canary, baseline, requestsIn(traffic) * weight)
  return compared > 0 ? (duration * needed) / compared - duration : never
}

/** `exposure`: the share of the traffic that the evidence must justify. The last comparison answers for all of it. */
function weightsOf({ schedule }: Rollout, phase: Underway): { weight: number; exposure: number } {
  const step = phase.name === "shifting" ? phase.step : schedule.length - 1
  const next = schedule[step + 1]
  return { weight: schedule[step]?.weight ?? 1, exposure: next?.analysis ? next.weight : 1 }
}

const budgetOf = (rollout: Rollout, traffic: StageTraffic): number =>
  harmBudget(rollout, perMinute(traffic), "early")

function reasonOf(rollout: Rollout, traffic: StageTraffic, isIdle: boolean): string {
  const [requests, time] = [requestsIn(traffic), formatDuration(traffic.duration)]
  if (requests === 0) return `no user traffic in ${time}, so waiting would add no evidence`
  const budget = `${Number(budgetOf(rollout, traffic).toPrecision(2))} requests per minute`
  const counted = `${countOfNoun(requests, "request")} in ${time}`
  if (isIdle) return `${counted}, so at this traffic a fault can affect at most ${budget}`
  if (isThin(rollout, traffic))
    return `${counted} are too few for a longer window to decide more, so verification by use continues the checks`
  const served = `no sign of a regression in ${traffic.canary} requests`
  return rollout.hasEnoughEvidence
    ? served
    : `${served}, enough to include any kind that users send at ${budget}`
}
