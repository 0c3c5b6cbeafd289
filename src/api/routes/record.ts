import type { Api } from "../api.ts"
import { reads } from "../contract/reads.ts"
import type { RecordView } from "../contract/record-view.ts"
import type { ApiParts } from "../parts.ts"
import { recordView } from "../views/record-view.ts"
import { stateOf } from "./reads.ts"
import { routeOf } from "./route.ts"

export function recordRoute(api: Api, parts: ApiParts): void {
  api.route({ ...routeOf(reads.record), handler: async ({ params }) => readRecord(parts, params.app) })
}

export async function readRecord(parts: ApiParts, app: string): Promise<RecordView> {
  const state = stateOf(parts, app)
  const similar = await parts.histories.similarTo(state)
  const { max } = parts.falseAlarms
  const spent = parts.falseAlarms.spent(parts.clock.now())
  return recordView(state, await parts.histories.of(app), similar, { most: max, spent })
}
