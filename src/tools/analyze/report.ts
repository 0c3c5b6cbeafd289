import { outcomeLabels } from "../../core/external/describe.ts"
import { type Verdict, verdictLabels } from "../../core/model/verdict.ts"
import type { Outcome } from "../../core/state/external.ts"
import { exit } from "../../lib/exit.ts"
import { line, print } from "../../lib/terminal.ts"

type Evaluated = {
  readonly intervals: number
  readonly verdicts: readonly Pick<Verdict, "metric" | "kind" | "because">[]
}
export type Result = Evaluated & {
  readonly outcome: Outcome
  readonly because: string
  readonly from: number
}

const exitCodes: Readonly<Record<Outcome, number>> = {
  pass: exit.ok,
  fail: exit.badEnd,
  inconclusive: exit.undecided,
  superseded: exit.undecided,
  "no-data": exit.noData,
}

/** Progress goes to standard error, so that standard output holds only the result. */
export const note = (text: string): void => void process.stderr.write(`${text}\n`)

export const reportProgress = ({ intervals, verdicts }: Evaluated, total: number): void =>
  note(
    `[${intervals}/${total}] ${verdicts.map(({ metric, kind }) => `${metric} ${verdictLabels[kind]}`).join(", ") || "waiting for samples"}`,
  )

/** Prints the result and sets the exit code. */
export function reportResult(options: { readonly json?: boolean }, result: Result): void {
  const { outcome, verdicts } = result
  print(options, result, () => {
    if (outcome !== "no-data")
      for (const { metric, kind, because } of verdicts)
        line(`  ${`${metric} `.padEnd(13)}${verdictLabels[kind].padEnd(14)}${because}`)
    line(`${outcomeLabels[outcome]}: ${result.because}`)
    if (outcome === "inconclusive")
      line("Analyze a longer period, send more traffic to the canary, or raise the tolerances.")
  })
  process.exitCode = exitCodes[outcome]
}
