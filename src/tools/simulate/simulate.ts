import { existsSync, readFileSync, statSync, writeFileSync } from "node:fs"
import { amountOf } from "../../config/units.ts"
import { decodeText } from "../../core/model/decode-text.ts"
import { maxima } from "../../core/model/maxima.ts"
import { errorText } from "../../lib/error-text.ts"
import { exit, Stop } from "../../lib/exit.ts"
import { type Chart, chartOf, span } from "./chart.ts"
import { type Pair, pairRows } from "./pair-rows.ts"
import { readCsv, type Table } from "./read-csv.ts"
import { type Replay, replay, type Tolerance } from "./replay.ts"
import { inSvg } from "./svg.ts"
import { inTerminal } from "./terminal.ts"

export type SimulateOptions = {
  readonly canary: string
  readonly control: string
  readonly svg?: string
  readonly json?: boolean
  readonly tolerateErrors: string
  readonly tolerateLatency: string
}

/** Judges two files of measurements; prints one sentence and a plot, and sets the exit code. */
export function simulate(options: SimulateOptions): void {
  const [canary, baseline] = [tableIn(options.canary), tableIn(options.control)]
  const tolerated = {
    errors: toleranceOf("--tolerate-errors", options.tolerateErrors),
    latency: toleranceOf("--tolerate-latency", options.tolerateLatency),
  }
  const pairs = pairRows(canary, baseline)
  const found = replay(pairs, [canary, baseline], tolerated)
  if (found.metrics.length === 0)
    throw new Stop(
      exit.usage,
      `${options.canary} and ${options.control} share neither errors nor latency; give both files the same columns, such as time,requests,errors`,
    )
  if (found.seen === 0)
    throw new Stop(
      exit.usage,
      `${options.canary} and ${options.control} have no times in common: the first times are ${shown(canary)} and ${shown(baseline)}`,
    )
  const conclusion = summaryOf(found, pairs)
  const charts = found.metrics.map(({ name }) => chartOf(name, pairs, provedAt(name, found, pairs)))
  if (options.svg !== undefined) writeFileSync(options.svg, inSvg(conclusion, charts))
  if (options.json) process.stdout.write(`${JSON.stringify(forPrograms(found, pairs, conclusion))}\n`)
  else
    process.stdout.write(
      `${conclusion}\n${formatReport(charts, pairs, found, [...canary.ignored, ...baseline.ignored])}`,
    )
  process.exitCode = { good: exit.ok, worse: exit.badEnd, "cannot tell": exit.undecided }[found.end]
}

function tableIn(file: string): Table {
  if (!existsSync(file)) throw new Stop(exit.usage, `${file} does not exist`)
  if (statSync(file).size > maxima.tableBytes)
    throw new Stop(exit.usage, `${file} is larger than 50 MB; aggregate its rows per second first`)
  try {
    return readCsv(decodeText(readFileSync(file)), file)
  } catch (error) {
    throw new Stop(exit.usage, errorText(error))
  }
}

/** `20%,0.5pp`: a fraction of the baseline, an additional amount, or both. */
export function toleranceOf(option: string, text: string): Tolerance {
  const amounts = text.split(",").map((part) => part.trim())
  const wrong = amounts.find((part) => !/^[0-9.]+ ?(%|pp|ms|s)$/.test(part))
  if (wrong !== undefined)
    throw new Stop(exit.usage, `${option} ${text}: "${wrong}" is not an amount such as 20%, 0.5pp or 20ms`)
  const read = amounts.map(amountOf)
  return {
    ratio: read.find(({ relative }) => relative)?.value ?? 0,
    delta: read.find(({ relative }) => !relative)?.value ?? 0,
  }
}

/** The result in one sentence. */
function summaryOf({ end, verdicts, at, seen }: Replay, pairs: readonly Pair[]): string {
  const [first, last] = [pairs[0], pairs[at]]
  const after = span((last?.to ?? 0) - (first?.from ?? 0))
  const output = (kind: (one: string) => boolean) =>
    verdicts
      .filter((verdict) => kind(verdict.kind))
      .map(({ metric, because }) => `${metric}: ${because}`)
      .join("; ")
  switch (end) {
    case "worse":
      return `Worse: Immunity would have rolled back after ${after}, at row ${at + 1} of ${pairs.length} (${output((kind) => kind === "worse")}).`
    case "good":
      return `Good: Immunity would have promoted the release, based on ${seen} rows over ${after} (${output((kind) => kind === "ok")}).`
    case "cannot tell":
      return `Inconclusive: Immunity would not have reached a decision in ${after} (${output((kind) => kind !== "ok")}).`
  }
}

function provedAt(metric: string, found: Replay, pairs: readonly Pair[]): number | undefined {
  const worse = found.verdicts.some((verdict) => verdict.metric === metric && verdict.kind === "worse")
  return worse ? pairs[found.at]?.to : undefined
}

function forPrograms(found: Replay, pairs: readonly Pair[], conclusion: string): object {
  const seconds = ((pairs[found.at]?.to ?? 0) - (pairs[0]?.from ?? 0)) / 1_000
  return {
    answer: found.end,
    sentence: conclusion,
    ...(found.end === "worse" ? { row: found.at + 1, afterSeconds: seconds } : {}),
    rows: pairs.length,
    seen: found.seen,
    verdicts: found.verdicts,
  }
}

function formatReport(
  charts: readonly Chart[],
  pairs: readonly Pair[],
  found: Replay,
  ignored: readonly string[],
): string {
  const columns = process.stdout.columns ?? 100
  const alone = pairs.filter(({ canary, control: baseline }) => !canary || !baseline).length
  const notes = [
    ...(alone > 0 && found.end !== "worse"
      ? [
          `${alone} of ${pairs.length} rows have no row with the same time in the other file, and count as missing data.`,
        ]
      : []),
    ...(ignored.length > 0 ? [`Ignored: ${[...new Set(ignored)].join(", ")}.`] : []),
  ]
  return `${[...charts.flatMap((chart) => ["", ...inTerminal(chart, columns)]), ...(notes.length > 0 ? ["", ...notes] : [])].join("\n")}\n`
}

const shown = ({ rows }: Table): string => {
  const at = rows[0]?.at ?? 0
  return at > 1e10 ? new Date(at).toISOString() : `${at / 1_000} s`
}
