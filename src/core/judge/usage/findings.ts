import { sumOf } from "../../model/counts.ts"
import type { Strength } from "../../model/finding.ts"
import { countOfNoun, listOf } from "../../model/format-numbers.ts"
import { outOf, type Proportion, rateOf } from "../../model/proportion.ts"
import { thresholds } from "../../model/thresholds.ts"
import type { Instant } from "../../model/time.ts"
import type { ClientId, UsageChange, Verification } from "../../model/usage.ts"
import { namesSignIn } from "../../model/visits.ts"
import { successes } from "../../responses/outcomes.ts"
import { count, is, type ResponseRule, responseRules } from "../../responses/rules.ts"
import { deadLink, isWrite, sentToSignIn } from "../../responses/use.ts"
import { excessLogE } from "../unpaired.ts"
import { hasSucceeded, isRefused } from "./behaviour.ts"
import { rulesOf } from "./checks.ts"
import {
  isRefusal,
  type Observed,
  type ObservedUse,
  observedAt,
  occasionsOf,
  pastOf,
  shownIn,
  wasSignedIn,
} from "./observations.ts"
import { follows, type UsageRecord } from "./usage-record.ts"

/** One rule that a release breaks, at one endpoint or at several. A record alone proves nothing. */
export type UsageFinding = {
  readonly changes: readonly UsageChange[]
  readonly strength: Exclude<Strength, "proven">
  readonly because: string
  readonly since: Instant
  readonly clients: readonly ClientId[]
  readonly rate: number
  readonly logEvidence: number
  /** The signature of a new error that was logged beside it. */
  readonly error: string | undefined
}

/** Observations that are tested together. All `parts` have the same rule. */
type Group = {
  readonly parts: readonly [Observed, ...Observed[]]
  readonly before: Proportion
  readonly observations: readonly ObservedUse[]
  /** Consecutive failures of a write, which are suspected however few and however close together they are. */
  readonly isRun?: true
}

const { evidence, usage } = thresholds

/** The evidence on every endpoint of a release that is still compared with the record. */
export function observedIn(record: UsageRecord, verification: Verification): readonly Observed[] {
  const rules = rulesOf(verification)
  return Object.entries(record.trials[verification.rollout] ?? {}).flatMap(([endpoint, evidence]) => {
    const known = record.endpoints[endpoint]
    const observed = known
      ? observedAt(endpoint, known, evidence, rules, (use) => wasSignedIn(record, use))
      : []
    return observed.filter(({ rule }) => verification.signals.includes(rule.signal))
  })
}

/** The strongest first. Accepted changes are included. */
export function findingsIn(
  record: UsageRecord,
  verification: Verification,
  observed: readonly Observed[],
): readonly UsageFinding[] {
  const { rollout, clearedAt, isRollingOut } = verification
  const own = observed
    .filter((one) => !(isRollingOut && isSharedWithBaseline(one, verification)))
    .map((one) => ({
      ...one,
      observations: one.observations.filter(({ pool, at }) => pool === rollout && at > clearedAt),
    }))
    .filter(({ observations }) => shownIn(observations).k > 0)
  const runs = own.flatMap((one) => runOfFailedWrites(one, record, verification) ?? [])
  return [...own.map((one) => groupOf([one])), ...runs, ...own.flatMap(byProgram), ...acrossEndpoints(own)]
    .flatMap((group) => findingOf(group, record, verification) ?? [])
    .sort((a, b) => b.logEvidence - a.logEvidence)
}

/** Harm to both sides of a rollout is for the comparison of the whole region. */
function isSharedWithBaseline({ observations }: Observed, { previous }: Verification): boolean {
  const latest = observations.filter(({ pool }) => pool === previous).slice(-10)
  return 4 * latest.filter(({ isSimilar }) => isSimilar).length > latest.length
}

const groupOf = (parts: Group["parts"]): Group => ({
  parts,
  before: { k: sumOf(parts, ({ before }) => before.k), n: sumOf(parts, ({ before }) => before.n) },
  observations: parts.flatMap(({ observations }) => observations),
})

/** A write that fails more often than this by its record needs the usual evidence. */
const reliable = 0.05

/** The latest server errors of a reliable write: two if it has never worked on the release, or else three. */
function runOfFailedWrites(
  observed: Observed,
  record: UsageRecord,
  { rollout }: Verification,
): Group | undefined {
  const { endpoint, rule, before, observations: all } = observed
  if (!isWrite(endpoint) || rule.path !== responseRules.serverError.path || rateOf(before) > reliable)
    return undefined
  const observations = all
    .slice(all.findLastIndex(hasSucceeded) + 1)
    .filter((use) => use.shown !== undefined && (use.hasPast || wasSignedIn(record, use)))
  const ownCounts = record.trials[rollout]?.[endpoint]?.behaviour.counts ?? {}
  const hasWorked = observed.record.pool === rollout || count(ownCounts, successes) > 0
  const needed = usage.failedWrites + Number(hasWorked)
  return observations.length >= needed ? { parts: [observed], before, observations, isRun: true } : undefined
}

/** Each program has its own kind of request, so one may fail among others that succeed. */
function byProgram(observed: Observed): readonly Group[] {
  const programs = observed.observations.filter(({ isBrowser }) => !isBrowser)
  return [...Map.groupBy(programs, ({ client }) => client).values()].flatMap((observations) => {
    const failure = observations.find((one) => one.shown !== undefined && !hasSucceeded(one))
    const before = failure && pastOf(observed.record, failure, observed.rule)
    return before ? [{ parts: [observed], before, observations }] : []
  })
}

/** A few users spread their requests over many endpoints, so those that always show the same are taken together. */
function acrossEndpoints(all: readonly Observed[]): readonly Group[] {
  const always = all.filter(({ observations }) => rateOf(shownIn(observations)) === 1)
  const alike = Map.groupBy(
    always,
    (one) => `${one.rule.path} ${one.rule.describe(stateOf(one.observations))}`,
  )
  return [...alike.values()].flatMap(([first, ...others]) =>
    first && others.length > 0 ? [groupOf([first, ...others])] : [],
  )
}

const stateOf = (observations: readonly ObservedUse[]): string =>
  observations.findLast(({ shown }) => shown !== undefined)?.shown ?? ""

function findingOf(group: Group, record: UsageRecord, verification: Verification): UsageFinding | undefined {
  const { parts, before, observations } = group
  const { rule } = parts[0]
  const affected = observations.filter(({ shown }) => shown !== undefined)
  const occasions = shownIn(group.isRun ? observations : occasionsOf(observations))
  const lastGood = Math.min(verification.previous, Math.max(...parts.map((part) => part.record.pool)))
  const error = newErrorBeside(affected, record, lastGood)
  const logEvidence =
    excessLogE([{ canary: occasions, baseline: before }], rule.margin) +
    (error === undefined ? 0 : Math.log(usage.newError))
  const isHint = logEvidence >= Math.log(evidence.hint) && rateOf(occasions) > rateOf(before) + rule.margin
  if (!isHint && !group.isRun) return undefined
  const clients = [...new Set(affected.map(({ client }) => client))]
  const state = stateOf(observations)
  const isSlowdown = rule.variant(state) === "slower"
  const known = new Set(affected.flatMap(({ client, hasPast }) => (hasPast ? client : [])))
  const isSignIn = isRefusal(rule) && parts.some(({ endpoint }) => namesSignIn(endpoint))
  const isCorroborated = error !== undefined || (known.size > 1 && affected.length > 2 && !isSignIn)
  const needed = isSlowdown ? evidence.slowIntervals : evidence.intervals - Number(isCorroborated)
  const isSuspected =
    logEvidence >= Math.log(evidence.suspicion) &&
    occasions.k >= needed &&
    (clients.length > 1 || error !== undefined || countsAlone(group, affected))
  const isFailure =
    locksEverybodyOut(group) ||
    refusesItsOwnForms(group, record, verification) ||
    lacksItsOwnPage(group) ||
    (error !== undefined && rule.path === responseRules.brokenPage.path)
  const endpoints = parts.map(({ endpoint }) => endpoint)
  return {
    changes: endpoints.map((endpoint) => ({
      endpoint,
      path: rule.path,
      variant: rule.variant(state),
      state,
      severity: isFailure ? "failure" : rule.severity,
    })),
    strength: isSuspected || group.isRun ? "suspected" : "hint",
    because:
      `${listOf(endpoints)}: ${outOf(shownIn(observations))} ${rule.describe(state)}, for ` +
      `${countOfNoun(clients.length, "client")} (before the release: ${outOf(before)})` +
      (error === undefined ? "" : `, beside the new error "${error}"`),
    since: Math.min(...affected.map(({ at }) => at)),
    clients,
    rate: rateOf(occasions),
    logEvidence,
    error,
  }
}

/** An error that no release up to `lastGood` has logged, and that followed at least two of these uses. */
function newErrorBeside(
  affected: readonly ObservedUse[],
  { errors }: UsageRecord,
  lastGood: number,
): string | undefined {
  return Object.entries(errors).find(([, { firstPool, latest, process }]) => {
    if (firstPool <= lastGood || process !== undefined) return false
    const followed = affected.filter((use) => latest.some((reading) => follows(reading, use)))
    return followed.length >= 2
  })?.[0]
}

/** One person may have forgotten a password or lost a permission, which matters only where nobody else comes. */
function countsAlone({ parts }: Group, [use]: readonly ObservedUse[]): boolean {
  if (!use?.isBrowser || !isRefusal(parts[0].rule)) return true
  const own = [use.client, use.origin].map(String)
  return parts.every(({ record }) => Object.keys(record.clients).every((id) => own.includes(id)))
}

/** A sign-in is refused in many ways: with a 4xx status, by showing the form again, or by starting no session. */
const locksEverybodyOut = ({ parts, observations }: Group): boolean =>
  parts.every(
    ({ endpoint, rule }) =>
      isWrite(endpoint) && namesSignIn(endpoint) && (isRejection(rule) || rule.onCanary(sentToSignIn)),
  ) && observations.every(({ isBrowser, shown }) => isBrowser && shown !== undefined)

const isRejection = ({ finds }: ResponseRule): boolean => finds === responseRules.rejected.finds

/** A missing page may have been removed on purpose, but not if the release's own pages lead to it and it never works. */
const lacksItsOwnPage = ({ observations }: Group): boolean =>
  observations.every(({ shown }) => shown === "status:404") &&
  observations.filter(({ states }) => states.includes(deadLink)).length >= 2

const isGone = is("status:404", "status:405", "status:410")

/**
 * A refusal may be a new permission or a removed feature. It is a failure if the release refuses the forms of its own
 * pages at more endpoints than it accepts writes.
 */
function refusesItsOwnForms(group: Group, record: UsageRecord, { rollout }: Verification): boolean {
  const { parts, observations } = group
  const isTotal =
    parts.every(({ endpoint, rule }) => isWrite(endpoint) && isRejection(rule)) &&
    observations.every(({ isBrowser, shown }) => isBrowser && shown !== undefined && !isGone(shown))
  if (!isTotal) return false
  const working = Object.entries(record.endpoints).filter(([endpoint, { pool, clients }]) => {
    if (!isWrite(endpoint) || namesSignIn(endpoint)) return false
    if (pool === rollout) return Object.values(clients).some(({ isBrowser }) => isBrowser)
    return record.trials[rollout]?.[endpoint]?.uses.some(
      (use) => use.pool === rollout && use.isBrowser && hasSucceeded(use) && !isRefused(use),
    )
  })
  return parts.length > working.length
}
