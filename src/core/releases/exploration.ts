import { describeExploration } from "../exploration/describe.ts"
import type { ExplorationFinding } from "../model/exploration.ts"
import { shellQuoted } from "../model/shell.ts"
import type { Application } from "../state/application.ts"
import type { Exploration } from "../state/exploration.ts"
import type { Rollout } from "../state/rollout.ts"
import { acceptedChanges } from "./intended-changes.ts"

/** The exploration that a rollout's release has had; none for a rollback or a bisection. */
export const explorationOf = (app: Application, { release, purpose }: Rollout): Exploration | undefined =>
  purpose === "deploy" ? app.releases[release]?.exploration : undefined

/** Its result as a clause; undefined while there is none. */
export function explorationClause(app: Application, rollout: Rollout): string | undefined {
  const result = explorationOf(app, rollout)?.result
  return result && describeExploration(result)
}

export function explorationFindings(
  app: Application,
  rollout: Rollout,
): readonly (ExplorationFinding & { readonly isAccepted: boolean })[] {
  const result = explorationOf(app, rollout)?.result
  if (result?.kind !== "explored") return []
  const accepted = acceptedChanges(app, rollout)
  return result.findings.map((finding) => ({ ...finding, isAccepted: accepted.includes(finding.entry) }))
}

export const isHaltedByExploration = ({ phase }: Rollout): boolean =>
  phase.name === "queued" && phase.exploration?.for === "acceptance"

/** The next steps for a rollout that its exploration has halted. A finding about another user's data is accepted alone. */
export function explorationAdvice(app: Application, rollout: Rollout): string {
  const open = explorationFindings(app, rollout).filter(({ isAccepted }) => !isAccepted)
  const harmless = open.filter(({ rule }) => rule !== "exposed")
  const entries = (harmless.length > 0 ? harmless : open).map(({ entry }) => shellQuoted(entry)).join(" ")
  const warning = harmless.length > 0 ? "" : "This may expose private data. "
  return `${warning}Push a fix; the rollout's page has the steps and screenshots. If the change is intended, run: immunity responses accept ${app.app}#${rollout.number} ${entries} --reason WHY`
}
