import { boundInWords } from "../../core/analysis/ramp.ts"
import { type Condition, ofKind } from "../../core/conditions/condition.ts"
import { suspectsOf } from "../../core/evolve/bisection.ts"
import { canonicalJson } from "../../core/model/canonical-json.ts"
import { changesBetween, noConfiguration } from "../../core/model/configuration.ts"
import { shortCommit } from "../../core/model/ids.ts"
import { testOf } from "../../core/model/test-jobs.ts"
import type { Instant } from "../../core/model/time.ts"
import { whyNotBisect } from "../../core/operations/bisect.ts"
import { recoveryAdvice, whyBehind } from "../../core/operations/stale-journal.ts"
import { awaitsApproval, explainQueueHalt, pendingCheck } from "../../core/rollout/queued-checks.ts"
import type { Application } from "../../core/state/application.ts"
import { nameOf } from "../../core/state/names.ts"
import { isDisplaced } from "../../core/state/places.ts"
import { proposedStop } from "../../core/state/proposal.ts"
import {
  type Rollout,
  requiredTime,
  terminal,
  type Underway,
  underway,
  type Window,
} from "../../core/state/rollout.ts"
import { lastDrill } from "../../core/status/idle.ts"
import { acceptable, decisionsAbout, needsOperator } from "../../core/status/operator-actions.ts"
import { openProposal } from "../../core/status/proposals.ts"
import { describeRollout, rolloutState, runsReleaseCommand } from "../../core/status/rollout-state.ts"
import type { Interval } from "../../ports/evidence.ts"
import type { StoredEvent } from "../../ports/journal.ts"
import { storedEventType } from "../../protocol/legacy/stored-names.ts"
import type { RolloutSummary, RolloutView, TimelineEntry } from "../contract/views.ts"
import { accountView } from "./account.ts"
import { consequencesOf } from "./consequences.ts"
import { costView } from "./cost.ts"
import { resultView } from "./drills.ts"
import { explorationView } from "./exploration.ts"
import { foresightOf } from "./foresight.ts"
import { hooksOf } from "./hooks.ts"
import { contractWaitOf, kindOf, migrationOf, migrationTrialView } from "./migration.ts"
import { responsesOf } from "./responses.ts"
import { seriesOf } from "./series.ts"
import { statusView } from "./status-view.ts"
import { strengthView } from "./strength.ts"
import { describeChange, titleOf } from "./words.ts"

export function summaryOf(
  app: Application,
  rollout: Rollout,
  conditions: readonly Condition[] = [],
): RolloutSummary {
  const release = app.releases[rollout.release]
  const region = app.regions.find((known) => known.name === rollout.region)
  const { name, tone } = rolloutState(rollout)
  return {
    number: rollout.number,
    region: rollout.region,
    commit: shortCommit(rollout.release),
    subject: release?.subject ?? "",
    author: release?.author ?? "",
    attempt: rollout.attempt,
    strategy: rollout.strategy,
    phase: rollout.phase.name,
    word: name,
    tone,
    sentence: describeRollout(app, rollout, conditions),
    queuedAt: rollout.queuedAt,
    startedAt: rollout.startedAt,
    endedAt: rollout.endedAt,
    weight: region?.weights[rollout.number] ?? 0,
    wait: runsReleaseCommand(app, rollout) ? undefined : (waitOf(rollout) ?? contractWaitOf(app, rollout)),
    migration: kindOf(rollout),
    asks: needsOperator(rollout),
    proposal: openProposal(app, rollout)?.action,
  }
}

export function rolloutView(
  app: Application,
  rollout: Rollout,
  events: readonly StoredEvent[],
  intervals: readonly Interval[],
  before: readonly Interval[],
  at: Instant,
  conditions: readonly Condition[] = [],
): RolloutView {
  const current = underway(rollout.phase)
  const actions = actionsFor(app, rollout)
  const mine = events.filter((event) => concerns(event, rollout))
  const from = rollout.from === undefined ? undefined : app.rollouts[rollout.from]
  const facts = {
    tests: testsOf(current, mine),
    releaseCommand: rollout.releaseCommand,
    harm: harmOf(mine, intervals),
    ...backOf(app, rollout, mine),
  }
  return {
    app: nameOf(app),
    summary: summaryOf(app, rollout, conditions),
    status: statusView({ app, conditions, at, explained: rollout.number }, rollout.number),
    figuresNote: figuresNote(rollout, conditions),
    behind: app.ahead && `Changes are suspended: ${whyBehind(app.ahead)}. ${recoveryAdvice(app)}.`,
    major: rollout.major && majorInWords(rollout),
    ...searchOf(app, rollout),
    ...(from && rulesOf(from) !== rulesOf(rollout) ? { newRules: true } : {}),
    digest: app.releases[rollout.release]?.digest,
    ...(rollout.phase.name === "queued" && rollout.phase.gate?.notAuthor ? { notAuthor: true } : {}),
    evidence: gateEvidence(rollout),
    from: from && { number: from.number, commit: shortCommit(from.release) },
    configuration: configurationOf(app, rollout),
    migration: migrationOf(app, rollout),
    steps: rollout.schedule.map((step, i) => ({
      capacity: step.capacity,
      weight: step.weight,
      state: stateOfStep(rollout, mine, i),
    })),
    window: current && "window" in current ? windowView(current.window, conditions) : undefined,
    ...facts,
    account: accountView(app, rollout, facts),
    queueAdvice: explainQueueHalt(app, rollout)?.advice,
    exploration: explorationView(app, rollout),
    migrationTrial: migrationTrialView(rollout),
    failedInstance: failedInstanceOf(rollout, mine),
    hooks: hooksOf(app, rollout.number),
    look: rollout.lastEvaluation && {
      ...rollout.lastEvaluation,
      verdicts: rollout.lastEvaluation.verdicts.map((v) => ({ ...v })),
      decision: { ...rollout.lastEvaluation.decision },
    },
    ...boundOf(rollout),
    foresight: foresightOf(rollout, intervals, before).map(({ because }) => because),
    rehearsals: rehearsalsOf(app, rollout),
    cost: costView(app, rollout, at),
    answers: responsesOf(app, rollout),
    series: seriesOf(rollout.policy.metrics, intervals, rollout.lastEvaluation?.verdicts),
    actions,
    suggested: suggestedActions(app, rollout, actions, at),
    consequences: Object.fromEntries(
      actions.map((action) => [action, consequencesOf(app, rollout, action, at)]),
    ),
    timeline: events
      .filter((one) => concerns(one, rollout) || changesItsData(one, app, rollout))
      .map(entryOf),
  }
}

/** `needed` includes a slowdown, so that clients can compute the remaining time. */
function windowView(window: Window, conditions: readonly Condition[]): Window {
  const isSlowed = ofKind(conditions, "analysis-slowed").length > 0
  return { ...window, needed: requiredTime({ ...window, extensions: 0 }, isSlowed) }
}

/** The status and the analysis count different requests, so their error rates can differ. */
function figuresNote(
  { region, lastEvaluation, endedAt }: Rollout,
  conditions: readonly Condition[],
): string | undefined {
  const errors = ofKind(conditions, "requests-failing").find((condition) => condition.region === region)
  if (!errors || !lastEvaluation) return undefined
  const ended =
    lastEvaluation.stage === "watching" ? "during the latest experiment" : "until its rollout ended"
  const period = endedAt === undefined ? "since its comparison began" : ended
  return `In all of ${region}, ${errors.message}. The analysis counts each release separately, ${period}, so its figures can differ.`
}

/** All that a verdict and what follows from it depend on. */
const rulesOf = ({ policy: { metrics, decisions, judge, regions } }: Rollout): string =>
  canonicalJson({
    metrics,
    decisions,
    judge,
    regions: regions.map(({ name, compare }) => ({ name, compare })),
  })

function searchOf(app: Application, { number, fault }: Rollout): Pick<RolloutView, "search"> {
  if (fault) return { search: { sentence: `${fault.because}.`, commit: shortCommit(fault.commit) } }
  if (app.bisection?.rollout !== number) return {}
  const left = suspectsOf(app, app.bisection).length + 1
  return { search: { sentence: `Bisecting to find the faulty commit; ${left} candidates remain.` } }
}

function majorInWords({ major = [], policy, region }: Rollout): string {
  const isSlower = policy.regions.some(({ name, major }) => name === region && major === "slower")
  const offer = isSlower
    ? "it starts with 5% of traffic"
    : "set `major: slower` in the region to start with 5% of traffic"
  return `a major change: ${major.join(", ")}; ${offer}`
}

function testsOf(current: Underway | undefined, mine: readonly StoredEvent[]): RolloutView["tests"] {
  if (current?.name === "verifying") return current.tests.map((test) => ({ ...test }))
  return mine.flatMap(({ event }) => {
    if (event.type !== "test-failed") return []
    return [{ name: testOf(event.job) ?? event.job, job: event.job, passed: false, because: event.because }]
  })
}

/** Drill results of the release that serves in this region. */
function rehearsalsOf(app: Application, rollout: Rollout): string[] {
  const region = app.regions.find(({ name }) => name === rollout.region)
  if (!region || region.stable !== rollout.number) return []
  const strength = strengthView(app, region)
  const drill = lastDrill(app, region)
  return [
    ...(strength ? [`${rollout.region}: ${strength.sentence}`] : []),
    ...(drill ? [resultView(drill).sentence] : []),
  ]
}

function configurationOf(app: Application, rollout: Rollout): RolloutView["configuration"] {
  const of = (number: number | undefined) => {
    const release = number === undefined ? undefined : app.rollouts[number]?.release
    return (release === undefined ? undefined : app.releases[release]?.configuration) ?? noConfiguration
  }
  const own = of(rollout.number)
  const changes = changesBetween(of(rollout.from), own).filter(
    ({ region }) => region === undefined || region === rollout.region,
  )
  return { version: own.version, changes: changes.map(describeChange) }
}

function boundOf({ policy, region, schedule }: Rollout): { readonly bound?: string } {
  const ramp = policy.regions.find(({ name }) => name === region)?.ramp
  return ramp && schedule.length > 1 ? { bound: boundInWords(ramp) } : {}
}

const gateEvidence = (rollout: Rollout): string =>
  rollout.phase.name === "queued"
    ? (rollout.phase.gate?.evidence ?? "")
    : (rollout.lastEvaluation?.evidence ?? "")

function stateOfStep(rollout: Rollout, events: readonly StoredEvent[], step: number): string {
  const current = underway(rollout.phase)
  if (current?.name === "shifting" && current.step === step) return "now"
  const met = events.some(({ event }) => event.type === "step-reached" && event.step === step)
  if (met) return "done"
  const isOver = terminal(rollout.phase) || ["aborting", "rolling-back"].includes(rollout.phase.name)
  return isOver ? "not reached" : "pending"
}

/** The actions currently available to an operator. */
function actionsFor(app: Application, rollout: Rollout): string[] {
  const { phase } = rollout
  if (app.removed || app.ahead) return []
  if (phase.name === "queued") return awaitsApproval(rollout) ? ["approve", "reject"] : ["halt"]
  if (phase.name === "holding") {
    const declines = proposedStop(rollout) ? ["resume"] : []
    const decisions = phase.hold.proposal !== undefined ? ["approve", ...declines, "reject"] : ["resume"]
    return phase.hold.why === "halted" && !phase.hold.keepsFirst
      ? [...decisions, "rollback"]
      : [...decisions, "halt", "rollback"]
  }
  if (underway(phase)) return ["halt", "rollback"]
  const serving = app.regions.find((region) => region.name === rollout.region)?.stable === rollout.number
  const back = serving && rollout.from !== undefined && !migrationOf(app, rollout)?.noWayBack
  const wasRolledBack = app.quarantine[rollout.release]?.rollout === rollout.number
  const dismiss = rollout.suspicion ? ["resume"] : []
  if (phase.name === "succeeded")
    return [...(back ? ["rollback"] : wasRolledBack ? ["retry"] : []), ...dismiss]
  const search = whyNotBisect(app, rollout) === undefined ? ["bisect"] : []
  const stop = app.releaseJob?.rollout === rollout.number || isDisplaced(app, rollout) ? ["rollback"] : []
  return ["rolled-back", "failed", "not-proven", "cancelled"].includes(phase.name)
    ? ["retry", ...search, ...stop]
    : stop
}

/** A waiting rollout is offered the same commands that the status suggests, and no others. */
function suggestedActions(
  app: Application,
  rollout: Rollout,
  actions: readonly string[],
  at: Instant,
): string[] {
  if (actions.length === 0 || !needsOperator(rollout)) return [...actions]
  return acceptable(app, decisionsAbout(rollout), at).map(({ type }) => type)
}

/** The time from the decision until the release stopped receiving traffic. */
function backOf(
  app: Application,
  rollout: Rollout,
  events: readonly StoredEvent[],
): Pick<RolloutView, "back"> {
  const decided = events.findLast(({ event }) => event.type === "abort-started")
  const returned = events.findLast(({ event }) => event.type === "weight-returned")
  if (!rollout.hadTraffic || decided?.event.type !== "abort-started" || !returned) return {}
  const to = decided.event.to === undefined ? undefined : app.rollouts[decided.event.to]?.release
  if (to === undefined || returned.at < decided.at) return {}
  return { back: { to: shortCommit(to), milliseconds: returned.at - decided.at } }
}

/** Live requests that the canary failed, excluding mirrored requests. */
function harmOf(events: readonly StoredEvent[], intervals: readonly Interval[]): RolloutView["harm"] {
  let requests = 0
  let bad = 0
  for (const interval of intervals) {
    if (interval.stage === "mirroring") continue
    const first = interval.measurements.find((m) => m.canary?.kind === "proportion")
    if (first?.canary?.kind !== "proportion") continue
    requests += first.canary.total
    bad += first.canary.bad
  }
  const began = events.find((stored) => stored.event.type === "step-started")
  const ended = events.find((stored) => stored.event.type === "weight-returned")
  return { requests, bad, milliseconds: began && ended ? Math.max(0, ended.at - began.at) : 0 }
}

/** Prefers an instance that exited: the newest one may have been stopped before it wrote anything. */
function failedInstanceOf(rollout: Rollout, stored: readonly StoredEvent[]): string | undefined {
  if (rolloutState(rollout).tone !== "bad") return undefined
  const events = stored.map(({ event }) => event)
  const healthy = new Set(
    events.flatMap((event) => (event.type === "instance-ready" ? [event.instance] : [])),
  )
  const failed = (type: "instance-crashed" | "instance-requested"): readonly string[] =>
    events.flatMap((event) => (event.type === type && !healthy.has(event.instance) ? [event.instance] : []))
  return (
    failed("instance-crashed").at(-1) ?? (rollout.hadTraffic ? undefined : failed("instance-requested")[0])
  )
}

function concerns(stored: StoredEvent, rollout: Rollout): boolean {
  const { event } = stored
  if ("rollout" in event) return event.rollout === rollout.number
  if (event.type === "locked") return event.lock.rollout === rollout.number
  if (event.type === "instance-requested") return event.pool === rollout.number
  const id = "instance" in event ? event.instance : "group" in event ? event.group : ""
  return id.includes(`-${rollout.region}-r${rollout.number}-`)
}

/** An operation on the data of its region, or a test restore, before a later rollout has replaced it. */
function changesItsData({ event, at }: StoredEvent, app: Application, rollout: Rollout): boolean {
  const isOperation = event.type === "service-data-changed" || event.type === "data-switch-advanced"
  if (isOperation ? event.region !== rollout.region : event.type !== "backup-tested") return false
  const isReplaced = Object.values(app.rollouts).some(
    ({ number, region, phase, endedAt = Infinity }) =>
      number > rollout.number && region === rollout.region && phase.name === "succeeded" && endedAt < at,
  )
  return at >= rollout.queuedAt && !isReplaced
}

export function entryOf(stored: StoredEvent): TimelineEntry {
  const { event } = stored
  return {
    sequence: stored.sequence,
    version: stored.version,
    at: stored.at,
    by: stored.by,
    type: storedEventType(event.type),
    title: titleOrType(stored),
    because: stored.because,
    rollout: "rollout" in event ? event.rollout : undefined,
    region: "region" in event ? event.region : undefined,
    instance: "instance" in event ? event.instance : undefined,
    evidence:
      event.type === "evaluated"
        ? event.evaluation.evidence
        : event.type === "locked"
          ? event.lock.evidence
          : undefined,
  }
}

/** An event of a newer version is shown by its type, so that the others stay readable. */
function titleOrType({ event }: StoredEvent): string {
  try {
    return titleOf(event)
  } catch {
    return `${String((event as { type: unknown }).type).slice(0, 60)} (unknown to this version of Immunity)`
  }
}

function waitOf(rollout: Rollout): RolloutSummary["wait"] {
  const { phase } = rollout
  if (pendingCheck(rollout)) return undefined
  if (phase.name === "queued" && phase.gate && !rollout.approval) {
    return {
      for:
        phase.gate.because === undefined
          ? "an operator's approval"
          : `an operator's approval (${phase.gate.because})`,
      since: phase.gate.openedAt,
      until: phase.gate.expiresAt,
      then: "the request expires and nothing is deployed",
    }
  }
  if (phase.name === "queued" && phase.lacks) {
    const { because, since } = phase.lacks
    return {
      for: `capacity: ${because}`,
      since,
      then: "the rollout starts automatically when capacity is available",
    }
  }
  if (phase.name === "holding") {
    return { for: phase.hold.because, since: phase.since, until: phase.hold.until, then: phase.hold.then }
  }
  if (phase.name === "provisioning") {
    return { for: "healthy instances", since: phase.since, until: phase.deadline, then: "the rollout fails" }
  }
  return undefined
}
