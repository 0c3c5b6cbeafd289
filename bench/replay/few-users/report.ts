import { median } from "../../router/figures.ts"
import type { GoodRow } from "./chain.ts"
import type { Reference } from "./reference.ts"
import type { Row } from "./worker.ts"

type Cell = string | number

const goodColumns = ["stopped", "warned", "external", "experiment", "alert", "unfinished", "error"] as const

export function describeRun(row: Row): string {
  const notes = [
    row.how,
    row.afterwards && `then ${row.afterwards}`,
    row.isCalledExternal && "reported as external",
  ]
  return (
    `${row.name} [${row.users} users, ${row.timing}, seed ${row.seed}]: ${row.outcome} (${notes.filter(Boolean).join(", ")}), ` +
    `${row.affected} affected, ${row.seconds}s: ${row.because}`
  )
}

/** The last two columns are the goal: they cover the cases that the reference stops. */
export function summaryOfRuns(rows: readonly Row[], reference: Reference): string {
  const isCaught = ({ outcome }: Row): boolean => outcome === "stopped" || outcome === "announced"
  const middle = (some: readonly Row[], key: "affected" | "seconds"): Cell =>
    some.length === 0 ? "-" : median(some.map((row) => row[key]))
  const lineOf = (labels: readonly Cell[], own: readonly Row[]): readonly Cell[] => {
    const expected = own.filter(({ name }) => reference[name])
    const met = expected.filter(isCaught)
    return [
      ...labels,
      own.length,
      own.filter(({ outcome }) => outcome === "stopped").length,
      own.filter(({ outcome }) => outcome === "announced").length,
      own.filter(({ afterwards }) => afterwards === "rolled-back").length,
      middle(own.filter(isCaught), "affected"),
      middle(own.filter(isCaught), "seconds"),
      expected.length === 0
        ? "-"
        : `${met.length} of ${expected.length} (${Math.round((100 * met.length) / expected.length)}%)`,
      middle(met, "affected"),
    ]
  }
  const lines = [...Map.groupBy(rows, ({ set }) => set)].flatMap(([set, ofSet]) => [
    ...[...Map.groupBy(ofSet, ({ users, timing }) => `${users} ${timing}`)].map(([key, own]) =>
      lineOf([set, ...key.split(" ")], own),
    ),
    lineOf([set, "all", "all"], ofSet),
  ])
  const head = [
    "Set",
    "Users",
    "Timing",
    "Runs",
    "Stopped",
    "Announced",
    "Then rolled back",
    "Median affected",
    "Median seconds",
    "Of the reference",
    "Median affected",
  ]
  return tableOf([head, ...lines])
}

/** One line for each reaction that should not happen to a good release. */
export function describeGood(row: GoodRow, rerun: string): readonly string[] {
  return (["stopped", "warned", "unfinished", "error"] as const)
    .filter((key) => row[key] !== undefined)
    .map(
      (key) =>
        `${row.name} [${row.users} users, ${row.timing}, release ${row.position} of chain ${row.chain}]: ${key}: ${row[key]}\n` +
        `  Rerun: ${rerun} --chain ${row.chain}`,
    )
}

export function summaryOfGood(rows: readonly GoodRow[]): string {
  const linesBy = (labelOf: (row: GoodRow) => string): readonly (readonly Cell[])[] =>
    [...Map.groupBy(rows, labelOf)]
      .toSorted(([, a], [, b]) => b.length - a.length)
      .map(([label, own]) => [
        label,
        own.length,
        ...goodColumns.map((key) => own.filter((row) => row[key] !== undefined).length),
      ])
  return tableOf([
    ["", "releases", ...goodColumns],
    ...linesBy(({ name }) => name),
    [],
    ...linesBy(({ users }) => `${users} users`),
    ...linesBy(({ timing }) => timing),
    [],
    ...linesBy(() => "all"),
  ])
}

export function tableOf(lines: readonly (readonly Cell[])[]): string {
  const widthOf = (column: number): number =>
    Math.max(...lines.map((line) => String(line[column] ?? "").length))
  const pad = (cell: Cell, column: number): string =>
    column === 0 ? String(cell).padEnd(widthOf(column)) : String(cell).padStart(widthOf(column))
  return lines.map((line) => line.map(pad).join("  ")).join("\n")
}
