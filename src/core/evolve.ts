import { evolveBisection } from "./evolve/bisection.ts"
import { metered } from "./evolve/cost.ts"
import { buildFailed, buildStarted, built, commitSuperseded } from "./evolve/evolve-builds.ts"
import { crashed, withCrashesExcused } from "./evolve/evolve-crashes.ts"
import { evolveDeclarations } from "./evolve/evolve-declarations.ts"
import { displaced, reinstated, tookOver, withoutDisplaced } from "./evolve/evolve-displacement.ts"
import { evolveDrill } from "./evolve/evolve-drill.ts"
import { evolveExploration } from "./evolve/evolve-exploration.ts"
import { evolveExternal } from "./evolve/evolve-external.ts"
import { evolveGroups } from "./evolve/evolve-groups.ts"
import { evolveHooks } from "./evolve/evolve-hooks.ts"
import { evolveLostArtifacts, withoutFailedRecovery } from "./evolve/evolve-lost-artifacts.ts"
import { evolveMigrationStep } from "./evolve/evolve-migration-steps.ts"
import { evolveMigrationTrial, evolveSnapshotRestore } from "./evolve/evolve-migration-trial.ts"
import { openedBy, previewProtected, protectedBy, withPasswordsKept } from "./evolve/evolve-passwords.ts"
import { becameReady, condemned, poolsReleased, replacing, scaled } from "./evolve/evolve-pools.ts"
import { evolveQueueHalt } from "./evolve/evolve-queue-halt.ts"
import {
  commitOf,
  configured,
  knownPolicy,
  migrated,
  onBranch,
  releaseCommandEnded,
  releaseCommandStarted,
  released,
  selected,
  withCommit,
} from "./evolve/evolve-releases.ts"
import { added, cleared, removed } from "./evolve/evolve-removal.ts"
import { evolveRollout } from "./evolve/evolve-rollout.ts"
import { runEnded } from "./evolve/evolve-runs.ts"
import { evolveSchedules } from "./evolve/evolve-schedules.ts"
import { evolveServices, retireServices } from "./evolve/evolve-services.ts"
import { checksReported, commitChosen, renamed, sourceChanged, sourceRead } from "./evolve/evolve-source.ts"
import { carriedOn } from "./evolve/evolve-stale-journal.ts"
import { evolveSuspicion, withPreviousKept } from "./evolve/evolve-suspicion.ts"
import { forgetOld } from "./evolve/forget.ts"
import { failuresAfter } from "./evolve/rehearsed.ts"
import { inInstance, inPool, inRegion, inRelease } from "./evolve/update.ts"
import { alphaOfRollout, spend } from "./model/false-alarms.ts"
import type { RolloutNumber } from "./model/ids.ts"
import type { Instant } from "./model/time.ts"
import { unreachable } from "./model/unreachable.ts"
import { alertsAfter, isDown } from "./state/alerts.ts"
import type { Application, Region } from "./state/application.ts"
import type { Recorded } from "./state/events.ts"
import { runningIn } from "./state/places.ts"
import { type Rollout, regionPolicy, terminal } from "./state/rollout.ts"
import { startHazardOf } from "./state/unsafe-start.ts"

/** The state after an event. Total: it never refuses and decides nothing. */
export const evolve = (app: Application, recorded: Recorded): Application =>
  metered(app, happened(app, recorded), recorded.at)

function happened(app: Application, recorded: Recorded): Application {
  const { event, at, by } = recorded
  switch (event.type) {
    case "app-added":
      return added(app, event.source)
    case "app-renamed":
      return renamed(app, event.name)
    case "source-changed":
      return sourceChanged(app, event.source)
    case "preview-password-changed":
      return previewProtected(app, event.password)
    case "source-read":
      return sourceRead(app)
    case "checks-reported":
      return checksReported(app, event, at)
    case "app-protected":
    case "analysis-started":
    case "analysis-progressed":
    case "analysis-ended":
    case "analysis-rollback":
      return evolveExternal(app, event, recorded)
    case "lost-artifacts-reported":
    case "artifact-recovery-started":
    case "artifact-recovered":
    case "artifact-recovery-failed":
      return evolveLostArtifacts(app, event)
    case "data-folders-reported":
    case "declarations-compared":
    case "data-left-behind":
    case "region-move-advanced":
    case "region-renamed":
    case "region-move-ended":
      return evolveDeclarations(app, event, at)
    case "declarations-halted":
    case "declarations-accepted":
    case "exploration-halted":
    case "migration-halted":
    case "migration-accepted":
      return evolveQueueHalt(app, event, at)
    case "exploration-started":
    case "exploration-ended":
    case "exploration-passed":
      return evolveExploration(app, event, at)
    case "migration-trial-started":
    case "migration-trial-ended":
    case "snapshot-started":
    case "snapshot-ended":
      return evolveMigrationTrial(app, event, at)
    case "pause-planned":
    case "pause-started":
    case "bridge-started":
    case "bridge-ended":
      return evolveMigrationStep(app, event)
    case "snapshot-restore-requested":
    case "snapshot-restore-checked":
    case "writers-stopped":
    case "snapshot-restore-ended":
    case "writers-restarted":
      return evolveSnapshotRestore(app, event)
    case "service-declared":
    case "service-applied":
    case "service-retired":
    case "service-reported":
    case "service-data-changed":
    case "data-switch-advanced":
      return evolveServices(app, event, at)
    case "backup-tested":
      return { ...app, testRestores: { ...app.testRestores, [event.test.server]: event.test } }
    case "app-removed":
      return removed(retireServices(app), { at, by, reason: event.reason })
    case "app-cleared":
      return cleared(app, at)
    case "region-removed":
      return withoutEmpty(
        inRegion(
          retireServices(app, event.region),
          event.region,
          ({
            restore: _,
            addressedBy: _addressedBy,
            password: _password,
            displaced: _displaced,
            ...region
          }) => ({
            ...region,
            stable: undefined,
            kept: [],
            active: undefined,
            removed: true,
          }),
        ),
      )
    case "addresses-served":
      return inRegion(app, event.region, (region) => ({ ...region, addressedBy: event.pool }))
    case "addresses-withdrawn":
      return app
    case "app-shared": {
      const others = (app.sharedWith ?? []).filter((name) => name !== event.other)
      return { ...app, sharedWith: event.isShared ? [...others, event.other] : others }
    }
    case "app-paused":
      return { ...app, paused: { by, reason: event.reason, at } }
    case "app-resumed":
      return { ...carriedOn(app), paused: undefined }
    case "servers-ahead":
      return { ...app, ahead: { at, seen: event.seen, latest: event.latest } }
    case "override-granted":
      return { ...app, override: { by, at, reason: event.reason, region: event.region, until: event.until } }
    case "commit-found":
      return withCommit(app, {
        ...commitOf(recorded, event),
        files: event.files,
        irreversible: event.irreversible,
        ...(event.irreversibleFile && { irreversibleFile: event.irreversibleFile }),
        ...(event.dependencies ? { dependencies: true } : {}),
        ...(event.migrations ? { migrations: event.migrations } : {}),
        state: {
          ...(event.skipped ? { name: "skipped", cause: event.skipped } : { name: "waiting" }),
          policy: knownPolicy(app, event.policy),
        },
      })
    case "commit-refused":
      return withCommit(app, {
        ...commitOf(recorded, event),
        files: 0,
        irreversible: false,
        ...(event.changed ? { changed: event.changed } : {}),
        state: {
          name: "refused",
          problems: event.problems,
          ...(event.meantFor && { meantFor: event.meantFor }),
          ...(event.lacksFile && { lacksFile: true }),
        },
      })
    case "commit-superseded":
      return commitSuperseded(app, event)
    case "commit-chosen":
      return commitChosen(app, event, at)
    case "commits-withdrawn":
      return onBranch(app, event.commits, false)
    case "commits-returned":
      return onBranch(app, event.commits, true)
    case "build-started":
      return buildStarted(app, event, at)
    case "build-failed":
      return buildFailed(app, event)
    case "build-succeeded":
      return built(app, event, at)
    case "configuration-changed":
      return configured(withPasswordsKept(app, event), event, by)
    case "configuration-applied":
      return released(app, event.release, by, event.keepsOrder)
    case "rollout-queued":
      return queued(app, event, at)
    case "locked":
      return {
        ...app,
        locks: [...app.locks, { ...event.lock, at, by }],
        nextLock: Math.max(app.nextLock, event.lock.id + 1),
      }
    case "unlocked":
      return { ...app, locks: app.locks.filter((lock) => lock.id !== event.lock) }
    case "alert-raised":
    case "alert-ended":
      return {
        ...app,
        alerts: alertsAfter(app.alerts ?? [], event),
        ...(event.type === "alert-ended" && isDown(event.alert) && { outageEndedAt: at }),
      }
    case "incident-reported":
      return app
    case "automation-changed": {
      const others = (app.earned ?? []).filter((action) => action !== event.action)
      return { ...app, earned: event.automatic ? [...others, event.action] : others }
    }
    case "quarantined":
      return {
        ...app,
        quarantine: {
          ...app.quarantine,
          [event.release]: { at, because: event.because, rollout: event.rollout },
        },
      }
    case "quarantine-lifted": {
      const { [event.release]: _, ...quarantine } = app.quarantine
      return { ...app, quarantine }
    }
    case "responses-accepted":
      return inRelease(app, event.release, (release) => ({
        ...release,
        accepted: [...(release.accepted ?? []), ...event.paths],
      }))
    case "responses-withdrawn":
      return inRelease(app, event.release, (release) => ({
        ...release,
        accepted: (release.accepted ?? []).filter((path) => !event.paths.includes(path)),
      }))
    case "release-selected":
      return selected(app, event)
    case "restore-requested":
      return inRegion(
        withoutFailedRecovery(
          event.automaticFor === undefined ? app : rollbackCounted(app, at),
          event.restore?.release,
        ),
        event.region,
        (region) => ({
          ...region,
          restore: event.restore,
        }),
      )
    case "schedule-assigned":
    case "schedule-removed":
    case "schedule-ran":
      return evolveSchedules(app, event, at)
    case "run-started": {
      const { type: _, ...run } = event
      return { ...app, runs: [...(app.runs ?? []), { ...run, by, at }] }
    }
    case "run-ended":
      return runEnded(app, event)
    case "process-unchecked":
      return inPool(app, event.rollout, (pool) => ({
        ...pool,
        unchecked: { ...pool.unchecked, [event.process]: event.because },
      }))
    case "scaled":
      return scaled(app, event)
    case "maintenance-started":
      return inRegion(app, event.region, (region) => ({
        ...region,
        maintenance: {
          by,
          at,
          reason: recorded.because,
          message: event.message,
          ...(event.page && { page: event.page }),
          ...(event.keyHash && { keyHash: event.keyHash }),
          ...(event.stop && { stop: true }),
        },
      }))
    case "maintenance-ended":
      return inRegion(
        app,
        event.region,
        ({ maintenance: _, uncertainRestore: __, unfitData: ___, ...region }) => region,
      )
    case "release-command-started":
      return releaseCommandStarted(inRollout(app, event.rollout, recorded), event, at)
    case "release-command-skipped":
      return migrated(app, event.rollout)
    case "release-command-ended":
      return releaseCommandEnded(inRollout(app, event.rollout, recorded), event)
    case "older-pools-closed":
      return {
        ...app,
        closures: [...(app.closures ?? []), ...event.commits.map((commit) => ({ commit, at }))].slice(-100),
      }
    case "pools-released":
      return poolsReleased(app, event)
    case "release-command-interrupted":
    case "rollout-expedited":
    case "contract-held":
    case "capacity-lacking":
    case "gate-approved":
    case "gate-rejected":
    case "gate-expired":
    case "provisioning-started":
    case "verifying-started":
    case "test-passed":
    case "test-repeated":
    case "test-failed":
    case "mirroring-started":
    case "mirroring-skipped":
    case "evaluated":
    case "window-extended":
    case "held":
    case "hold-ended":
    case "bake-started":
    case "weight-returned":
      return inRollout(app, event.rollout, recorded)
    case "experiment-started":
    case "harm-reported":
    case "diversion-widened":
    case "repeat-started":
    case "repeat-ended":
    case "errors-announced":
    case "suspicion-ended":
      return withPreviousKept(
        inPool(app, event.rollout, (rollout) => evolveSuspicion(rollout, event, recorded)),
        event.rollout,
      )
    case "rollout-superseded":
      return inRollout(displaced(app, event.rollout, event.keepsWeight), event.rollout, recorded)
    case "rollout-reinstated":
      return reinstated(app, event.rollout)
    case "step-started":
      return protectedBy(inRollout(app, event.rollout, recorded), event.rollout)
    case "step-reached":
      return tookOver(inRollout(app, event.rollout, recorded), event.rollout)
    case "rollout-started":
      return started(inRollout(app, event.rollout, recorded), event.rollout, at)
    case "abort-started":
      return protectedBy(abortStarted(inRollout(app, event.rollout, recorded), event, at), event.to)
    case "rollout-succeeded":
      return openedBy(succeeded(inRollout(app, event.rollout, recorded), event.rollout), event.rollout)
    case "rolled-back":
    case "rollout-failed":
    case "rollout-not-proven":
    case "rollout-cancelled":
    case "rollback-failed":
      return inRollout(app, event.rollout, recorded)
    case "platform-observed":
    case "group-requested":
    case "group-resized":
    case "group-retired":
    case "group-removed":
      return withoutEmpty(evolveGroups(app, event, recorded.because, at))
    case "instance-requested":
      return inRegion(replacing(app, event.replaces, at), event.region, (region) => ({
        ...region,
        nextSerial: region.nextSerial + 1,
        instances: {
          ...region.instances,
          [event.instance]: {
            id: event.instance,
            pool: event.pool,
            release: app.rollouts[event.pool]?.release ?? "",
            server: event.server,
            ...(event.process === undefined ? {} : { process: event.process }),
            ...(event.group === undefined ? {} : { group: event.group }),
            ...(event.replaces && { replaces: event.replaces }),
            step: event.step,
            requestedAt: at,
            state: "starting",
            address: undefined,
            condemned: undefined,
            retired: undefined,
            released: false,
          },
        },
      }))
    case "instance-ready":
      return becameReady(app, event, at)
    case "instance-unready":
      return inInstance(app, event, (instance) => ({ ...instance, state: "unready", unreadyAt: at }))
    case "instance-crashed":
      return evolveDrill(crashed(app, event, at), recorded)
    case "crashes-excused":
      return inPool(app, event.rollout, (pool) => withCrashesExcused(pool, event.blame, at))
    case "instance-modified":
      return inInstance(app, event, (instance) =>
        event.stays
          ? { ...instance, reported: true }
          : { ...instance, condemned: `modified: ${event.differences[0]?.path ?? "its files"}` },
      )
    case "instance-condemned":
      return condemned(app, event, at)
    case "instance-retired":
      return inInstance(app, event, (instance) => ({ ...instance, retired: { at, because: event.because } }))
    case "instance-released":
      return inInstance(app, event, (instance) => ({ ...instance, released: true }))
    case "instance-stopped":
      return withoutEmpty(
        inRegion(app, event.region, (region) => {
          const { [event.instance]: _, ...instances } = region.instances
          return { ...region, instances }
        }),
      )
    case "server-left": {
      const { [event.server]: _, ...others } = app.left ?? {}
      const { server, lost, drained } = event
      const left =
        lost === undefined && drained === undefined ? others : { ...others, [server]: { lost, drained } }
      return { ...app, left }
    }
    case "certificate-failing": {
      const { host, server, pressing } = event
      return { ...app, uncertified: { ...app.uncertified, [host]: { server, pressing } } }
    }
    case "certificate-mended": {
      const { [event.host]: _, ...uncertified } = app.uncertified ?? {}
      return { ...app, uncertified }
    }
    case "bisection-started":
    case "bisection-narrowed":
    case "bisection-ended":
      return evolveBisection(app, event, recorded.because)
    case "hook-called":
    case "hook-responded":
      return evolveHooks(app, event, at)
    case "drill-started":
    case "drill-ready":
    case "drill-test-ended":
    case "drill-ended":
    case "drill-cleared":
      return evolveDrill(app, recorded)
    case "failure-planned":
    case "failure-passed":
    case "strength-missing":
      return inRegion(app, event.region, (region) => ({
        ...region,
        failures: failuresAfter(region.failures ?? [], event, at),
      }))
    case "weights-observed":
      return inRegion(app, event.region, (region) => ({ ...region, weights: event.weights }))
    default:
      return unreachable(event)
  }
}

function queued(
  app: Application,
  event: Extract<Recorded["event"], { type: "rollout-queued" }>,
  at: number,
): Application {
  const release = app.releases[event.release]
  if (!release) return app
  const region = app.regions.find((known) => known.name === event.region)
  const before = app.rollouts[region?.displaced?.pool ?? 0]
  const rollout: Rollout = {
    number: event.rollout,
    region: event.region,
    release: event.release,
    attempt: event.attempt,
    strategy: event.strategy,
    schedule: event.schedule,
    from: region?.stable,
    policy: release.policy,
    queuedAt: at,
    ...(before && { continues: before.continues ?? before.number }),
    startedAt: undefined,
    endedAt: undefined,
    phase: {
      name: "queued",
      since: at,
      gate: event.gate,
      ...(event.explores && { explores: true }),
    },
    hadTraffic: false,
    ...(event.restores === undefined
      ? { purpose: event.bisects ? "bisect" : "deploy", major: event.major, migrations: event.migrations }
      : { purpose: "restore", origin: event.restores }),
    ...(event.scale ? { scale: event.scale } : {}),
    approval: undefined,
    evaluations: 0,
    lastEvaluation: undefined,
  }
  const next = {
    ...app,
    nextRollout: event.rollout + 1,
    rollouts: { ...app.rollouts, [event.rollout]: rollout },
  }
  return forgetOld(
    inRegion(next, event.region, ({ restore: _, ...known }) => ({ ...known, active: event.rollout })),
  )
}

function inRollout(app: Application, number: RolloutNumber, recorded: Recorded): Application {
  const rollout = app.rollouts[number]
  if (!rollout) return app
  const next = evolveRollout(rollout, recorded)
  const changed = { ...app, rollouts: { ...app.rollouts, [number]: next } }
  if (!terminal(next.phase) || terminal(rollout.phase)) return changed
  return inRegion(changed, rollout.region, (region) =>
    region.active === number ? { ...region, active: undefined } : region,
  )
}

/** An irreversible or singleton release begins, so the kept pools are no way back any more. */
function started(app: Application, number: RolloutNumber, at: Instant): Application {
  const rollout = app.rollouts[number]
  if (!rollout) return app
  const counted = comparisonCounted(app, rollout, at)
  if (!app.releases[rollout.release]?.irreversible && rollout.strategy !== "recreate") return counted
  return inRegion(counted, rollout.region, (region) => ({ ...region, kept: [] }))
}

function comparisonCounted(app: Application, rollout: Rollout, at: Instant): Application {
  const expected = alphaOfRollout(
    regionPolicy(rollout),
    rollout.policy.rehearsal !== undefined,
    rollout.alpha,
  )
  if (expected === 0 || rollout.from === undefined || rollout.purpose === "restore") return app
  return { ...app, falseAlarms: spend(app.falseAlarms, expected, at) }
}

/**
 * The old pool serves again from this moment; a succeeded release that is rolled back is no longer stable.
 */
function abortStarted(
  app: Application,
  event: Extract<Recorded["event"], { type: "abort-started" }>,
  at: number,
): Application {
  const rollout = app.rollouts[event.rollout]
  if (!rollout) return app
  const counted = event.automatic ? rollbackCounted(app, at) : app
  return inRegion(counted, rollout.region, (region) => {
    if (region.stable !== event.rollout) return region
    const { restore: _, ...rest } = region
    // Pools that a rollback skips are newer than its target.
    const kept = region.kept.slice(event.to === undefined ? 0 : region.kept.indexOf(event.to) + 1)
    return { ...rest, stable: event.to, kept, active: event.rollout }
  })
}

const rollbackCounted = (app: Application, at: Instant): Application => ({
  ...app,
  automaticRollbacks: [...app.automaticRollbacks, at].slice(-50),
})

function succeeded(app: Application, number: RolloutNumber): Application {
  const rollout = app.rollouts[number]
  if (!rollout) return app
  const keepsNone =
    rollout.purpose === "restore" || rollout.strategy === "recreate" || rollout.pause?.purpose === "cutover"
  // A release that cannot be started again is the only way back.
  const keep = Math.max(rollout.policy.run.keep, startHazardOf(app, app.rollouts[rollout.from ?? 0]) ? 1 : 0)
  return inRegion(app, rollout.region, (region) => ({
    ...withoutDisplaced(region),
    stable: number,
    active: undefined,
    policy: regionPolicy(rollout),
    kept: [region.stable, ...region.kept]
      .filter((pool): pool is RolloutNumber => pool !== undefined && pool !== number)
      .slice(0, keepsNone ? 0 : keep),
  }))
}

/** A removed region disappears when its last instance stops. */
const withoutEmpty = (app: Application): Application =>
  app.regions.some(isOver) ? { ...app, regions: app.regions.filter((region) => !isOver(region)) } : app

const isOver = (region: Region): boolean => region.removed === true && runningIn(region).length === 0
