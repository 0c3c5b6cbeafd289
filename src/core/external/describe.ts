import { unreachable } from "../model/unreachable.ts"
import type { ExternalEvent, ExternalRollback, Outcome } from "../state/external.ts"

export const outcomeLabels = {
  pass: "Passed",
  fail: "Failed",
  inconclusive: "Inconclusive",
  "no-data": "No data",
  superseded: "Superseded",
} as const satisfies Record<Outcome, string>

export const rollbackLabel = ({ state, attempts }: Pick<ExternalRollback, "state" | "attempts">): string =>
  ({
    calling: attempts === 0 ? "Rolling back" : "Retrying the rollback of",
    done: "Rolled back",
    failed: "Could not roll back",
    delegated: "The pipeline must roll back",
  })[state]

/** The title of an event in the timeline and in notifications. */
export function describeExternal(event: ExternalEvent): string {
  switch (event.type) {
    case "app-protected":
      return "Analysis settings saved"
    case "analysis-started":
      return `Analysis of ${event.release} started`
    case "analysis-progressed":
      return `Analyzing ${event.release}`
    case "analysis-ended":
      return `Analysis of ${event.release}: ${outcomeLabels[event.outcome].toLowerCase()}${event.decision.autonomy === "dry-run" ? " (dry run)" : ""}`
    case "analysis-rollback":
      return `${rollbackLabel(event)} ${event.release}`
    default:
      return unreachable(event)
  }
}
