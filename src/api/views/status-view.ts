import type { RolloutNumber } from "../../core/model/ids.ts"
import type { Situation } from "../../core/status/description.ts"
import { statusOf } from "../../core/status/status.ts"
import type { StatusView } from "../contract/views.ts"

export function statusView(situation: Situation, focus?: RolloutNumber): StatusView {
  const { name, tone, sentence, action, rollout } = statusOf(situation, focus)
  return { word: name, tone, sentence, todo: action, rollout }
}
