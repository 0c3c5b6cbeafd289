import type { ExplorationResult, ExplorationSummary } from "../model/exploration.ts"

const counted = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? "" : "s"}`

/** An exploration's result as a clause, such as "explored in 112 steps: no finding, 3 visible changes". */
export function describeExploration(result: ExplorationResult): string {
  if (result.kind === "skipped") return `not explored, because ${result.because}`
  const { findings, differences, comparedSteps, skippedSteps, signIn } = result
  if (findings.some(({ rule }) => rule === "start")) return "not explored, because it does not start"
  const parts = [
    findings.length > 0 ? counted(findings.length, "finding") : "no finding",
    differences > 0 ? counted(differences, "visible change") : "no visible change",
    ...(skippedSteps > 0 ? [`${counted(skippedSteps, "step")} not compared`] : []),
    ...(signIn === "failed" ? ["could not sign in"] : []),
  ]
  const clause = `explored in ${counted(comparedSteps, "step")}: ${parts.join(", ")}`
  return result.cutShort ? `partly ${clause}; ${describeCut(result.cutShort)}` : clause
}

/** Such as "the time limit left out 12 pages and 1 form". */
export function describeCut({ by, pages, forms }: NonNullable<ExplorationSummary["cutShort"]>): string {
  const parts = [
    ...(pages > 0 ? [counted(pages, "page")] : []),
    ...(forms > 0 ? [counted(forms, "form")] : []),
  ]
  return `${by === "time" ? "the time limit" : "the limit explore.steps"} left out ${parts.join(" and ") || "the last steps"}`
}

/** Whether it has seen all that it set out to see, and nothing was different. */
export const showsNoChange = ({
  findings,
  differences,
  skippedSteps,
  signIn,
  cutShort,
}: ExplorationSummary): boolean =>
  findings.length + differences + skippedSteps === 0 && signIn !== "failed" && cutShort === undefined
