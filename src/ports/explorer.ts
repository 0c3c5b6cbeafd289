import type { ExplorationReport, ExplorationSpec } from "../core/model/exploration.ts"

export type ExplorerOptions = {
  /** The folder for the screenshots that the report names. */
  readonly screenshotsIn: string
  /** A folder for recordings. The replay on the new release is kept there too, if it can serve as its recording. */
  readonly recordingsIn?: string | undefined
  readonly report: (progress: string) => void
  readonly signal: AbortSignal
}

/** Takes the same steps on two releases, and reports what differs. Rejects with the reason if it cannot. */
export type Explorer = (spec: ExplorationSpec, options: ExplorerOptions) => Promise<ExplorationReport>

/** The name under which an agent keeps an `ExplorationReport`, beside its screenshots. */
export const reportFile = "report.json"

export const explorationFilePattern = "^(report\\.json|\\d{1,4}-(before|after)\\.(jpg|png))$"

export const imageTypeOf = (name: string): string => (name.endsWith(".png") ? "image/png" : "image/jpeg")
