import { existsSync, writeFileSync } from "node:fs"
import type { ReportLine } from "../../config/report-line.ts"
import { exit, Stop } from "../../lib/exit.ts"
import { safe } from "../../lib/terminal.ts"

export type OutputOptions = { readonly out?: string; readonly json?: boolean }

/** Refuses to write over a file, before anything is read. */
export function checkOutput({ out }: OutputOptions): void {
  if (out !== undefined && existsSync(out))
    throw new Stop(exit.usage, `${out} already exists and was not changed; choose another file`)
}

/** Writes the text to stdout or a new file, and the report to stderr; or both as one JSON object. */
export function writeImported(text: string, report: readonly ReportLine[], options: OutputOptions): void {
  if (options.out !== undefined) writeFileSync(options.out, text)
  if (options.json) {
    process.stdout.write(`${JSON.stringify({ yaml: text, report })}\n`)
    return
  }
  if (options.out === undefined) process.stdout.write(text)
  process.stderr.write(safe(`${inLines(report)}\n`))
}

function inLines(report: readonly ReportLine[]): string {
  return (["mapped", "changed", "dropped"] as const)
    .flatMap((kind) => {
      const lines = report.filter((line) => line.kind === kind)
      return [`${kind}: ${lines.length}`, ...lines.map(({ what, how }) => `  ${what}: ${how}`)]
    })
    .join("\n")
}

/** A name for a comment in YAML, which ends with its line. */
export const inComment = (text: string): string => safe(text).replaceAll("\n", "?")
