import { shortCommit } from "../../core/model/ids.ts"
import type { Application, Drill, DrillResult } from "../../core/state/application.ts"
import { describeDrill } from "../../core/status/idle.ts"
import type { DrillView } from "../contract/views.ts"

/** Describes the drill in progress. */
export function drillView({ drill }: Application): DrillView | undefined {
  if (!drill) return undefined
  const { number, region, release, by, at, result } = drill
  const view = { number, region, commit: shortCommit(release), by, at }
  if (result)
    return {
      ...resultView(result),
      state: "clearing",
      sentence: `${describeDrill(result)}; its temporary instances are stopping`,
    }
  return { ...view, state: "under-way", sentence: underWay(drill), ...rebuilt(drill) }
}

function underWay({ release, region, place, readyAt, tests }: Drill): string {
  const what = `${shortCommit(release)} is starting in a temporary copy of ${region}, without traffic`
  if (readyAt === undefined) {
    const ready = Object.values(place.instances).filter(({ state }) => state === "ready").length
    return `${what}: ${ready} of ${place.policy.size} instances are healthy`
  }
  return `${what}: ${tests.filter(({ passed }) => passed).length} of ${tests.length} tests passed`
}

const rebuilt = ({ readyAt, at }: Drill) => (readyAt === undefined ? {} : { rebuiltMs: readyAt - at })

export const drillViews = ({ drills }: Application): DrillView[] => (drills ?? []).map(resultView)

export function resultView(result: DrillResult): DrillView {
  const { number, region, release, by, at, endedAt, kind, rebuiltMs } = result
  return {
    number,
    region,
    commit: shortCommit(release),
    by,
    at,
    state: kind,
    sentence: describeDrill(result),
    tookMs: endedAt - at,
    ...(rebuiltMs === undefined ? {} : { rebuiltMs }),
  }
}
