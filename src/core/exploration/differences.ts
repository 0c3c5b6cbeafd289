import type { ChangedValue } from "../model/exploration.ts"
import { hasFailed, pageBefore, quoted, wasDone } from "./failure.ts"
import { mask, masked, withoutMarkers, withoutNumbers } from "./mask.ts"
import type { Run, StepResult } from "./run.ts"
import type { MarkedScreens } from "./screen.ts"
import { type Runs, type Sides, sidesAt } from "./sides.ts"

/** The changes that first show at one step, and the later steps that show some of them again. */
export type StepDifferences = {
  readonly step: number
  readonly changes: readonly ChangedValue[]
  readonly otherSteps: readonly number[]
  /** Present for changes of a screen. Its pictures are shown instead of screenshots. */
  readonly marked?: MarkedScreens | undefined
  /** Many others of its kind are larger, so it is only counted. */
  readonly isMinor?: boolean | undefined
}

type Kind = "text" | "data" | "link"

const maxLinesToPair = 80

/** The differences in text and data before step `end` that every run of one release has and no run of the other. */
export function differencesIn(runs: Runs, end: number): readonly StepDifferences[] {
  const groups = new Map<number, { step: number; changes: ChangedValue[]; otherSteps: number[] }>()
  const firstSteps = new Map<string, number>()
  const noise = varyingLines(runs)
  for (let step = 0; step < end; step++) {
    const sides = sidesAt(runs, step)
    const add = (change: ChangedValue, key: string): void => {
      const first = firstSteps.get(key) ?? step
      const group = groups.get(first) ?? { step, changes: [], otherSteps: [] }
      if (!firstSteps.has(key)) group.changes.push(change)
      else if (first !== step) group.otherSteps.push(step)
      groups.set(first, group)
      firstSteps.set(key, first)
    }
    const changes = sides ? changedLines(sides) : missingControl(runs, step)
    for (const change of changes.filter(
      ({ kind, before }) => kind !== "number" || !noise.has(withoutNumbers(before)),
    ))
      add(change, withoutNumbers(withoutMarkers(`${change.before}\n${change.after}`)))
  }
  return [...groups.values()]
}

function missingControl({ steps, baselines, candidates }: Runs, step: number): readonly ChangedValue[] {
  const { action } = steps[step] ?? {}
  const control =
    action?.kind === "press" ? action.button : action?.kind === "submit" ? action.form : undefined
  const isMissing = (run: Run): boolean => run.observations[step]?.outcome === "missing"
  const isGone = candidates
    .slice(0, 2)
    .every((run) => isMissing(run) && wasDone(pageBefore(steps, run, step)))
  return control &&
    isGone &&
    !baselines.some(isMissing) &&
    !candidates.some(({ controls }) => controls.includes(control.key))
    ? [{ kind: "text", before: `The ${control.kind} ${quoted(control.label || control.name)}`, after: "" }]
    : []
}

function linesOf(observation: StepResult, kind: Kind): readonly string[] {
  const { page, title, text, fields, requests, links, data } = observation
  if (kind === "link") return links.map(mask)
  // The number of requests, and so of repeated values, depends on timing.
  if (kind === "data") return [...new Set(data.map(mask))]
  const order = [
    ...new Set(
      text
        .join(" ")
        .toLowerCase()
        .match(/kwi[a-z]{5}/g),
    ),
  ]
  return [
    `Address: ${page}`,
    `Title: ${title}`,
    // A number alone says nothing without the line before it.
    ...text.map((line, at) =>
      hasWord(line) ? line : `${text.slice(0, at).findLast(hasWord)?.slice(-60) ?? ""} · ${line}`,
    ),
    ...fields.map(({ label, value }) => `Field ${label}: ${value}`),
    ...new Set(requests.filter(hasFailed).map(({ endpoint, status }) => `${endpoint} returns ${status}`)),
    ...(order.length > 1 ? [`Order of entries: ${order.slice(0, 12).join(", ")}`] : []),
  ].map(mask)
}

const hasWord = (line: string): boolean => /\p{L}{2}/u.test(line)

/** The lines that each list of `all` has more often than any list of `others`. */
function surplus(
  all: readonly (readonly string[])[],
  others: readonly (readonly string[])[],
): readonly string[] {
  const count = (lists: readonly (readonly string[])[]) => {
    const groups = lists.map((lines) => Map.groupBy(lines, (line) => line))
    return (line: string): readonly number[] => groups.map((group) => group.get(line)?.length ?? 0)
  }
  const [own, other] = [count(all), count(others)]
  return [...new Set(all[0])].filter((line) => Math.min(...own(line)) > Math.max(...other(line)))
}

/** Lines whose numbers differ anywhere between two runs of one release, such as a duration. */
function varyingLines({ steps, baselines, candidates }: Runs): ReadonlySet<string> {
  const lines = [baselines, candidates].flatMap(([one, other]) =>
    steps.flatMap((_, step) => {
      const [a, b] = [one?.observations[step], other?.observations[step]]
      if (!wasDone(a) || !wasDone(b)) return []
      return changedLines([[a], [b]]).flatMap(({ kind, before }) =>
        kind === "number" ? withoutNumbers(before) : [],
      )
    }),
  )
  return new Set(lines)
}

function changedLines([before, after]: Sides): readonly ChangedValue[] {
  const [text = [], data = [], links = []] = (["text", "data", "link"] as const).map((kind) => {
    const [old, own] = [before.map((one) => linesOf(one, kind)), after.map((one) => linesOf(one, kind))]
    const isComparable = (line: string): boolean => kind !== "data" || isKnownToAll(line, [...old, ...own])
    // With one run of the previous release, only the runs of the new one show which lines vary.
    const varying = old.length < own.length ? surplus(own.slice(0, 1), own.slice(1)) : []
    const changes = paired(kind, surplus(old, own).filter(isComparable), [
      ...varying,
      ...surplus(own, old).filter(isComparable),
    ])
    // A token may happen to be masked in full in both runs of one release, and only in part in the other's.
    const hasTokens = [old, own].some(
      ([a = [], b = a]) => surplus([a], [b]).length + surplus([b], [a]).length > 0,
    )
    return changes
      .filter(
        ({ before, after }) =>
          !hasTokens || (before !== "" && after !== "") || !(before + after).includes(masked),
      )
      .filter(({ after }) => varying.length === 0 || (after !== "" && !varying.includes(after)))
  })
  const isAboutOrder = ({ before, after }: ChangedValue): boolean =>
    (before || after).startsWith("Order of entries")
  const isReordered = ({ before, after }: ChangedValue): boolean =>
    before.split(/[:,]/).sort().join() === after.split(/[:,]/).sort().join()
  const target = (line: string): string | undefined => line.split(" → ").at(-1)
  const isInText = ({ before, after }: ChangedValue): boolean =>
    target(before) === target(after) || ((before === "" || after === "") && text.length > 0)
  return [
    ...text.filter((change) => !isAboutOrder(change) || isReordered(change)),
    ...data,
    ...links.filter((change) => !isInText(change)),
  ]
}

/** A response cannot be read if its page is left at once, so only the endpoints that every run has read are compared. */
function isKnownToAll(line: string, runs: readonly (readonly string[])[]): boolean {
  const [endpoint] = /^[A-Z]+ \/\S* /.exec(line) ?? []
  return endpoint === undefined || runs.every((lines) => lines.some((other) => other.startsWith(endpoint)))
}

/** Pairs each removed line with the added one that resembles it most. */
function paired(kind: Kind, removed: readonly string[], added: readonly string[]): readonly ChangedValue[] {
  const open = added.slice(0, maxLinesToPair)
  const take = (index: number): string => (index < 0 ? "" : (open.splice(index, 1)[0] ?? ""))
  const numbers = removed.slice(0, maxLinesToPair).map((before) => ({
    before,
    after: take(open.findIndex((line) => withoutNumbers(line) === withoutNumbers(before))),
  }))
  const changes = numbers.map(({ before, after }): ChangedValue => {
    if (after !== "") return { kind: kind === "link" ? kind : "number", before, after }
    const scores = open.map((line) => resemblance(before, line))
    return {
      kind,
      before,
      after: take(scores.findIndex((score) => score >= 0.4 && score === Math.max(...scores))),
    }
  })
  return [...changes, ...open.map((after) => ({ kind, before: "", after }))]
}

/** The share of the longer text that both begin or end with. */
function resemblance(a: string, b: string): number {
  const shorter = Math.min(a.length, b.length)
  let [start, end] = [0, 0]
  while (start < shorter && a[start] === b[start]) start++
  while (start + end < shorter && a.at(-1 - end) === b.at(-1 - end)) end++
  return (start + end) / Math.max(a.length, b.length)
}
