import { unreachable } from "../model/unreachable.ts"
import type { Application } from "../state/application.ts"
import type { Recorded } from "../state/events.ts"
import type { ExternalAnalysis, ExternalEvent } from "../state/external.ts"
import { added } from "./evolve-removal.ts"

const keptAnalyses = 20

export function evolveExternal(
  app: Application,
  event: ExternalEvent,
  { at, by, because }: Recorded,
): Application {
  const { external } = app
  if (event.type === "app-protected")
    return {
      ...added(app, app.source),
      external: { ...event.protection, analyses: external?.analyses ?? [] },
    }
  if (!external) return app
  const { analysis: number, release } = event
  const update = (change: Partial<ExternalAnalysis>): Application => ({
    ...app,
    external: {
      ...external,
      analyses: external.analyses.map((one) => (one.number === number ? { ...one, ...change } : one)),
    },
  })
  switch (event.type) {
    case "analysis-started": {
      const started = { number, release, by, spec: event.spec, intervals: 0, measured: 0, verdicts: [] }
      return {
        ...app,
        nextRollout: number + 1,
        external: { ...external, analyses: [started, ...external.analyses].slice(0, keptAnalyses) },
      }
    }
    case "analysis-progressed":
      return update(event.progress)
    case "analysis-ended":
      return update({ outcome: event.outcome, decision: event.decision })
    case "analysis-rollback":
      return {
        ...update({ rollback: { state: event.state, attempts: event.attempts, at, because } }),
        ...(event.automatic && { automaticRollbacks: [...app.automaticRollbacks, at].slice(-50) }),
      }
    default:
      return unreachable(event)
  }
}
