import { unreachable } from "../model/unreachable.ts"
import type { Recorded } from "../state/events.ts"
import type { Rollout } from "../state/rollout.ts"
import { isShutDown, type SuspicionEvent } from "../state/suspicion.ts"

export function evolveSuspicion(rollout: Rollout, event: SuspicionEvent, { at, because }: Recorded): Rollout {
  const { suspicion: before, ...rest } = rollout
  switch (event.type) {
    case "experiment-started": {
      const { experiment: step, symptom } = event
      const running = before?.step === "reported" ? undefined : before
      const remedy = step === "retrial" ? running?.step : running?.remedy
      return {
        ...rest,
        suspicion: { symptom, since: at, step, ...(remedy && { remedy }) },
        experiments: [...(rollout.experiments ?? []), ...(running ? [] : [at])],
        ...(step === "comparison" && { recomparedAt: at }),
      }
    }
    case "harm-reported": {
      const { cause, symptom } = event
      return {
        ...rest,
        suspicion: { symptom, since: at, step: "reported", cause, because, isShutDown: isShutDown(rollout) },
      }
    }
    case "suspicion-ended":
      return event.dismissed && before
        ? { ...rest, dismissed: [...(rollout.dismissed ?? []), before.symptom.kind] }
        : rest
    default:
      return unreachable(event)
  }
}
