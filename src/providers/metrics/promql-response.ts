import type { InstanceId } from "../../core/model/ids.ts"
import { boundOf } from "../../core/model/selector.ts"
import type { Instant } from "../../core/model/time.ts"
import { NoData } from "../../ports/metrics.ts"
import type { NativeBucket } from "./native-histogram.ts"
import { isRecord } from "./source-request.ts"

/** One value of a series, with its bucket's bound and its instance where the labels name them. */
export type Point = {
  readonly value: number
  readonly le: number | undefined
  readonly instance: InstanceId | undefined
  /** The buckets of a native histogram, whose value is the total count. */
  readonly buckets?: readonly NativeBucket[]
}

/**
 * Reads a response from Prometheus' HTTP API: the values within the window, each with its instance if a label
 * names one. Throws `NoData` without any finite number, and another error on other content.
 */
export function readResponse(
  response: unknown,
  window: { readonly oldest: Instant; readonly newest: Instant },
  instances: readonly InstanceId[] = [],
): readonly Point[] {
  const reported = pointsOf(response, instances)
  if (reported.length === 0) throw new NoData("the query matches no series")
  const current = reported.filter(
    ({ seconds }) => seconds * 1_000 >= window.oldest && seconds * 1_000 <= window.newest,
  )
  const points = current.flatMap(({ seconds: _, text, ...labels }) => {
    // Prometheus writes NaN and infinities as words; neither is a measurement.
    const value = text.trim() === "" ? Number.NaN : Number(text)
    return Number.isFinite(value) ? [{ value, ...labels }] : []
  })
  if (points.length > 0) return points
  if (current.length > 0)
    throw new NoData(`its value is ${JSON.stringify(current[0]?.text)}, which is not a number`)
  const at = new Date((reported[0]?.seconds ?? 0) * 1_000).toISOString()
  throw new NoData(`its values are from ${at}, not from this interval`)
}

/** The error message in a response, if there is one. */
export function readProblem(body: string): string | undefined {
  try {
    const response: unknown = JSON.parse(body)
    return isRecord(response) && typeof response.error === "string" ? response.error.slice(0, 300) : undefined
  } catch {
    return undefined
  }
}

type ParsedSample = Omit<Point, "value"> & { readonly seconds: number; readonly text: string }

/** The labels that apply to all values of a series. */
type Labels = Pick<Point, "le" | "instance">

function pointsOf(response: unknown, instances: readonly InstanceId[]): readonly ParsedSample[] {
  const labelsOf = (series: Record<string, unknown>): Labels => ({
    le: leOf(series),
    instance: instanceOf(series, instances),
  })
  if (!isRecord(response))
    throw new Error("the response is not in the Prometheus API format; check the source's url")
  if (response.status !== "success")
    throw new Error(`it refused the query: ${String(response.error).slice(0, 300)}`)
  refusePartial(response)
  const data = response.data
  if (!isRecord(data)) throw new Error("the response has no data")
  switch (data.resultType) {
    case "matrix":
      return seriesOf(data.result).flatMap((series) => {
        const labels = labelsOf(series)
        return [
          ...listOf(series.values ?? []).map((value) => point(value, labels)),
          ...listOf(series.histograms ?? []).map((value) => nativePoint(value, labels)),
        ]
      })
    case "vector":
      return seriesOf(data.result).map((series) =>
        series.histogram === undefined
          ? point(series.value, labelsOf(series))
          : nativePoint(series.histogram, labelsOf(series)),
      )
    case "scalar":
      return [point(data.result, { le: undefined, instance: undefined })]
    default:
      throw new Error(`the query returns a ${String(data.resultType)}, not a numeric time series`)
  }
}

/**
 * VictoriaMetrics marks partial responses; Thanos and Prometheus add warnings, but also about the query
 * itself.
 */
export function refusePartial({ isPartial, warnings }: Record<string, unknown>): void {
  const lost = Array.isArray(warnings)
    ? warnings.find((one) => !String(one).startsWith("PromQL "))
    : undefined
  if (isPartial !== true && lost === undefined) return
  const why = lost === undefined ? "part of its storage did not respond" : String(lost).slice(0, 200)
  throw new NoData(`the response is incomplete: ${why}`)
}

function point(value: unknown, labels: Labels): ParsedSample {
  if (Array.isArray(value) && typeof value[0] === "number" && typeof value[1] === "string")
    return { seconds: value[0], text: value[1], ...labels }
  throw new Error("the response has a malformed sample")
}

/** `[time, { count, buckets: [[rule, left, right, count], …] }]`, with numbers as text. */
export function nativeSampleOf(sample: unknown): Omit<ParsedSample, keyof Labels> {
  const [seconds, histogram] = Array.isArray(sample) ? sample : []
  if (typeof seconds !== "number" || !isRecord(histogram))
    throw new Error("the response has a malformed histogram")
  const buckets = listOf(histogram.buckets ?? []).map((bucket) => {
    const [, left = Number.NaN, right = Number.NaN, count = Number.NaN] = listOf(bucket).map(edgeOf)
    if ([left, right, count].some(Number.isNaN))
      throw new Error("the response has a malformed histogram bucket")
    return { left, right, count }
  })
  return { seconds, text: String(histogram.count), buckets }
}

const nativePoint = (sample: unknown, labels: Labels): ParsedSample => ({
  ...nativeSampleOf(sample),
  ...labels,
})

const edgeOf = (text: unknown): number => (text === "-Inf" ? Number.NEGATIVE_INFINITY : boundOf(String(text)))

function leOf({ metric }: Record<string, unknown>): number | undefined {
  const le = isRecord(metric) ? metric.le : undefined
  if (typeof le !== "string") return undefined
  return boundOf(le)
}

/** Undefined if the labels name no instance, or several. */
function instanceOf(
  { metric }: Record<string, unknown>,
  instances: readonly InstanceId[],
): InstanceId | undefined {
  const labels = isRecord(metric) ? Object.values(metric) : []
  const named = instances.filter((id) =>
    labels.some((label) => typeof label === "string" && (label === id || label.startsWith(`${id}:`))),
  )
  return named.length === 1 ? named[0] : undefined
}

const seriesOf = (value: unknown): readonly Record<string, unknown>[] =>
  listOf(value).map((series) => {
    if (isRecord(series)) return series
    throw new Error("the response has a malformed series")
  })

function listOf(value: unknown): readonly unknown[] {
  if (Array.isArray(value)) return value
  throw new Error("the response has no list of results")
}
