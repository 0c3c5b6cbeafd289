import type { CheckResult } from "../model/commit-checks.ts"
import type { Application, Commit } from "./application.ts"

/** The required checks that keep a commit from being built, as far as they have been reported. */
export function unpassedChecks({ source }: Application, { state }: Commit): readonly CheckResult[] {
  const wasAdmitted = ["building", "built", "failed"].includes(state.name)
  if (wasAdmitted) return []
  const waiting = state.name === "waiting" ? state : undefined
  if (waiting?.skipsChecks) return []
  return (source.checks ?? [])
    .map(
      (name): CheckResult =>
        waiting?.checks?.required.find((one) => one.name === name) ?? { name, state: "missing" },
    )
    .filter((result) => result.state !== "passed")
}
