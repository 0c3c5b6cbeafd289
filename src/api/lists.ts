import { isProblem, ofKind } from "../core/conditions/condition.ts"
import { shortCommit } from "../core/model/ids.ts"
import { isGone } from "../core/operations/remove.ts"
import type { Application } from "../core/state/application.ts"
import { nameOf } from "../core/state/names.ts"
import { placesOf } from "../core/state/places.ts"
import { crashLoopOf } from "../core/status/crash-loops.ts"
import { mostUrgent, statusOf } from "../core/status/status.ts"
import { CachedProjection } from "../engine/journal/cached-projection.ts"
import type { ServerView, Tone } from "./contract/views.ts"
import type { ApiParts } from "./parts.ts"

/** The facts about one application that lists need. */
export type Listed = {
  /** Removed, and none of its instances runs: no list contains it. */
  readonly gone: boolean
  /** The tone of its state without any condition. */
  readonly tone: Tone
  /** A crash loop ends with time, and not only with an event. */
  readonly hasCrashLoop: boolean
  /** The application's instances by server. */
  readonly instances: ReadonlyMap<string, ServerView["instances"]>
}

/** The facts about all applications that lists need. */
export type Lists = Pick<CachedProjection<Listed>, "all">

export const listsOf = ({ engine, clock }: Pick<ApiParts, "engine" | "clock">): Lists =>
  new CachedProjection(engine, clock, (state) => ({
    gone: isGone(state),
    tone: statusOf({ app: state, conditions: [], at: clock.now() }).tone,
    hasCrashLoop: crashLoopOf(state, state.regions, clock.now()) !== undefined,
    instances: instancesIn(state),
  }))

/** The tone of an application's status. A problem that all applications share does not unpack their states. */
export function listedTone(
  { engine, clock }: Pick<ApiParts, "engine" | "clock">,
  app: string,
  listed: Listed,
): Tone {
  const conditions = engine.conditions(app)
  const shared = ofKind(
    conditions,
    "kill-switch",
    "disk-full",
    "lease-uncertain",
    "server-unreachable",
    "fence-failed",
    "router-degraded",
    "turn-failed",
  )
  const state = listed.hasCrashLoop || conditions.length > shared.length ? engine.state(app) : undefined
  if (state) return statusOf({ app: state, conditions, at: clock.now() }).tone
  return mostUrgent(listed.tone, shared.some(isProblem) ? ["wait"] : [])
}

function instancesIn(state: Application): Listed["instances"] {
  const all = placesOf(state).flatMap((region) => Object.values(region.instances))
  return new Map(
    [...Map.groupBy(all, ({ server }) => server)].map(([server, here]) => [
      server,
      [...Map.groupBy(here, ({ release }) => release)].map(([release, instances]) => ({
        app: nameOf(state),
        commit: shortCommit(release),
        subject: state.releases[release]?.subject,
        count: instances.length,
        ready: instances.filter(({ state, retired }) => state === "ready" && !retired).length,
      })),
    ]),
  )
}
