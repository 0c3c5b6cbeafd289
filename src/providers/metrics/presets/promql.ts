import type { Matcher } from "../../../core/external/selectors.ts"
import type { Duration } from "../../../core/model/time.ts"
import { literal, wordOf } from "../promql-query.ts"
import { endpointLabels, outcomeLabels, type RequestHistogram } from "./histograms.ts"

/** The series of one side. With `resource`, only those of the targets whose `target_info` matches it. */
export type Selection = { readonly own: readonly Matcher[]; readonly resource?: readonly Matcher[] }

/** A histogram as it is stored. */
export type Stored = RequestHistogram & { readonly isNative: boolean }

/** Long enough for the previous sample of a series that is scraped or pushed rarely. */
const lookback = "10m"

export const equal = (label: string, value: string): Matcher => ({ label, operator: "=", value })

export const anyOf = (label: string, values: readonly string[]): Matcher => ({
  label,
  operator: "=~",
  value: values
    .map((value) => value.replace(/[\\^$*?()[\]{}|]/g, "\\$&"))
    .map(literal)
    .join("|"),
})

/** Values are quoted again, so they cannot alter a query. */
export const selectorOf = (matchers: readonly Matcher[]): string =>
  `{${matchers.map(({ label, operator, value }) => `${wordOf(label)}${operator}${JSON.stringify(value)}`)}}`

export const seriesName = ({ name, isNative }: Stored): string => (isNative ? name : `${name}_bucket`)

/** Matches one series of each classic or native histogram with one of these names. */
export const totalsOf = (names: readonly string[]): readonly Matcher[] => [
  anyOf("__name__", names),
  anyOf("le", ["+Inf", ""]),
]

export const lastOf = (matchers: readonly Matcher[], range: Duration): string =>
  `last_over_time(${selectorOf(matchers)}[${range}ms])`

export const countBy = (labels: readonly string[], query: string): string =>
  `count by (${labels.map(wordOf)}) (${query})`

export const targetInfo = equal("__name__", "target_info")

/** The last samples within the range, except those of the series that `except` selects. */
export function latest(
  metric: readonly Matcher[],
  { own, resource }: Selection,
  range: Duration,
  except?: Selection,
): string {
  const all = lastOf([...metric, ...own], range)
  const selected = resource
    ? `(${all} and on(job, instance) ${lastOf([targetInfo, ...resource], range)})`
    : all
  return except ? `(${selected} unless ${latest(metric, except, range)})` : selected
}

export const earlier = (selector: string, range: Duration): string =>
  `last_over_time(${selector}[${lookback}] offset ${range}ms)`

/** Exact counts: increase() extrapolates, and misses the first sample of a new series, such as the first errors. */
export const growth = (now: string, before: string, fromZero: string = now): string =>
  `((${now} - ${before}) >= 0 or ${fromZero})`

/**
 * The requests in the range, by outcome and endpoint. A new or reset series counts from zero, unless the baseline
 * is new too, as after a long outage of scraping.
 */
export function increase(
  histogram: Stored,
  side: Selection,
  range: Duration,
  { except, baselineBefore }: { readonly except: Selection | undefined; readonly baselineBefore: string },
): string {
  const metric = [equal("__name__", seriesName(histogram))]
  const now = latest(metric, side, range, except)
  const before = earlier(selectorOf([...metric, ...side.own]), range)
  const fromZero = `(${now} and on() count(${baselineBefore}))`
  const counted = histogram.isNative
    ? `((${now} - ${before}) and histogram_count(${now}) >= histogram_count(${before}) or ${fromZero})`
    : growth(now, before, fromZero)
  const labels = ["le", ...outcomeLabels(histogram), ...endpointLabels(histogram)]
  return `sum by (${labels.map(wordOf)}) ${counted}`
}

/** `increase(selector[${window}])` */
const windowIncrease = /\bincrease\(\s*([\w:]*(?:\{(?:[^"}]|"(?:[^"\\]|\\.)*")*\})?)\s*\[\$\{window\}\]\s*\)/g

/** increase() needs two samples within its window, but an interval of an analysis may have only one. */
export const withExactCounts = (query: string, range: Duration): string =>
  query.replace(windowIncrease, (_, selector: string) =>
    growth(`last_over_time(${selector}[${range}ms])`, earlier(selector, range)),
  )
