import { type Draft, type Refusal, refuse } from "../evolve/draft.ts"
import { latestServing } from "../instances/traffic.ts"
import { buildOf, sameValues } from "../model/configuration.ts"
import { shortCommit } from "../model/ids.ts"
import { serverWithout } from "../releases/artifact-retention.ts"
import { dataBarrier } from "../releases/data-barrier.ts"
import {
  availableTargets,
  changesOnlyValues,
  commandToUndoValues,
  defaultTarget,
  namedTarget,
  originOf,
  pendingRollback,
  previousCodeIn,
  previousIn,
  secretsRotatedSince,
} from "../releases/rollback-target.ts"
import { adoptConfiguration, select, withCurrentConfiguration } from "../releases/selection.ts"
import { startBarrier } from "../releases/unsafe-start.ts"
import { rollBackDisplaced } from "../rollout/displace.ts"
import { lock } from "../rollout/lock.ts"
import { interruptReleaseCommand } from "../rollout/release-command.ts"
import { fallbackPool } from "../rollout/rollback.ts"
import { supersede } from "../rollout/supersede.ts"
import type { Application, Region, Release } from "../state/application.ts"
import { describeReplacement, isReplacingData, isStopped } from "../state/data-jobs.ts"
import type { Command } from "../state/input.ts"
import { activeIn, isDisplaced, productionRegions, stableIn } from "../state/places.ts"
import { scaleForRollback } from "../state/process-types.ts"
import { allTraffic, isOpen, type Rollout, underway } from "../state/rollout.ts"
import { nextAttempt } from "./promotion.ts"
import { destinationIn, type KeptValues, valuesAfterRollback } from "./restore-destination.ts"
import { rollback } from "./rollout-commands.ts"

type Request = Omit<Extract<Command, { type: "rollback-app" }>, "type">

/** Returns production to the named release. Without a name, it ends the rollout there, or returns to the previous code. */
export function rollbackApp(draft: Draft, request: Request): Refusal | undefined {
  const refused = rollbackProduction(draft, request)
  const migrating = draft.rollout(draft.state.releaseJob?.rollout ?? 0)
  if (!refused && migrating && productionRegions(draft.state).some(({ name }) => name === migrating.region))
    interruptReleaseCommand(draft, migrating.number, request.reason)
  return refused
}

function rollbackProduction(draft: Draft, request: Request): Refusal | undefined {
  const { state } = draft
  const regions = productionRegions(state)
  if (request.to !== undefined) {
    const target = namedTarget(state, request.to)
    return "code" in target ? target : restore(draft, target, regions, request)
  }
  const active = regions.flatMap((region) => activeIn(state, region) ?? [])
  // The latest change that users have met is a displaced release, not the fix that is about to replace it.
  const displaced = regions.filter(({ name }) => rollBackDisplaced(draft, name, request.reason))
  if (displaced.length > 0) return undefined
  // Two operators who react to the same alert must not go back by two releases.
  const returning = active.find((rollout) => rollout.purpose === "restore" || !isOpen(rollout))
  if (returning)
    return refuse(
      "wrong-phase",
      `${returning.region} is already being rolled back (rollout ${returning.number}). To go further back, use --to. ${availableTargets(state)}`,
    )
  const [started, other] = active.filter(({ phase }) => underway(phase))
  if (started && other)
    return refuse(
      "wrong-phase",
      `rollouts ${started.number} and ${other.number} are both in progress; name one, such as ${state.app}#${started.number}, or use --to`,
    )
  if (started && request.keepConfig)
    return refuse(
      "bad-request",
      `--keep-config needs --to while rollout ${started.number} is in progress. ${availableTargets(state)}`,
    )
  if (started) return ambiguityOf(state, started) ?? rollback(draft, started, request.reason)
  return pendingRollback(state) ?? restorePrevious(draft, defaultTarget(state), regions, request)
}

/** While a new secret is rolled out, either the code has leaked the old one, or the new one is mistyped. */
function ambiguityOf(app: Application, rollout: Rollout): Refusal | undefined {
  const region = app.regions.find(({ name }) => name === rollout.region)
  const code = region && previousCodeIn(app, region)
  const secrets = secretsRotatedSince(app, app.rollouts[rollout.from ?? 0], rollout)
  if (!code || secrets.length === 0 || !changesOnlyValues(app, rollout)) return undefined
  return refuse(
    "wrong-phase",
    `rollout ${rollout.number} is replacing ${secrets.join(", ")}, so choose what to undo. To return to the previous code and keep the new value, run: immunity rollback ${app.app} --to ${shortCommit(code.release)} --reason WHY. To keep the old value, run: immunity rollback ${app.app}#${rollout.number} --reason WHY`,
  )
}

/** Rolls back one rollout; from the stored artifact if it serves, and its predecessor has stopped or has old secrets. */
export function rollbackRollout(draft: Draft, rollout: Rollout, reason: string): Refusal | undefined {
  const { state } = draft
  const own = draft.region(rollout.region)
  if (isReplacingData(state) && rollout.phase.name === "succeeded")
    return refuse("wrong-phase", `${describeReplacement(state)}; try again when that has finished`)
  if (isDisplaced(state, rollout) && rollBackDisplaced(draft, rollout.region, reason)) return undefined
  const fallback = draft.rollout(fallbackPool(state, rollout) ?? 0)
  const hasOldSecrets =
    !changesOnlyValues(state, rollout) && secretsRotatedSince(state, fallback, rollout).length > 0
  const needsArtifact =
    own?.stable === rollout.number && own.active === undefined && (!fallback || hasOldSecrets)
  if (!needsArtifact || !productionRegions(state).includes(own)) {
    const refused = rollback(draft, rollout, reason)
    // A release command outlives a cancelled rollout, so it may be all that is left to stop.
    return interruptReleaseCommand(draft, rollout.number, reason) ? undefined : refused
  }
  const isAffected = (region: Region): boolean =>
    region === own ||
    (rollout.policy.rollback.scope === "production" && stableIn(state, region)?.release === rollout.release)
  return restorePrevious(draft, previousIn(state, own), productionRegions(state).filter(isAffected), {
    reason,
  })
}

function restorePrevious(
  draft: Draft,
  target: Rollout | undefined,
  regions: readonly Region[],
  request: Request,
): Refusal | undefined {
  const { state } = draft
  const refusal = target
    ? restore(draft, target, regions, request)
    : refuse("not-allowed", `there is no older release to roll back to. ${availableTargets(state)}`)
  const undo = refusal && commandToUndoValues(state)
  return undo
    ? refuse(refusal.code, `${refusal.message}. To undo only the latest change of values, run: ${undo}`)
    : refusal
}

/** Returns a region to the release that served the data of a snapshot. The secrets that are serving stay. */
export function restoreWithData(draft: Draft, target: Rollout, region: Region, reason: string): void {
  restore(draft, target, [region], { keepConfig: true, reason }, "with-data")
}

function restore(
  draft: Draft,
  target: Rollout,
  candidates: readonly Region[],
  { keepConfig = false, reason }: Request,
  withData?: "with-data",
): Refusal | undefined {
  const { state } = draft
  const stored = state.releases[target.release]
  if (!stored) return refuse("unknown", `${shortCommit(target.release)} is no longer retained`)
  // Regions converge on this release. Values that a region does not serve yet reach it through its gate.
  const kept = keepConfig ? "all" : keptByDefault(state, stored, candidates)
  const values = valuesAfterRollback(kept, stored.configuration, state.configuration)
  const because = `rollback to ${shortCommit(stored.id)}: ${reason}`
  const isUnchanged = sameValues(values, stored.configuration)
  if (!isUnchanged) adoptConfiguration(draft, values, because)
  const selected = isUnchanged ? stored : withCurrentConfiguration(draft, stored, reason)
  const destinations = candidates.flatMap(
    (region) => destinationIn(draft, region, target, selected, kept) ?? [],
  )
  const moves = destinations.filter(({ region, release }) => !isAt(state, region, release))
  if (moves.length === 0)
    return refuse(
      "wrong-phase",
      `${shortCommit((destinations[0]?.release ?? selected).id)} is already serving, or is being restored. ${availableTargets(state)}`,
    )
  // Production regions share their data, including those that stay as they are.
  const barrier =
    dataBarrier(state, selected.id, productionRegions(state), draft.at, "unjudged") ??
    moves.flatMap(
      ({ region, rollout, release }) => startBarrier(state, region, rollout, release.id, draft.at) ?? [],
    )[0]
  if (barrier && !withData) return barrier
  const restored = new Set(destinations.map(({ release }) => release.id))
  for (const region of candidates) {
    rollBackDisplaced(draft, region.name, because)
    const active = activeIn(state, region)
    const isMoving = moves.some((move) => move.region === region)
    if (active && isOpen(active) && (isMoving || active.release !== selected.id))
      supersede(draft, active, because)
  }
  for (const release of restored)
    if (state.quarantine[release]) draft.add({ type: "quarantine-lifted", release, reason }, reason)
  adoptConfiguration(draft, selected.configuration, because)
  select(draft, selected, reason)
  for (const { region, release, rollout: earlier } of moves) {
    const origin = originOf(earlier)
    const serving = stableIn(state, region)
    const change = serving?.release === release.id ? {} : { restore: { release: release.id, origin, reason } }
    draft.add({ type: "restore-requested", region: region.name, ...change }, because)
    for (const rollout of [serving, activeIn(state, region)]) {
      // Correcting a rollback that went too far does not mark a release as bad.
      const wentTooFar = rollout?.purpose === "restore" && rollout.origin < origin
      if (rollout?.hadTraffic && !restored.has(rollout.release) && !wentTooFar)
        quarantine(draft, rollout, because)
    }
  }
  return undefined
}

/** A return to other values of the serving code is meant to undo them, as after a mistyped password. */
function keptByDefault(app: Application, target: Release, regions: readonly Region[]): KeptValues {
  const replaced = regions.flatMap((region) => latestServing(app, region) ?? [])
  return replaced.every(({ release }) => buildOf(release) === buildOf(target.id)) ? "none" : "secrets"
}

/** Whether a region serves only this release, or will once its rollback is complete. */
function isAt(app: Application, region: Region, { id }: Release): boolean {
  const active = activeIn(app, region)
  if (region.restore) return region.restore.release === id
  if (active?.phase.name === "holding" || region.displaced) return false
  if (active && isOpen(active)) return active.purpose === "restore" && active.release === id
  return stableIn(app, region)?.release === id
}

function quarantine(draft: Draft, rollout: Rollout, because: string): void {
  if (!draft.state.quarantine[rollout.release])
    draft.add({ type: "quarantined", release: rollout.release, rollout: rollout.number, because }, because)
  if (!draft.state.locks.some(({ scope }) => scope.kind === "app"))
    lock(draft, rollout, "rollback", { because })
}

/** Begins a requested rollback once the region is free: on a kept pool if there is one, or else on new instances. */
export function beginRestore(draft: Draft, region: Region): void {
  const { restore: request, active, kept, name } = region
  if (!request || active !== undefined) return
  const [serving, release] = [stableIn(draft.state, region), draft.state.releases[request.release]]
  if (!serving || !release) return
  const because = request.reason
  const to = kept.find((pool) => draft.rollout(pool)?.release === release.id)
  if (to !== undefined) {
    draft.conclude(
      { type: "abort-started", rollout: serving.number, because, to, then: "rolled-back", automatic: false },
      because,
    )
    return
  }
  if (serverWithout(draft.state, region, release) !== undefined) {
    // A rollback that keeps waiting would also keep out the commit that fixes the release.
    const failure = draft.state.lostArtifacts?.failures[release.digest]
    if (failure)
      draft.conclude(
        { type: "restore-requested", region: name },
        `the image of ${shortCommit(release.id)} could not be recovered: ${failure.because}`,
      )
    return
  }
  const scale = scaleForRollback(serving, release.policy)
  const strategies = [serving.strategy, release.policy.regions.find((known) => known.name === name)?.strategy]
  draft.conclude(
    {
      type: "rollout-queued",
      rollout: draft.state.nextRollout,
      region: name,
      release: release.id,
      attempt: nextAttempt(draft.state, region, release),
      strategy: strategies.includes("recreate") ? "recreate" : "blue-green",
      schedule: [allTraffic],
      gate: undefined,
      restores: request.origin,
      ...(scale ? { scale } : {}),
    },
    because,
  )
}

/**
 * Completes a rollback in a stopped region without instances, as one to a kept pool does. Otherwise the newer release
 * would start with the region, on data whose migration may have been reverted.
 */
export function restoreWhileStopped(draft: Draft, region: Region): void {
  const { state } = draft
  const rollout = activeIn(state, region)
  if (rollout?.purpose !== "restore" || rollout.phase.name !== "queued") return
  if (!isStopped(state, region.name) || isReplacingData(state, region.name)) return
  const because = `${region.name} is stopped, so the restored release has not been started yet`
  draft.conclude({ type: "rollout-started", rollout: rollout.number }, because)
  draft.conclude({ type: "rollout-succeeded", rollout: rollout.number }, because)
}
