import { didYouMean } from "../../config/problem.ts"
import { maxima } from "../../core/model/maxima.ts"
import { type CsvLine, csvLines } from "./csv-lines.ts"
import { type Decimal, decimalOf, numberOf } from "./numbers.ts"

/** One side's measurements up to `at`; missing ones are undefined. */
export type Row = {
  /** Milliseconds on a clock that both files share. */
  readonly at: number
  readonly requests: number | undefined
  readonly errors: number | undefined
  /** Milliseconds. */
  readonly latency: number | undefined
}

export type Table = {
  readonly rows: readonly Row[]
  readonly columns: ReadonlySet<Column>
  /** Names of columns that are not used. */
  readonly ignored: readonly string[]
}

const columns = ["time", "requests", "errors", "latency"] as const
type Column = (typeof columns)[number]

const maxReported = 5

/**
 * Reads a CSV file with the columns `time` and `requests` with `errors`, or `latency`, or all. Throws an
 * Error with one line a mistake, five at most, each with file and line.
 */
export function readCsv(text: string, file: string): Table {
  if (text.startsWith("PK\u0003\u0004"))
    throw new Error(`${file}: it is a workbook or an archive, not a table of text; save the sheet as CSV`)
  const { header, lines, separator } = layoutOf(text.replace(/^\uFEFF/, ""))
  if (!header) throw new Error(`${file}: it is empty; its first line names columns: time,requests,errors`)
  const names = header.cells.map((name) => name.toLowerCase())
  while (names.at(-1) === "") names.pop()
  const wrong = headerProblem(names)
  if (wrong !== undefined) throw new Error(`${file}:${header.number}: ${wrong}`)
  if (lines.length > maxima.tableRows)
    throw new Error(
      `${file}: more than ${maxima.tableRows.toLocaleString("en")} rows; aggregate them into longer intervals first`,
    )
  const problems: string[] = []
  const rows: Row[] = []
  const decimal = decimalIn(lines, names) ?? (separator === "," ? "." : undefined)
  for (const { number, cells } of lines) {
    const row = readRow(cells, names, rows.at(-1), decimal)
    if (typeof row === "string") {
      problems.push(`${file}:${number}: ${row}`)
      if (problems.length === maxReported) break
    } else rows.push(row)
  }
  if (problems.length > 0) throw new Error(problems.join("\n"))
  if (rows.length < 2)
    throw new Error(`${file}: it has ${rows.length} rows of numbers, and a comparison over time needs more`)
  return {
    rows,
    columns: new Set(columns.filter((name) => names.includes(name))),
    ignored: names.filter((name) => name !== "" && !isColumn(name)),
  }
}

const isColumn = (name: string): name is Column => (columns as readonly string[]).includes(name)

type Layout = {
  readonly header: CsvLine | undefined
  readonly lines: readonly CsvLine[]
  readonly separator: string
}

/** The separator that Excel's first line names, else the one that yields the most columns. */
function layoutOf(text: string): Layout {
  const named = /^"?sep=([^\r\n])"?(?=[\r\n])/i.exec(text)
  const rest = text.slice(0, 20_000)
  const known = (separator: string) => columnsIn(headerOf(csvLines(rest, separator)))
  const [separator = ","] = named ? [named[1]] : [",", ";", "\t", "|"].toSorted((a, b) => known(b) - known(a))
  const lines = csvLines(named ? text.replace(named[0], "") : text, separator)
  const header = headerOf(lines)
  return { header, separator, lines: header ? lines.slice(lines.indexOf(header) + 1) : [] }
}

/** Reports may have a title above the table's header. */
const headerOf = (lines: readonly CsvLine[]): CsvLine | undefined =>
  lines.slice(0, 20).find((line) => columnsIn(line) > 1 && isTimed(line)) ?? lines[0]

const isTimed = ({ cells }: CsvLine): boolean => cells.some((cell) => cell.toLowerCase() === "time")

const columnsIn = (line: CsvLine | undefined): number =>
  line?.cells.filter((cell) => isColumn(cell.toLowerCase())).length ?? 0

const decimalIn = (lines: readonly CsvLine[], names: readonly string[]): Decimal =>
  decimalOf(lines.flatMap(({ cells }) => cells.filter((_, i) => isColumn(names[i] ?? ""))))

function headerProblem(names: readonly string[]): string | undefined {
  const has = (name: Column) => names.includes(name)
  const missing = columns.filter((name) => !has(name))
  const isMeant = (name: string) => didYouMean(name, missing).startsWith(" Did")
  const problem = lackIn(has)
  const others = names.filter((name) => name !== "" && !isColumn(name))
  // Unknown columns are ignored, unless one looks like a misspelled name.
  const unknown = others.find(isMeant) ?? (problem === undefined ? undefined : others[0])
  if (unknown !== undefined) {
    const output = /^[+-]?[\d.]/.test(unknown)
      ? " The first line names the columns."
      : didYouMean(unknown, columns)
    return `unknown column ${JSON.stringify(unknown.slice(0, 40))}; there are: ${columns.join(", ")}.${output}`
  }
  const twice = columns.find((name) => names.indexOf(name) !== names.lastIndexOf(name))
  return twice === undefined ? problem : `the column ${twice} appears twice; remove one`
}

function lackIn(has: (name: Column) => boolean): string | undefined {
  if (!has("time")) return "the column time is missing"
  if (has("errors") !== has("requests"))
    return `the error rate needs both errors and requests: the column ${has("errors") ? "requests" : "errors"} is missing`
  if (!has("errors") && !has("latency"))
    return "there is nothing to analyze; add the columns errors and requests, or latency"
  return undefined
}

const notMeasured = /^(nan|null|none|n\/?a|#n\/a|#div\/0!|-|)$/i

/** A row, or an error message. */
function readRow(
  given: readonly string[],
  names: readonly string[],
  before: Row | undefined,
  decimal: Decimal,
): Row | string {
  const isWhole = names.every((name, i) => given[i] !== undefined || !isColumn(name))
  if (!isWhole || given.slice(names.length).some((cell) => cell !== ""))
    return `${given.length} cells, and the header names ${names.length} columns; a number with a comma needs quotes`
  const cell = (name: Column) => given[names.indexOf(name)] ?? ""
  const at = timeOf(cell("time"), decimal)
  if (at === undefined)
    return `${JSON.stringify(cell("time").slice(0, 40))} is not a time: write seconds, milliseconds since 1970, or 2026-11-21T12:00:00Z`
  if (before && at <= before.at)
    return `the time ${cell("time")} is not later than the previous row's; sort the rows by time`
  const numbers: Partial<Record<Column, number>> = {}
  for (const name of ["requests", "errors", "latency"] as const) {
    const text = cell(name)
    if (!names.includes(name) || notMeasured.test(text)) continue
    const value = numberOf(text, decimal)
    if (!Number.isFinite(value) || value < 0) return `${name} is ${wrongNumber(text, decimal)}`
    if (name !== "latency" && !Number.isInteger(value)) return `${name} is ${text}: a count is a whole number`
    numbers[name] = value
  }
  const { requests, errors, latency } = numbers
  if (errors !== undefined && requests !== undefined && errors > requests)
    return `${errors} errors of ${requests} requests; requests must include the errors`
  return { at, requests, errors, latency }
}

function wrongNumber(text: string, decimal: Decimal): string {
  const shown = JSON.stringify(text.slice(0, 40))
  if (decimal === undefined && /^\d{1,3},\d{3}$/.test(text))
    return `${shown}, which could be ${text.replace(",", ".")} or ${text.replace(",", "")}: write one of them`
  if (/^\d+[.,]\d+$/.test(text))
    return `${shown}, but other numbers use a decimal ${decimal === "," ? "comma" : "point"}; use one format throughout`
  return `${shown}: a number of 0 or more, or empty where nothing was measured`
}

/**
 * Small numbers are seconds, since 1970 or since the start of the experiment; large ones are milliseconds.
 */
function timeOf(text: string, decimal: Decimal): number | undefined {
  const value = numberOf(text, decimal)
  if (!Number.isNaN(value)) return Math.abs(value) < 1e11 ? value * 1_000 : value
  const at = /^\d{4}-\d\d-\d\d/.test(text) ? Date.parse(text) : Number.NaN
  return Number.isNaN(at) ? undefined : at
}
