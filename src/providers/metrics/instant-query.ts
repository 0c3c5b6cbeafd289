import type { Credentials } from "../../core/model/policy.ts"
import type { Instant } from "../../core/model/time.ts"
import { credentialHeaders } from "./credentials.ts"
import type { NativeBucket } from "./native-histogram.ts"
import { wholeAndNew } from "./prometheus.ts"
import { nativeSampleOf, readProblem, refusePartial } from "./promql-response.ts"
import type { KeyOf } from "./query-system.ts"
import { withSource } from "./source-error.ts"
import { defaultLimits, isRecord, jsonOf, readBaseUrl, sendRequest } from "./source-request.ts"

export type Labels = Readonly<Record<string, string>>

/** The value of a series. */
export type Sample = {
  readonly labels: Labels
  readonly value: number
  /** The buckets of a native histogram, whose value is the total count. */
  readonly buckets?: readonly NativeBucket[] | undefined
  /** For a range selector, whose value is the number of samples: their times. */
  readonly times?: readonly Instant[]
}

export type Query = (text: string) => Promise<readonly Sample[]>

/** Evaluates PromQL at one time, and keeps the labels of the result. */
export const queryAt =
  (source: Credentials & { readonly url: string }, keyOf: KeyOf, at: Instant, signal: AbortSignal): Query =>
  async (query) => {
    const { url, host } = readBaseUrl(source.url, "Prometheus")
    try {
      const form = String(new URLSearchParams({ query, time: String(at / 1_000), ...wholeAndNew }))
      const request = {
        method: "POST",
        accept: "application/json",
        headers: credentialHeaders(source, keyOf),
        form,
      } as const
      const response = await sendRequest(
        `${url}/api/v1/query`,
        request,
        { ...defaultLimits, timeoutMs: 15_000 },
        signal,
      )
      if (response.status === 401 || response.status === 403)
        throw new Error(
          `HTTP ${response.status}; provide valid credentials in IMMUNITY_METRICS_KEY, or on a server with --key`,
        )
      if (response.status !== 200) throw new Error(readProblem(response.text) ?? `HTTP ${response.status}`)
      const body = jsonOf(response)
      if (!isRecord(body) || !isRecord(body.data) || !Array.isArray(body.data.result))
        throw new Error("the response is not in the Prometheus API format; check the URL")
      refusePartial(body)
      return body.data.result.map(sampleOf)
    } catch (error) {
      throw withSource(`cannot query Prometheus at ${host}`, error)
    }
  }

function sampleOf(series: unknown): Sample {
  if (!isRecord(series) || !isRecord(series.metric)) throw new Error("the response has a malformed series")
  const labels = series.metric as Labels
  const range = series.values ?? series.histograms
  if (Array.isArray(range))
    return { labels, value: range.length, times: range.map((sample) => 1_000 * Number(sample?.[0])) }
  const { text, buckets } =
    series.histogram === undefined
      ? { text: Array.isArray(series.value) ? series.value[1] : undefined, buckets: undefined }
      : nativeSampleOf(series.histogram)
  if (!Number.isFinite(Number(text))) throw new Error("the response has a malformed sample")
  return { labels, value: Number(text), buckets }
}
