import type { ExplorationReport, ExplorationSpec } from "../../core/model/exploration.ts"
import { listOf } from "../../core/model/format-numbers.ts"
import { missingValues } from "../throwaway/compose-stand-ins.ts"
import { StartFailure } from "./start-release.ts"

/** A failure proves nothing if only the new release has needed some stand-in. It then throws with what to add. */
export async function unlessStandInsFailed(
  { baseline, candidate }: ExplorationSpec,
  exploring: Promise<ExplorationReport>,
): Promise<ExplorationReport> {
  const doubtAbout = (failure: string): Error | undefined => {
    const known = missingValues(baseline.run)
    const added = missingValues((candidate.migratedBy ?? candidate).run).filter((one) => !known.includes(one))
    const advice = `Only the new release uses ${listOf(added)}, and a made-up value may be the cause; give each variable a working one in explore.env`
    return added.length > 0 ? new Error(`${failure}. ${advice}`) : undefined
  }
  const report = await exploring.catch((error: unknown) => {
    throw (
      (error instanceof StartFailure && error.release.run === candidate.run && doubtAbout(error.message)) ||
      error
    )
  })
  const [finding] = report.summary.findings
  const doubt = finding && doubtAbout(`a finding could not be confirmed: ${finding.because}`)
  if (doubt) throw doubt
  return report
}
