import type { Instant } from "../model/time.ts"
import type { Application } from "../state/application.ts"
import type { ExplorationEvent, ExplorationWait } from "../state/exploration.ts"
import type { Rollout } from "../state/rollout.ts"
import { inPool, inRelease } from "./update.ts"

export function evolveExploration(app: Application, event: ExplorationEvent, at: Instant): Application {
  switch (event.type) {
    case "exploration-started": {
      const exploration = { baseline: event.baseline, job: event.job }
      const waiting = inPool(app, event.rollout, (rollout) => withWait(rollout, { for: "result" }))
      return inRelease(waiting, event.release, (release) => ({ ...release, exploration }))
    }
    case "exploration-ended":
      return inRelease(app, event.release, (release) => {
        const { baseline, result } = event
        const running = release.exploration?.result === undefined ? release.exploration : undefined
        return { ...release, exploration: { ...running, baseline, result } }
      })
    case "exploration-halted":
      return inPool(app, event.rollout, (rollout) =>
        withWait(rollout, { for: "acceptance", because: event.because }),
      )
    case "exploration-passed":
      return inPool(app, event.rollout, (rollout) => {
        if (rollout.phase.name !== "queued") return rollout
        const { exploration: _, gate, ...phase } = rollout.phase
        const opened = gate && { ...gate, openedAt: at, expiresAt: at + gate.expiresAt - gate.openedAt }
        return { ...rollout, phase: { ...phase, gate: event.gate === "waived" ? undefined : opened } }
      })
  }
}

const withWait = (rollout: Rollout, exploration: ExplorationWait): Rollout =>
  rollout.phase.name === "queued" ? { ...rollout, phase: { ...rollout.phase, exploration } } : rollout
