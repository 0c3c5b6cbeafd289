import type { Subject } from "../conditions/condition.ts"
import { builtRelease } from "../model/configuration.ts"
import type { InstanceId, JobId, ReleaseId, RolloutNumber } from "../model/ids.ts"
import type { Application } from "../state/application.ts"
import { placesOf } from "../state/places.ts"
import { buildsOf } from "./promotion.ts"

/** The release that a condition is about; undefined if it concerns none. */
export function releaseConcerned(app: Application, subject: Subject): ReleaseId | undefined {
  if ("instance" in subject) return releaseBehind(app, subject.instance)
  if ("rollout" in subject && subject.rollout !== undefined) return releaseBehind(app, subject.rollout)
  if ("job" in subject) return releaseBehind(app, subject.job)
  return "target" in subject ? releaseBehind(app, subject.target) : undefined
}

/** The release that a rollout, an instance or a job is about, also after these have ended. */
export function releaseBehind(
  app: Application,
  id: RolloutNumber | InstanceId | JobId,
): ReleaseId | undefined {
  if (typeof id === "number") return app.rollouts[id]?.release
  for (const { instances } of placesOf(app)) {
    const known = instances[id]
    if (known) return known.release
  }
  const built = app.commits.find((commit) => id.startsWith(buildsOf(app.app, commit.id)))
  if (built) return builtRelease(built.id)
  for (const name of ["test", "release", ...app.regions.map((region) => region.name)]) {
    const start = `${app.app}-${name}-r`
    const rollout = id.startsWith(start) ? Number.parseInt(id.slice(start.length), 10) : Number.NaN
    if (app.rollouts[rollout]) return app.rollouts[rollout].release
  }
  return undefined
}
