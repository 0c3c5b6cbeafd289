import type { ExplorationResult, ExplorationSummary } from "../model/exploration.ts"

const counted = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? "" : "s"}`

/** An exploration's result as a clause, such as "explored in 112 steps: no finding, 3 visible changes". */
export function describeExploration(result: ExplorationResult): string {
  if (result.kind === "skipped") return `not explored, because ${result.because}`
  const { findings, differences, comparedSteps, skippedSteps, signIn } = result
  const parts = [
    findings.length > 0 ? counted(findings.length, "finding") : "no finding",
    differences > 0 ? counted(differences, "visible change") : "no visible change",
    ...(skippedSteps > 0 ? [`${counted(skippedSteps, "step")} not compared`] : []),
    ...(signIn === "failed" ? ["could not sign in"] : []),
  ]
  return `explored in ${counted(comparedSteps, "step")}: ${parts.join(", ")}`
}

/** Whether it has seen all that it set out to see, and nothing was different. */
export const showsNoChange = ({ findings, differences, skippedSteps, signIn }: ExplorationSummary): boolean =>
  findings.length + differences + skippedSteps === 0 && signIn !== "failed"
