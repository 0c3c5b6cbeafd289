import { locksRegion } from "../conditions/blockers.ts"
import { isProblem, ofKind } from "../conditions/condition.ts"
import { rollbackLabel } from "../external/describe.ts"
import { canRollBack, lockedAnalysis } from "../external/rollback.ts"
import { commitOf } from "../model/configuration.ts"
import { shortCommit } from "../model/ids.ts"
import { addAgain } from "../operations/remove.ts"
import { recoveryAdvice, whyBehind } from "../operations/stale-journal.ts"
import { acceptAdvice } from "../releases/intended-changes.ts"
import type { Application, Lock, Region } from "../state/application.ts"
import { isReplacingData, mustNotWrite } from "../state/data-jobs.ts"
import { activeIn, placesOf, productionRegions, servedIn, stableIn } from "../state/places.ts"
import { isRestricted, isStopped, type Rollout } from "../state/rollout.ts"
import { blockOf } from "../state/soundness.ts"
import { changedImages } from "./changed-images.ts"
import { clause, type Description, joinSentences, type Situation, withReminder } from "./description.ts"
import { acceptable, activeRollouts } from "./operator-actions.ts"
import { rollbackAdvice } from "./rollback-advice.ts"
import { describeRollout } from "./rollout-state.ts"
import { commandLine, formatMinute, inProduction } from "./text.ts"

const liftKillSwitch = "immunity kill-switch lift --reason WHY"

export const staleJournal = ({ app }: Situation): Description | undefined =>
  app.ahead && {
    sentence: `Changes are suspended: ${whyBehind(app.ahead)}.`,
    action: `${recoveryAdvice(app)}. This status shows the journal's state.`,
  }

/** Traffic is described from the routers' reported state, not the desired state. */
export function beingRemoved({ app, conditions }: Situation): Description | undefined {
  if (!app.removed || app.removed.clearedAt !== undefined) return undefined
  const instances = placesOf(app).flatMap((place) => Object.values(place.instances))
  const routed = instances.filter(({ released }) => !released).length
  const traffic =
    routed === 0
      ? "It no longer receives traffic."
      : `A router may still be sending traffic to ${routed === 1 ? "one" : routed} of them.`
  const sentence = `Being removed by ${app.removed.by} (${app.removed.reason}): ${instances.length} instance${instances.length === 1 ? " is" : "s are"} still stopping.`
  const [killSwitch] = ofKind(conditions, "kill-switch")
  if (killSwitch)
    return {
      sentence,
      action: `${traffic} The removal is waiting because ${killSwitch.message}. To continue, run: ${liftKillSwitch}`,
    }
  const servers = ofKind(conditions, "server-unreachable", "router-degraded").map(({ server }) => server)
  if (routed === 0 || servers.length === 0) return { sentence, hint: traffic }
  return {
    sentence,
    action: `${traffic} The removal is waiting for ${servers.join(", ")}; fix the problems listed for those servers.`,
  }
}

export const removed = ({ app: { app, removed } }: Situation): Description | undefined =>
  removed && {
    sentence: `Removed by ${removed.by} on ${formatMinute(removed.at)}: ${removed.reason}. No instances are running.`,
    action: `Its history can still be read. ${addAgain(app)}`,
  }

export function maintenance({ app: state }: Situation): Description | undefined {
  const { app, regions } = state
  // A restore has states of its own, in which the usual command does not end it.
  const closed = regions.filter(
    ({ name, maintenance, uncertainRestore, unfitData }) =>
      maintenance && !uncertainRestore && !unfitData && !isReplacingData(state, name),
  )
  const { by, reason } = closed[0]?.maintenance ?? {}
  if (by === undefined) return undefined
  return withReminder({
    sentence: `Maintenance: ${closed.map(({ name }) => name).join(", ")} responds with a 503 page${closed.some((one) => one.maintenance?.stop) ? ", and its instances and rollouts are stopped" : ""} (${by}: ${reason}).`,
    action: `To end it, run: immunity maintenance off ${app}`,
  })
}

export function locked(situation: Situation): Description | undefined {
  const { app, at } = situation
  const [lock] = app.locks
  if (!lock) return undefined
  const rollout = lock.rollout === undefined ? undefined : app.rollouts[lock.rollout]
  const sentence = joinSentences([`Locked: ${lock.because}`, rollout && changedImages(app, rollout)])
  if (app.external) return withReminder({ sentence, action: externalUnlockAdvice(app, lock) })
  const exposure = rollout && (remainingTraffic(app, rollout) ?? trafficElsewhere(situation, rollout))
  const takeOffline =
    rollout && servesAlone(app, rollout)
      ? acceptable(app, [{ type: "rollback", rollout: rollout.number, reason: "WHY" }], at)
      : []
  const accept = rollout && acceptAdvice(app, rollout)
  const isAffected = app.regions.some(
    (region) => region.maintenance || servesStoppedRelease(app, region) || mustNotWrite(app, region.name),
  )
  const first = accept ? `${accept}. Otherwise` : "Review the change, then"
  const steps = joinSentences([
    `${first} unlock with a reason: ${unlockCommand(app, lock)}`,
    ...takeOffline.map(
      (command) => `To take the region offline instead, run: ${commandLine(app.app, command)}`,
    ),
    fixOutlook(situation, lock, rollout),
  ])
  return {
    sentence,
    action: joinSentences([exposure ?? (isAffected ? undefined : `Currently, ${inProduction(app)}`), steps]),
    // Beside a more urgent state, traffic may not be safe.
    reminder: joinSentences([sentence, exposure, steps]),
    rollout: lock.rollout,
  }
}

/** Whether a release has users although it is halted or displaced, which another rollout's lock must not hide. */
function servesStoppedRelease(app: Application, region: Region): boolean {
  const active = activeIn(app, region)
  return (
    region.displaced !== undefined ||
    (active !== undefined && isStopped(active) && Boolean(region.weights[active.number]))
  )
}

/** How far a fix has come, or will come before the lock is released. */
function fixOutlook({ app, conditions }: Situation, lock: Lock, failed: Rollout | undefined): string {
  const open = app.regions.filter(({ name }) => !locksRegion(app, lock, name))
  const orderOf = ({ release }: Rollout): number => app.releases[release]?.order ?? 0
  const newer = Object.values(app.rollouts).findLast(
    (one) => failed && orderOf(one) > orderOf(failed) && open.some(({ name }) => name === one.region),
  )
  if (
    newer &&
    commitOf(newer.release) !== commitOf(failed?.release ?? "") &&
    !blockOf(app, { id: newer.release }) &&
    !productionRegions(app).some((region) => servedIn(app, region)?.id === newer.release)
  )
    return newer.phase.name === "succeeded"
      ? `${shortCommit(newer.release)} has passed ${newer.region}, and continues once the lock is released.`
      : `Meanwhile, ${describeRollout(app, newer, conditions)}`
  const [first] = open
  return first && first === app.regions[0]
    ? `A fix that you push is tested in ${first.name} now, and continues once the lock is released.`
    : "A fix that you push is deployed once the lock is released."
}

/** Says so if the release that caused a lock still serves users. */
function remainingTraffic(app: Application, rollout: Rollout): string | undefined {
  const { phase, release, number } = rollout
  const serving = `${shortCommit(release)} is still receiving traffic in ${rollout.region}`
  if (servesAlone(app, rollout)) return `${serving}, because there is no previous release`
  if (isRestricted(rollout))
    return `${serving}, from the users in sticky.first. All others get the previous release`
  if (phase.name === "aborting" && rollout.hadTraffic)
    return `Traffic is returning to the previous release in ${rollout.region}`
  const keepsTraffic = app.regions.some(({ stable }) => stable === number)
    ? app.quarantine[release] !== undefined
    : phase.name === "holding" && phase.hold.weight === "frozen" && rollout.hadTraffic
  return keepsTraffic ? serving : undefined
}

/** Says so if a failed release was not rolled back in another production region. */
function trafficElsewhere({ app, at }: Situation, { release }: Rollout): string | undefined {
  const serving = app.regions
    .flatMap((region) => (region.policy.production ? (stableIn(app, region) ?? []) : []))
    .find((rollout) => rollout.release === release)
  if (!serving || !app.quarantine[release]) return undefined
  return joinSentences([
    `${shortCommit(release)} is still receiving traffic in ${serving.region}`,
    rollbackAdvice(app, serving, at, "To roll it back there"),
  ])
}

const servesAlone = ({ regions }: Application, { number }: Rollout): boolean =>
  regions.some(({ stable, active, weights }) => stable === undefined && active === number && weights[number])

function externalUnlockAdvice(app: Application, lock: Lock): string {
  const failed = lockedAnalysis(app)
  const rollback =
    failed && canRollBack(failed)
      ? `The release may still be receiving traffic. To roll it back, run: immunity analysis rollback ${app.app} --reason WHY`
      : failed?.rollback && `${rollbackLabel(failed.rollback)} ${failed.release}: ${failed.rollback.because}`
  return joinSentences([rollback, `To allow deployments, run: ${unlockCommand(app, lock)}`])
}

const unlockCommand = ({ app }: Application, { id }: Lock): string =>
  commandLine(app, { type: "unlock", lock: id, reason: "WHY", preventive: undefined })

/** The engine changes nothing, not even to roll back or to replace an instance. */
export const suspended = ({ conditions }: Situation): readonly Description[] =>
  ofKind(conditions, "kill-switch", "journal-unreadable").map(({ kind, message }) =>
    withReminder(
      kind === "kill-switch"
        ? {
            sentence: "The kill switch is set, so nothing is deployed, rolled back or restarted.",
            action: `To continue, run: ${liftKillSwitch}`,
          }
        : {
            sentence: "The journal cannot be read, so this status may be out of date.",
            action: `The cause: ${clause(message)}.`,
          },
    ),
  )

export function paused({ app, conditions }: Situation): Description | undefined {
  if (!app.paused) return undefined
  const [rollout] = activeRollouts(app)
  const pause = `Paused by ${app.paused.by}: ${clause(app.paused.reason)}`
  const action = `To resume deployments, run: immunity resume ${app.app} --reason WHY`
  return {
    sentence: app.external
      ? pause
      : joinSentences([
          `${pause}; ${inProduction(app)}.`,
          rollout && describeRollout(app, rollout, conditions),
        ]),
    action,
    reminder: joinSentences([pause, action]),
    rollout: rollout?.number,
  }
}

export const diskFull = ({ app, conditions }: Situation): readonly Description[] =>
  ofKind(conditions, "disk-full").map(({ message }) => ({
    sentence: `New builds and rollouts cannot start; ${inProduction(app)}.`,
    action: `The cause: ${clause(message)}.`,
    reminder: ofKind(conditions, "disk-exhausted").some(isProblem) ? undefined : `Also, ${clause(message)}.`,
  }))
