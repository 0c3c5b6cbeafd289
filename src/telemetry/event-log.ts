import { builtRelease } from "../core/model/configuration.ts"
import type { ReleaseId } from "../core/model/ids.ts"
import { releaseBehind } from "../core/operations/release-behind.ts"
import type { Application } from "../core/state/application.ts"
import type { Event } from "../core/state/events.ts"
import type { Engine } from "../engine/engine.ts"
import type { Log } from "../ports/log.ts"
import { storedEventType } from "../protocol/legacy/stored-names.ts"

/** Writes a line for each decision about the applications that this control plane holds. */
export function logEvents(engine: Pick<Engine, "listen" | "state" | "follows">, log: Log): void {
  engine.listen(({ stream, event, by, because }) => {
    const state = engine.state(stream)
    if (!state || engine.follows(stream)) return
    log.info({ ...idsOf(state, event), event: storedEventType(event.type), by }, because)
  })
}

/** The ids in the log lines about an event: `release` begins with the commit, from its build to its instances. */
function idsOf(state: Application, event: Event): Readonly<Record<string, unknown>> {
  const { region, rollout, instance, job } = event as Partial<Readonly<Record<string, unknown>>>
  const named = Object.entries({ region, rollout, instance, job }).filter(([, id]) => id !== undefined)
  return { release: releaseAbout(state, event), app: state.app, ...Object.fromEntries(named) }
}

function releaseAbout(state: Application, event: Event): ReleaseId | undefined {
  if ("commit" in event) return builtRelease(event.commit)
  if ("release" in event && typeof event.release === "string") return event.release
  if ("rollout" in event && event.rollout !== undefined) return releaseBehind(state, event.rollout)
  if ("instance" in event) return releaseBehind(state, event.instance)
  if ("lock" in event && typeof event.lock === "object" && event.lock.rollout !== undefined)
    return releaseBehind(state, event.lock.rollout)
  return undefined
}
