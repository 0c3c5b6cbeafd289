import type { Draft } from "../evolve/draft.ts"
import { shortCommit } from "../model/ids.ts"
import type { Drill, DrillResult } from "../state/application.ts"

/** Ends a drill without a result, because something more important needs its capacity. */
export function cancelDrill(draft: Draft, because: string): void {
  const { drill } = draft.state
  if (drill && !drill.result) endDrill(draft, drill, "gave-way", because)
}

export function endDrill(draft: Draft, drill: Drill, kind: DrillResult["kind"], because: string): void {
  const { number, region, release, by, at, readyAt } = drill
  draft.conclude(
    {
      type: "drill-ended",
      result: {
        number,
        region,
        release,
        by,
        at,
        endedAt: draft.at,
        kind,
        because,
        ...(readyAt === undefined ? {} : { rebuiltMs: readyAt - at }),
      },
    },
    kind === "passed"
      ? because
      : `the drill of ${shortCommit(release)} ${kind === "failed" ? "failed" : "was cancelled"}: ${because}`,
  )
}
