import { type Condition, ofKind } from "../../core/conditions/condition.ts"
import { comparedPool } from "../../core/instances/experiment-traffic.ts"
import { lastWeight } from "../../core/instances/schedule.ts"
import { shortCommit } from "../../core/model/ids.ts"
import { pendingCheck, queuedChecks } from "../../core/rollout/queued-checks.ts"
import type { Application, Region } from "../../core/state/application.ts"
import type { Event, Recorded } from "../../core/state/events.ts"
import { endsEarly, type Rollout, regionPolicy, requiredTime, underway } from "../../core/state/rollout.ts"
import { percent } from "../../core/status/text.ts"
import type { PoolView, Progress, TrackerStep } from "../contract/dashboard.ts"

export function progressOf(
  app: Application,
  rollout: Rollout,
  events: readonly Recorded[],
  conditions: readonly Condition[] = [],
): Progress {
  const region = app.regions.find(({ name }) => name === rollout.region)
  const own = events.flatMap(({ event }) =>
    "rollout" in event && event.rollout === rollout.number ? [event] : [],
  )
  const isSlowed = ofKind(conditions, "analysis-slowed").length > 0
  return { steps: stepsOf(rollout, own, isSlowed), pools: region ? poolsOf(app, region) : [] }
}

function stepsOf(rollout: Rollout, events: readonly Event[], isSlowed: boolean): readonly TrackerStep[] {
  const plan = planOf(rollout, events, isSlowed)
  const reached = Math.max(
    0,
    plan.findLastIndex(({ hasStarted }) => hasStarted),
  )
  const state = stateOf(rollout)
  const phase = underway(rollout.phase)
  const window = phase && "window" in phase ? phase.window : undefined
  return plan.map(({ label, durationMs: needed }, i): TrackerStep => {
    const durationMs = requiredTime({ needed, observed: 0, extensions: 0 }, isSlowed)
    const step = { label, durationMs, remainingMs: 0 }
    if (i < reached) return { ...step, state: "done" }
    if (i > reached)
      return state === "done" || state === "stopped"
        ? { ...step, state: "skipped" }
        : { ...step, state: "pending", remainingMs: durationMs }
    if (!window) return { ...step, state, remainingMs: phase ? durationMs : 0 }
    const extended = (isSlowed ? undefined : window.expected) ?? requiredTime(window, isSlowed)
    return { label, state, durationMs: extended, remainingMs: Math.max(0, extended - window.observed) }
  })
}

function stateOf(rollout: Rollout): TrackerStep["state"] {
  const { phase } = rollout
  if (phase.name === "succeeded") return "done"
  if (pendingCheck(rollout)?.progress(rollout)) return "current"
  if (phase.name === "queued" || phase.name === "holding") return "waiting"
  return underway(phase) ? "current" : "stopped"
}

type PlannedStep = { readonly label: string; readonly durationMs: number; readonly hasStarted: boolean }

/** A warm-up, and a short look at the instances that were added. */
const afterProofMs = 25_000

function planOf(rollout: Rollout, events: readonly Event[], isSlowed: boolean): readonly PlannedStep[] {
  const { compare, bake, mirror } = regionPolicy(rollout)
  const analysis = compare?.for ?? 0
  const current = underway(rollout.phase)
  // Once one step is expected to end early, the later ones build on its evidence.
  const isProving = current?.name === "shifting" && current.window.expected !== undefined
  const isShort = !isSlowed && (isProving || rollout.hasEnoughEvidence === true)
  const lengthOf = (name: "shifting" | "baking", full: number): number =>
    isShort && endsEarly(rollout, { name }) ? afterProofMs : full
  const has = (type: Event["type"]): boolean => events.some((event) => event.type === type)
  const step = (label: string, hasStarted: boolean, durationMs = 0): PlannedStep => ({
    label,
    hasStarted,
    durationMs,
  })
  const isWaived = events.some((event) => event.type === "exploration-passed" && event.gate === "waived")
  const hasGate = !isWaived && events.some((event) => event.type === "rollout-queued" && event.gate)
  const pending = pendingCheck(rollout)
  const checks = queuedChecks.filter((check) => has(check.step.event) || check === pending)
  const { first = [], last = [] } = Object.groupBy(checks, ({ beforeStart }) =>
    beforeStart ? "last" : "first",
  )
  const mirrors = has("mirroring-started") || (mirror && !has("mirroring-skipped") && !has("step-started"))
  // A later step begins with starting its additional instances.
  const began = (i: number): boolean =>
    events.some(
      (event) =>
        (event.type === "step-started" || (i > 0 && event.type === "provisioning-started")) &&
        event.step === i,
    )
  return [
    ...first.map((check) => step(check.step.label, true)),
    ...(hasGate ? [step("Approval", !first.some((check) => check === pending))] : []),
    ...last.map((check) => step(check.step.label, true)),
    step(
      "Start, test",
      has("rollout-started") || (rollout.approval !== undefined && !pending && last.length === 0),
    ),
    ...(mirrors ? [step("Mirror", has("mirroring-started"), analysis)] : []),
    ...rollout.schedule.map((one, i) =>
      step(`${percent(one.weight)} traffic`, began(i), one.analysis ? lengthOf("shifting", analysis) : 0),
    ),
    ...(bake > 0 ? [step("Bake", has("bake-started"), lengthOf("baking", bake))] : []),
    ...(lastWeight(rollout.schedule) < 1 ? [step("100% traffic", has("rollout-succeeded"))] : []),
  ]
}

function poolsOf(app: Application, region: Region): readonly PoolView[] {
  const pools = Map.groupBy(Object.values(region.instances), ({ pool }) => pool)
  const roleOf = (pool: number): PoolView["role"] => {
    if (pool === region.active || pool === region.displaced?.pool) return "Canary"
    if (pool === comparedPool(app, region)) return "Baseline"
    if (pool === region.stable) return pools.has(region.active ?? -1) ? "Baseline" : "Live"
    return region.kept.includes(pool) ? "Standby" : "Stopping"
  }
  return [...pools]
    .sort(([a], [b]) => b - a)
    .map(([pool, instances]) => {
      const release = instances[0]?.release ?? ""
      return {
        commit: shortCommit(release),
        subject: app.releases[release]?.subject ?? "",
        role: roleOf(pool),
        weight: region.weights[pool] ?? 0,
        instances: instances.map(({ id, state, retired }) => ({ id, state: retired ? "draining" : state })),
      }
    })
}
