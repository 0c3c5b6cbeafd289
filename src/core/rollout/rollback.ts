import { autonomyOf } from "../decision/autonomy.ts"
import type { Draft } from "../evolve/draft.ts"
import type { RolloutNumber } from "../model/ids.ts"
import { dataBarrier, isIrreversible } from "../releases/data-barrier.ts"
import { rollbackBarrier } from "../releases/migrations.ts"
import { obstacleToReturn } from "../releases/return-rule.ts"
import { revertConfiguration } from "../releases/revert-configuration.ts"
import { originOf, previousIn } from "../releases/rollback-target.ts"
import { whyUnsafeToStart } from "../releases/unsafe-start.ts"
import type { Application, Region } from "../state/application.ts"
import { hasCutOver } from "../state/pause.ts"
import { activeIn, stableIn } from "../state/places.ts"
import { type Rollout, regionPolicy, underway } from "../state/rollout.ts"
import { receivedTraffic } from "../state/soundness.ts"
import { endBisectionTest } from "./end-bisection-test.ts"
import { cannotRollBack, halt, holdRollout, propose } from "./hold.ts"
import { lock } from "./lock.ts"

export type Retreat = {
  readonly because: string
  readonly automatic: boolean
  /** Whether it counts as a rollback, with a lock, even before any user met the release. */
  readonly judged: boolean
  readonly evidence?: string | undefined
  readonly rejected?: true | undefined
  /** The rule of the decision behind it. */
  readonly rule?: string | undefined
}

/**
 * Rolls a release back: traffic first, then the lock and the quarantine, in one decision. Does nothing when a
 * rollback is in progress.
 */
export function rollBack(draft: Draft, rollout: Rollout, why: Retreat): void {
  const { phase } = rollout
  if (phase.name === "aborting" || phase.name === "rolling-back") return
  if (rollout.purpose === "bisect")
    return endBisectionTest(draft, rollout, why.judged ? "bad" : "skipped", why.because)
  const to = fallbackPool(draft.state, rollout)
  const met = rollout.hadTraffic || why.judged
  if (rollout.hadTraffic && to === undefined && (why.automatic || !mayLeave(draft, rollout))) {
    const because = `${why.because}; there is no older release to roll back to`
    return stopHere(draft, rollout, { ...why, because })
  }
  if (why.automatic && cannotRollBack(draft, rollout)) return halt(draft, rollout, why.because, why.evidence)
  // A step with a failed test or a missed deadline cannot continue, so a dry run also needs an operator.
  if (why.automatic && rollout.hadTraffic && autonomyOf(draft, rollout, "rollback") !== "auto")
    return propose(draft, rollout, { action: "rollback", because: why.because })
  const spent = draft.limits.noAutomaticRollback
  const others = otherRegions(draft, rollout, why)
  // A hold cannot move the traffic of other regions, so only a rollback protects their users.
  const canWait = others.every((other) => other.to === undefined)
  if (why.automatic && rollout.hadTraffic && spent && canWait) return awaitBudget(draft, rollout, why, spent)
  draft.add(
    {
      type: "abort-started",
      rollout: rollout.number,
      because: why.because,
      to,
      then: met ? "rolled-back" : "failed",
      automatic: why.automatic && met,
      ...(why.rejected && { rejected: true }),
    },
    why.because,
  )
  quarantine(draft, rollout, why)
  if (!met) return lockIfMigrated(draft, rollout, why)
  lock(draft, rollout, "rollback", why)
  for (const other of others) rollBackOther(draft, other, `${rollout.region}: ${why.because}`, why.automatic)
}

/** Rolls back a live release whose predecessor no longer runs. It serves until that one has started from its artifact. */
export function rollBackByRestore(draft: Draft, rollout: Rollout, why: Retreat): void {
  const region = draft.region(rollout.region)
  const previous = region && previousIn(draft.state, region)
  if (!previous) return
  const others = otherRegions(draft, rollout, why)
  const restore = { release: previous.release, origin: originOf(previous), reason: why.because }
  draft.add(
    { type: "restore-requested", region: rollout.region, restore, automaticFor: rollout.number },
    why.because,
  )
  quarantine(draft, rollout, why)
  lock(draft, rollout, "rollback", why)
  for (const other of others) rollBackOther(draft, other, `${rollout.region}: ${why.because}`, why.automatic)
}

/** Why Immunity may not start a live release's predecessor again automatically. */
export function obstacleToRestore({ state, at }: Draft, rollout: Rollout): string | undefined {
  const region = state.regions.find(({ name }) => name === rollout.region)
  const previous = region && previousIn(state, region)
  if (!region || !previous) return "no earlier release is retained"
  return (
    obstacleToReturn(state, "after-rollout", rollout, previous)?.because ??
    whyUnsafeToStart(state, previous) ??
    (dataBarrier(state, previous.release, [region], at, "unjudged") && "its changes are irreversible")
  )
}

function quarantine(draft: Draft, rollout: Rollout, why: Retreat): void {
  draft.conclude(
    { type: "quarantined", release: rollout.release, rollout: rollout.number, because: why.because },
    "a failed release is not redeployed automatically",
  )
  revertConfiguration(draft, rollout, why.automatic)
}

/** The release that keeps serving may not work with the data that an irreversible migration has left. */
function lockIfMigrated(draft: Draft, rollout: Rollout, { because }: Retreat): void {
  if (rollout.releaseCommand && rollout.from !== undefined && isIrreversible(draft.state, rollout))
    lock(draft, rollout, "halt", {
      because: `${because}; ${hasCutOver(draft.state, rollout) ? "its migration has run, and breaks the previous release" : "its irreversible release command had already started"}`,
    })
}

/**
 * Whether an operator may stop it without a rollback target: it has no traffic, or it is the region's only
 * release and downtime is preferred to errors.
 */
export const mayLeave = (draft: Draft, { phase, region }: Rollout): boolean =>
  (phase.name === "holding" && phase.hold.weight === "zero") || draft.region(region)?.stable === undefined

/** Rolls back an inconclusive release, without a lock or quarantine. */
export function rollBackInconclusive(draft: Draft, rollout: Rollout, because: string): void {
  draft.add(
    {
      type: "abort-started",
      rollout: rollout.number,
      because,
      to: fallbackPool(draft.state, rollout),
      then: "not-proven",
      automatic: true,
    },
    because,
  )
}

type OtherRegion = {
  readonly region: Region
  readonly serving: Rollout
  readonly to: RolloutNumber | undefined
}

/** The other production regions that are rolled back with it, because they run the release or are rolling it out. */
function otherRegions(draft: Draft, rollout: Rollout, { automatic }: Retreat): readonly OtherRegion[] {
  if (rollout.policy.rollback.scope !== "production" || !regionPolicy(rollout).production) return []
  return draft.state.regions.flatMap((region) => {
    const active = activeIn(draft.state, region)
    if (region.name === rollout.region || (active && !isReplacing(active))) return []
    const serving = active ?? stableIn(draft.state, region)
    if (serving?.release !== rollout.release || !regionPolicy(serving).production) return []
    if (automatic && obstacleToReturn(draft.state, "failed-elsewhere", serving)) return []
    if (automatic && autonomyOf(draft, serving, "rollback") !== "auto") return []
    if (rollbackBarrier(draft.state, serving, draft.at)) return []
    return [{ region, serving, to: fallbackPool(draft.state, serving) }]
  })
}

const isReplacing = ({ purpose, phase, from }: Rollout): boolean =>
  purpose === "deploy" && from !== undefined && underway(phase) !== undefined

function rollBackOther(
  draft: Draft,
  { region, serving, to }: OtherRegion,
  because: string,
  automatic: boolean,
): void {
  if (to === undefined) return restorePrevious(draft, { region, serving, to }, because, automatic)
  draft.add(
    { type: "abort-started", rollout: serving.number, because, to, then: "rolled-back", automatic },
    because,
  )
}

/** For a region whose previous pool is no longer running. */
function restorePrevious(
  draft: Draft,
  { region, serving }: OtherRegion,
  reason: string,
  automatic: boolean,
): void {
  const previous = previousIn(draft.state, region)
  if (!previous || dataBarrier(draft.state, previous.release, [region], draft.at, "unjudged")) return
  if (automatic && obstacleToReturn(draft.state, "failed-elsewhere", serving, previous)) return
  if (automatic && whyUnsafeToStart(draft.state, previous)) return
  const restore = { release: previous.release, origin: originOf(previous), reason }
  draft.add({ type: "restore-requested", region: region.name, restore }, reason)
}

/** An exhausted rollback budget delays the lock and the quarantine, but traffic returns to the old pool at once. */
function awaitBudget(draft: Draft, rollout: Rollout, { because, rule }: Retreat, spent: string): void {
  const then =
    "it is rolled back when the rollback budget allows, unless an operator applies or declines that first"
  holdRollout(draft, rollout, {
    why: "proposal",
    because: `${because}; ${spent}`,
    cause: because,
    until: undefined,
    then,
    proposal: "rollback",
    ...(rule !== undefined && { rule }),
    weight: "zero",
  })
}

/** Executes a proposed rollback as soon as the budget allows it again. */
export function rollBackAtLast(draft: Draft, rollout: Rollout): void {
  const { phase, lastEvaluation } = rollout
  if (phase.name !== "holding" || draft.limits.noAutomaticRollback) return
  const because = phase.hold.cause ?? phase.hold.because
  rollBack(draft, rollout, { because, automatic: true, judged: true, evidence: lastEvaluation?.evidence })
}

/** Halts and locks a release that has no predecessor. */
function stopHere(draft: Draft, rollout: Rollout, why: Retreat): void {
  if (rollout.phase.name === "holding" && rollout.phase.hold.why === "halted") return
  const then = "it keeps its users until a fix replaces it"
  holdRollout(draft, rollout, {
    why: "halted",
    because: why.because,
    until: undefined,
    then,
    proposal: "advance",
    weight: "frozen",
  })
  lock(draft, rollout, "halt", why)
}

/**
 * The rollback target: the previous pool, unless it is gone or failed on live traffic. While it still has
 * traffic, it is always the healthier of the two.
 */
export function fallbackPool(app: Application, rollout: Rollout): number | undefined {
  const region = app.regions.find((known) => known.name === rollout.region)
  const from = rollout.from
  if (!region || from === undefined) return undefined
  if (region.stable === from && (region.weights[from] ?? 0) > 0) return from
  const release = app.rollouts[from]?.release
  if (release === undefined) return undefined
  const block = app.quarantine[release]
  if (block && receivedTraffic(app, block)) return undefined
  return isPresent(region, from) ? from : undefined
}

const isPresent = (region: Region, pool: number): boolean =>
  region.stable === pool ||
  region.kept.includes(pool) ||
  Object.values(region.instances).some((instance) => instance.pool === pool && !instance.retired)
