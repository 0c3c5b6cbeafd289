import { shortCommit } from "../../core/model/ids.ts"
import { whyBehind } from "../../core/operations/stale-journal.ts"
import type { Application } from "../../core/state/application.ts"

/** Why an operator or the system paused the application; undefined if it is not paused. */
export function pausedBecause({ ahead, paused }: Application): string | undefined {
  if (ahead) return `suspended because ${whyBehind(ahead)}`
  return paused && `paused by ${paused.by}: ${paused.reason}`
}

/** The consequences of resuming, shown for confirmation; undefined if there is nothing to resume. */
export function resumeView(app: Application): string[] | undefined {
  const because = pausedBecause(app)
  if (because === undefined) return undefined
  return [`it is ${because}`, ...(app.ahead ? resyncConsequences(app) : ["pending rollouts continue"])]
}

function resyncConsequences(app: Application): string[] {
  if (app.removed)
    return ["its routes close and its instances stop, because the journal records it as removed"]
  const back = app.regions.flatMap(({ name, stable }) => {
    const release = stable === undefined ? undefined : app.rollouts[stable]?.release
    return release === undefined
      ? []
      : [`${name} returns to ${shortCommit(release)}, the live release according to the journal`]
  })
  return [
    ...back,
    "traffic moves once that release has as many ready instances as are serving now; newer releases then stop",
    "the newest commit is deployed again from the first region, with its tests and gates",
  ]
}
