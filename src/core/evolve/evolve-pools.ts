import type { InstanceId } from "../model/ids.ts"
import type { Instant } from "../model/time.ts"
import type { Application } from "../state/application.ts"
import { crashesOf } from "../state/crashes.ts"
import type { Event } from "../state/events.ts"
import { poolOf, poolsIn } from "../state/places.ts"
import { typeOf, web } from "../state/process-types.ts"
import { withReplacement } from "../state/replacements.ts"
import { regionPolicy } from "../state/rollout.ts"
import { withoutDisplaced } from "./evolve-displacement.ts"
import { inInstance, inPool, inRegion } from "./update.ts"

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
    const record = crashesOf(rollout, type)
    const { replacements } = rollout
    return {
      ...rollout,
      ...(record && { crashes: { ...rollout.crashes, [type]: { ...record, failedStarts: 0 } } }),
      ...(replacements && type === web && { replacements: { ...replacements, failures: 0 } }),
    }
  })
}

export function condemned(
  app: Application,
  event: Extract<Event, { type: "instance-condemned" }>,
  at: Instant,
): Application {
  const marked = inInstance(replacing(app, event.hung && event.instance, at), event, (instance) => ({
    ...instance,
    condemned: event.because,
    ...(event.freshFirst ? { freshFirst: true } : {}),
  }))
  return event.controlFor === undefined
    ? marked
    : inPool(marked, event.controlFor, (rollout) => ({ ...rollout, restartedAt: at }))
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
