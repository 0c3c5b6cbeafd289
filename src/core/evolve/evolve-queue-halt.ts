import type { Application } from "../state/application.ts"
import { haltingCheckOf, type QueueHaltEvent } from "../state/queued-checks.ts"
import { inPool } from "./update.ts"

export const evolveQueueHalt = (app: Application, event: QueueHaltEvent): Application =>
  inPool(app, event.rollout, (rollout) => {
    if (rollout.phase.name !== "queued") return rollout
    const check = haltingCheckOf(event)
    const halt = check && "because" in event ? { check, because: event.because } : undefined
    return { ...rollout, phase: { ...rollout.phase, halt } }
  })
