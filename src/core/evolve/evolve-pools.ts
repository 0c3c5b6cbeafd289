import type { InstanceId } from "../model/ids.ts"
import type { Instant } from "../model/time.ts"
import type { Application } from "../state/application.ts"
import type { Event } from "../state/events.ts"
import { originalOf, poolOf, poolsIn } from "../state/places.ts"
import { ofType, typeOf, web } from "../state/process-types.ts"
import { withFailedReplacement, withReplacement } from "../state/replacements.ts"
import { stableAfter } from "../state/restarts.ts"
import { regionPolicy } from "../state/rollout.ts"
import { withCrashRecorded } from "./evolve-crashes.ts"
import { withoutDisplaced } from "./evolve-displacement.ts"
import { inInstance, inPool, inRegion } from "./update.ts"

export function crashed(
  app: Application,
  event: Extract<Event, { type: "instance-crashed" }>,
  at: Instant,
): Application {
  const { because, code } = event.exit
  const ended = inInstance(app, event, (instance) =>
    event.restarts === undefined
      ? {
          ...instance,
          state: "ended",
          retired: instance.retired ?? { at, because: `${event.lost ? "lost" : "crashed"}: ${because}` },
        }
      : { ...instance, restarts: event.restarts, restartedAt: at },
  )
  const region = app.regions.find(({ name }) => name === event.region)
  const instance = region?.instances[event.instance]
  if (!region || !instance || event.lost) return ended
  // A replacement that cannot start points to a dependency, and does not count against the release.
  if (originalOf(region, instance)) return inPool(ended, instance.pool, withFailedReplacement)
  const type = typeOf(instance)
  // Many workers exit on purpose after a number of jobs, and expect to be restarted.
  if (type !== web && code === 0 && instance.state === "ready") return ended
  return inPool(withCrashRecorded(ended, region, instance, event.exit, at), instance.pool, (rollout) => {
    const before = ofType(rollout.restarts, type)
    // Dependencies are often down during maintenance.
    const counts = !(region.maintenance && rollout.hadTraffic)
    const total = (before?.total ?? 0) + Number(counts)
    const hadRun = instance.state !== "starting" && at - instance.requestedAt >= stableAfter
    const consecutive = hadRun ? 1 : (before?.consecutive ?? 0) + 1
    const failedStarts = (before?.failedStarts ?? 0) + Number(instance.state === "starting")
    return {
      ...rollout,
      ...(type === web && counts ? { crashes: rollout.crashes + 1, crashed: because } : {}),
      restarts: {
        ...rollout.restarts,
        [type]: { total, consecutive, failedStarts, at, instance: instance.id, because },
      },
    }
  })
}

export function becameReady(
  app: Application,
  event: Extract<Event, { type: "instance-ready" }>,
  at: Instant,
): Application {
  const ready = inInstance(app, event, (instance) => ({
    ...instance,
    state: "ready",
    address: event.address,
    readyAt: instance.readyAt ?? at,
    ...(instance.restartedAt !== undefined && { restartedAt: at }),
  }))
  const instance = app.regions.find(({ name }) => name === event.region)?.instances[event.instance]
  if (instance?.state !== "starting") return ready
  const type = typeOf(instance)
  // The pool can start again.
  return inPool(ready, instance.pool, (rollout) => {
    const [restarts, { replacements }] = [ofType(rollout.restarts, type), rollout]
    return {
      ...rollout,
      ...(restarts && { restarts: { ...rollout.restarts, [type]: { ...restarts, failedStarts: 0 } } }),
      ...(replacements && type === web && { replacements: { ...replacements, failures: 0 } }),
    }
  })
}

/** Counts an attempt to replace this instance, if one is named. */
export function replacing(app: Application, hung: InstanceId | undefined, at: Instant): Application {
  const pool = hung === undefined ? undefined : poolOf(app, hung)
  return pool === undefined ? app : inPool(app, pool, (rollout) => withReplacement(rollout, at))
}

export function poolsReleased(
  app: Application,
  { region: name, only }: Extract<Event, { type: "pools-released" }>,
): Application {
  if (only !== undefined && app.regions.some(({ displaced }) => displaced?.pool === only))
    return inRegion(app, name, withoutDisplaced)
  const released = inRegion(app, name, (region) => ({
    ...region,
    kept: only === undefined ? [] : region.kept.filter((pool) => pool !== only),
  }))
  const active = app.regions.find((region) => region.name === name)?.active
  return only === undefined || active === undefined
    ? released
    : inPool(released, active, (rollout) => ({ ...rollout, awaitsPool: only }))
}

/** Every pool of the region gets the size, so that neither a promotion nor a rollback undoes it. */
export function scaled(
  app: Application,
  { region: name, process, size, declared, min }: Extract<Event, { type: "scaled" }>,
): Application {
  const region = app.regions.find((known) => known.name === name)
  return [...new Set(region ? poolsIn(region) : [])].reduce(
    (state, pool) =>
      inPool(state, pool, (rollout) => ({
        ...rollout,
        ...(pool === region?.active ? { stepSize: rollout.stepSize ?? regionPolicy(rollout).size } : {}),
        scale: { ...rollout.scale, [process]: { size, declared, ...(min === undefined ? {} : { min }) } },
      })),
    app,
  )
}
