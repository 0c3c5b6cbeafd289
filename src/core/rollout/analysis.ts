import { autonomyOf } from "../decision/autonomy.ts"
import { decideAction, situation } from "../decision/decide-action.ts"
import { lacksTraffic } from "../lifecycle/maintenance.ts"
import type { InstanceId } from "../model/ids.ts"
import { unreachable } from "../model/unreachable.ts"
import type { Verdict } from "../model/verdict.ts"
import type { Draft } from "../state/draft.ts"
import type { Fact } from "../state/input.ts"
import { advanceStep } from "./advance.ts"
import { blockerOf } from "./blockers.ts"
import { underway } from "./evolve-rollout.ts"
import { escapeFailingBaseline } from "./failing-baseline.ts"
import { cannotRollBack, endPassingHold, halt, holdRollout, propose } from "./hold.ts"
import { type Budget, budgetFor } from "./ramp.ts"
import { fallbackPool, rollBack, rollBackInconclusive } from "./rollback.ts"
import {
  type Decision,
  type Rollout,
  regionPolicy,
  type Stage,
  type Underway,
  type Window,
} from "./rollout.ts"
import { leansTowardsWorse, undecided } from "./undecided.ts"
import { describeGaps, markUnmeasured } from "./unmeasured.ts"

/** For a region that has no comparison, and so no limit of its own. */
const defaultNoDataLimit = 10 * 60_000

type Looked = Extract<Fact, { type: "looked" }>

/** Acts on new verdicts: the decision table chooses the action, and autonomy says who may take it. */
export function handleAnalysis(draft: Draft, fact: Looked): void {
  const rollout = draft.rollout(fact.rollout)
  const now = rollout && underway(rollout.phase)
  if (!rollout || !now || stageOf(now) !== fact.stage || lacksTraffic(draft.state, rollout)) return
  const window: Window | undefined = "window" in now ? now.window : undefined
  // With unknown routes, the release may have no traffic, so its bake cannot end.
  const isSure = fact.stage !== "baking" || !fact.routesUnknown
  const needed = (window?.needed ?? 0) * (draft.limits.slower === undefined ? 1 : 2)
  const pending =
    fact.verdicts.some((verdict) => verdict.pending) && autonomyOf(draft, rollout, "advance") !== "dry-run"
  const elapsed = isSure && window !== undefined && fact.observed >= needed * (1 + window.extensions)
  const over = elapsed && !pending
  const marked = markUnmeasured(draft.state, rollout, now, fact.verdicts)
  // One side may report later than the other, so it has until the end of the window.
  const reported = over ? marked : fact.verdicts
  const verdicts =
    fact.stage === "baking" && !fact.sourceBroken
      ? reported.filter((one) => decidesBake(one, over))
      : reported
  const budget = fact.sourceBroken || pending ? undefined : budgetFor(rollout, now, marked)
  const ruled = withinBudget(draft, rollout, decisionFor(draft, rollout, verdicts, fact), budget)
  const early =
    isSure && !fact.sourceBroken ? escapeFailingBaseline(draft, rollout, fact.verdicts, ruled) : undefined
  // A baseline that is down provides no data, which must not hold the step that replaces it.
  if (rollout.expedited && !early && ruled.action === "hold" && !("window" in now)) return
  const decision = early ?? (over ? withoutVerdict(draft, rollout, now, ruled, verdicts) : ruled)
  const due = over || early !== undefined || (budget?.enough === true && decision.action === "advance")
  const explained = withGaps(rollout, { ...fact, verdicts: reported }, decision)
  const listed = reported.filter((one) => one.kind === "unsure" || verdicts.includes(one))
  record(draft, rollout, { ...fact, verdicts: listed }, explained, window, due)
  const current = draft.rollout(fact.rollout)
  if (current) act(draft, current, decision, { ...fact, verdicts }, window, due)
}

export function stageOf(now: Underway): Stage | undefined {
  switch (now.name) {
    case "mirroring":
      return "mirroring"
    case "shifting":
      return "shifting"
    case "provisioning":
    case "verifying":
      return now.step > 0 ? "shifting" : undefined
    case "baking":
      return "baking"
    default:
      return unreachable(now)
  }
}

/** A bake waits only for a suspected endpoint, and for a critical metric that was never measured. */
const decidesBake = ({ kind, critical, canary, paths }: Verdict, isOver: boolean): boolean =>
  kind === "ok" ||
  kind === "worse" ||
  (kind === "unsure" && paths !== undefined) ||
  (isOver && kind === "nodata" && critical && canary === undefined)

function decisionFor(draft: Draft, rollout: Rollout, verdicts: readonly Verdict[], fact: Looked): Decision {
  const reversible = !cannotRollBack(draft, rollout)
  const chosen =
    verdicts.length === 0 && !fact.sourceBroken
      ? {
          action: "advance" as const,
          rule: "none",
          because: "no metrics apply here, and no instance is failing",
        }
      : decideAction(
          rollout.policy.decisions,
          situation(verdicts, {
            sourceBroken: fact.sourceBroken,
            probesFailing: failing(draft, rollout, fact.refusing ?? []),
            reversible,
          }),
        )
  const worst =
    verdicts.find((verdict) => verdict.kind === "worse" && verdict.critical) ??
    verdicts.find((v) => v.kind === "worse")
  const missing = chosen.action === "hold" && verdicts.find(({ kind }) => kind === "nodata")
  const reason = missing ? `metric ${missing.metric} has no data (${missing.because})` : chosen.because
  const because = worst ? `${worst.metric}: ${worst.because}` : reason
  return { ...chosen, because, autonomy: autonomyOf(draft, rollout, chosen.action) }
}

/** Adds the metrics without a result to the reason for an advance, so that it claims only what was checked. */
function withGaps({ policy }: Rollout, { stage, verdicts }: Looked, decision: Decision): Decision {
  if (decision.action !== "advance") return decision
  const isCleanBake = stage === "baking" && verdicts.every(({ kind }) => kind !== "worse")
  const critical = policy.metrics.filter(({ critical, kind }) => critical && kind !== "answers")
  const signals = stage === "shifting" ? (policy.signals?.enabled ?? []) : []
  const gaps = describeGaps(verdicts, isCleanBake ? critical.map(({ name }) => name) : signals)
  if (gaps === "") return decision
  return { ...decision, because: `${isCleanBake ? "no regression found" : decision.because}; ${gaps}` }
}

/** Lets the budget of a ramp decide between advancing and extending; other actions stay as the table says. */
function withinBudget(
  draft: Draft,
  rollout: Rollout,
  decision: Decision,
  budget: Budget | undefined,
): Decision {
  if (!budget || (decision.action !== "advance" && decision.action !== "extend")) return decision
  const action = budget.enough ? ("advance" as const) : ("extend" as const)
  const autonomy = autonomyOf(draft, rollout, action)
  return { action, rule: "ramp", because: budget.because, autonomy }
}

/** Lets an undecided window advance when little harm is possible. A ramp has its own budget. */
function withoutVerdict(
  draft: Draft,
  rollout: Rollout,
  now: Underway,
  decision: Decision,
  verdicts: readonly Verdict[],
): Decision {
  const left = decision.action === "extend" && decision.rule !== "ramp" && undecided(rollout, now, verdicts)
  if (!left) return decision
  const action = left.goesOn ? "advance" : "extend"
  const autonomy = autonomyOf(draft, rollout, action)
  return { action, rule: "undecided", because: left.because, autonomy }
}

/**
 * Evidence without monitoring: repeated crashes, or most instances failing probes or connections. If the old
 * pool fails equally, a machine may be lost, so the release is not flagged.
 */
function failing(draft: Draft, rollout: Rollout, refusing: readonly InstanceId[]): boolean {
  const instances = Object.values(draft.region(rollout.region)?.instances ?? {}).filter(
    ({ retired, process }) => !retired && process === undefined,
  )
  // A platform checks its members from their own machine, so only it can tell a lost machine from a bad release.
  const unready = instances.filter(
    ({ state, id, group }) => state === "unready" || (!group && refusing.includes(id)),
  )
  // Probes notice a lost machine at one instance after the other, within a round.
  const { every, timeout } = rollout.policy.run.health
  const known = draft.at - every - timeout
  const own = unready.filter(
    ({ pool, id, unreadyAt = 0 }) => pool === rollout.number && (unreadyAt < known || refusing.includes(id)),
  ).length
  const old = unready.filter(({ pool }) => pool === rollout.from).length
  const all = instances.filter(({ pool }) => pool === rollout.number).length
  return rollout.crashes >= 2 || (own * 2 > all && own > old)
}

/**
 * Stores evaluations that change the result, end the window or advance the rollout, plus ten per window.
 * Later ones are stored less often, because approval may take days.
 */
function record(
  draft: Draft,
  rollout: Rollout,
  fact: Looked,
  decision: Decision,
  window: Window | undefined,
  due: boolean,
): void {
  const last = rollout.lastLook
  const seen = window?.observed ?? 0
  const news =
    !last ||
    last.stage !== fact.stage ||
    last.decision.rule !== decision.rule ||
    last.verdicts.length !== fact.verdicts.length ||
    last.verdicts.some((verdict, i) => verdict.kind !== fact.verdicts[i]?.kind)
  const more = window !== undefined && fact.observed - seen >= Math.max(window.needed / 10, seen / 10, 1_000)
  const wasOver = window !== undefined && seen >= window.needed * (1 + window.extensions)
  const goesOn = decision.action === "advance" && blockerOf(draft.state, rollout, draft.at) === undefined
  if (!news && !more && !(due && seen < fact.observed && (!wasOver || goesOn))) return
  draft.conclude(
    {
      type: "looked",
      rollout: rollout.number,
      observed: fact.observed,
      look: {
        number: rollout.looks + 1,
        at: draft.at,
        stage: fact.stage,
        verdicts: fact.verdicts,
        decision,
        evidence: fact.evidence,
      },
    },
    decision.because,
  )
}

function act(
  draft: Draft,
  rollout: Rollout,
  decision: Decision,
  fact: Looked,
  window: Window | undefined,
  due: boolean,
): void {
  if (isDryRun(draft, rollout, decision)) {
    const autonomy = autonomyOf(draft, rollout, "advance") === "manual" ? "manual" : "auto"
    return advance(draft, rollout, { ...decision, action: "advance", autonomy }, due)
  }
  const evidence = rollout.lastLook?.evidence
  switch (decision.action) {
    case "rollback":
      if (decision.autonomy === "auto") {
        rollBack(draft, rollout, { because: decision.because, automatic: true, judged: true, evidence })
      } else propose(draft, rollout, decision)
      return
    case "halt":
      if (decision.autonomy === "auto" && haltsByRollback(draft, rollout))
        rollBack(draft, rollout, { because: decision.because, automatic: true, judged: true, evidence })
      else if (decision.autonomy === "auto") halt(draft, rollout, decision.because, evidence)
      else propose(draft, rollout, decision)
      return
    case "hold":
      return hold(draft, rollout, decision, fact)
    case "extend":
      endPassingHold(draft, rollout)
      if (due && window) extend(draft, rollout, window, decision, leansTowardsWorse(fact.verdicts))
      return
    case "advance":
      return advance(draft, rollout, decision, due)
    default:
      return unreachable(decision.action)
  }
}

/** Whether a decision is only recorded. Holding and extending delay an advance, so they follow its setting. */
const isDryRun = (draft: Draft, rollout: Rollout, { action }: Decision): boolean =>
  autonomyOf(draft, rollout, action === "hold" || action === "extend" ? "advance" : action) === "dry-run"

/** Removing traffic does not stop a worker or a trial, so it is rolled back where that is allowed. */
const haltsByRollback = (draft: Draft, rollout: Rollout): boolean =>
  Boolean(rollout.policy.run.health.runs || rollout.bisects) &&
  autonomyOf(draft, rollout, "rollback") === "auto"

function advance(draft: Draft, rollout: Rollout, decision: Decision, due: boolean): void {
  const blocked = due ? blockerOf(draft.state, rollout, draft.at) : undefined
  if (blocked) {
    holdRollout(draft, rollout, {
      why: blocked.why,
      because: blocked.because,
      until: blocked.until,
      then: "the rollout continues when this is lifted",
      proposal: undefined,
      weight: "frozen",
    })
    return
  }
  endPassingHold(draft, rollout)
  const current = draft.rollout(rollout.number)
  if (!due || !current || current.phase.name === "holding") return
  if (decision.autonomy === "auto") advanceStep(draft, current)
  else propose(draft, current, decision)
}

/** Holds the weight if data is missing, the baseline is failing, or the table requires an operator. */
function hold(draft: Draft, rollout: Rollout, decision: Decision, fact: Looked): void {
  const { because } = decision
  const weight = "frozen"
  if (fact.verdicts.some(({ controlAlsoBad }) => controlAlsoBad)) {
    const then = "the rollout continues when the baseline recovers"
    holdRollout(draft, rollout, {
      why: "sick-world",
      because,
      until: undefined,
      then,
      proposal: undefined,
      weight,
    })
  } else if (fact.sourceBroken || fact.verdicts.some(({ kind }) => kind === "nodata")) {
    const until = draft.at + (regionPolicy(rollout).compare?.blindLimit ?? defaultNoDataLimit)
    const then = "traffic returns to the previous release; nothing is locked"
    holdRollout(draft, rollout, { why: "blind", because, until, then, proposal: undefined, weight })
  } else {
    const then = "an operator must approve it or roll it back"
    holdRollout(draft, rollout, {
      why: "unsure",
      because,
      until: undefined,
      then,
      proposal: "advance",
      weight,
    })
  }
}

function extend(draft: Draft, rollout: Rollout, window: Window, decision: Decision, leans: boolean): void {
  const max = regionPolicy(rollout).compare?.extensions ?? 0
  if (window.extensions < max) {
    draft.conclude(
      { type: "window-extended", rollout: rollout.number, extensions: window.extensions + 1 },
      "not enough evidence yet",
    )
    return
  }
  const canReturn = fallbackPool(draft.state, rollout) !== undefined && !cannotRollBack(draft, rollout)
  const alone = autonomyOf(draft, rollout, "rollback") === "auto"
  if (decision.rule === "undecided" && canReturn && alone && !draft.limits.noAutomaticRollback)
    return rollBackInconclusive(draft, rollout, decision.because)
  holdRollout(draft, rollout, {
    why: "unsure",
    because:
      decision.rule === "ramp" ? decision.because : "still not enough evidence after the last extension",
    until: undefined,
    then: "an operator must approve it or roll it back",
    proposal: "advance",
    weight: leans && canReturn && alone ? "zero" : "frozen",
  })
}
