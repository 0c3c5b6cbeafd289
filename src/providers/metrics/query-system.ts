import type { MetricPolicy, MetricSourcePolicy } from "../../core/model/policy.ts"
import type { Instant } from "../../core/model/time.ts"
import { type MetricQuery, type MetricsSource, NoData } from "../../ports/metrics.ts"
import { observationOf } from "./observation-of-values.ts"
import { queryEachInstance } from "./per-instance.ts"
import { withSource } from "./source-error.ts"
import {
  defaultLimits,
  type HttpReply,
  type Request,
  type RequestLimits,
  readBaseUrl,
  sendRequest,
} from "./source-request.ts"
import { factorOf } from "./unit.ts"

/** The key that the server keeps under this name for requests to `url`. Throws with the fix. */
export type KeyOf = (name: string, url: string) => string

export type SystemPolicy = Extract<MetricSourcePolicy, { readonly type: "system" }>

/** One query about all instances of a side. */
export type SystemQuery = {
  readonly text: string
  readonly kind: MetricPolicy["kind"]
  readonly source: SystemPolicy
  /** The source's address without a trailing slash. */
  readonly url: string
  /** Empty if the source has none. */
  readonly key: string
  readonly instances: readonly string[]
  readonly from: Instant
  readonly to: Instant
  /** Resolves to a response with status 200. */
  readonly send: (url: string, what: Request) => Promise<HttpReply>
}

/** `at` is absent if the system itself keeps to the interval. */
export type InstanceValue = { readonly instance: string; readonly value: unknown; readonly at?: Instant }

/** How long to back off if a rate-limit response specifies no delay. */
const defaultBackoffSeconds = 60

/** A source that returns per-instance values for a cohort in one query. Sends nothing while rate limited. */
export function querySystem(
  name: string,
  observe: (query: SystemQuery) => Promise<readonly InstanceValue[]>,
  keyOf: KeyOf,
  changed: Partial<RequestLimits> = {},
): MetricsSource {
  const limits = { ...defaultLimits, ...changed }
  const refusedUntil = new Map<string, number>()
  return {
    async observe(metricQuery, signal) {
      const { metric, cohort, from, to } = metricQuery
      const { source } = metric
      if (source.type !== "system")
        throw new Error(`metric ${metric.name} does not use ${name} as its source`)
      if (cohort.instances.length === 0) return undefined
      const { url, host } = readBaseUrl(source.url, name)
      const send = async (address: string, what: Request): Promise<HttpReply> => {
        const pause = Math.ceil(((refusedUntil.get(host) ?? 0) - Date.now()) / 1_000)
        if (pause > 0) throw new Error(tooMany(pause))
        const response = await sendRequest(address, what, limits, signal)
        if (response.status === 429) {
          const seconds = secondsOf(response.retryAfter)
          refusedUntil.set(host, Date.now() + seconds * 1_000)
          throw new Error(tooMany(seconds))
        }
        if (source.key !== undefined && (response.status === 401 || response.status === 403))
          throw new Error(
            `the key ${source.key} was rejected; store a valid one: immunity metrics key ${source.key} ${url} < file-with-the-key`,
          )
        if (response.status !== 200)
          throw new Error(`it returned HTTP ${response.status}: ${excerpt(response.text)}`)
        return response
      }
      const valuesOf = async (text: string): Promise<ReadonlyMap<string, readonly number[]>> => {
        const key = source.key === undefined ? "" : keyOf(source.key, source.url)
        const query = {
          text,
          kind: metric.kind,
          source,
          url,
          key,
          instances: cohort.instances,
          from,
          to,
          send,
        }
        return byInstance(await observe(query), metricQuery)
      }
      try {
        const [all, bad] = await Promise.all([
          valuesOf(source.query),
          source.bad === undefined ? undefined : valuesOf(source.bad),
        ])
        const factor = factorOf(metric.kind, source.query, source.unit)
        return await queryEachInstance(cohort.instances, async (instance) => {
          const values = all.get(instance)
          if (!values) throw new NoData(`no values for ${instance} in this interval`)
          // Of an instance with requests, none were bad where `bad` finds nothing.
          return observationOf(metricQuery, values, bad?.get(instance) ?? [], factor)
        })
      } catch (error) {
        throw withSource(`${name} at ${host} returned no data for ${metric.name}`, error)
      }
    },
  }
}

/** Puts the instances into the query in the system's own notation. */
export function withInstances(
  { text, instances }: SystemQuery,
  write: (instances: readonly string[]) => string,
): string {
  const odd = instances.find((id) => !/^[A-Za-z0-9_.:/-]+$/.test(id))
  if (odd !== undefined)
    throw new Error(`the instance id ${JSON.stringify(odd)} contains characters that are unsafe in a query`)
  return text.replaceAll(`\${instance}`, () => write(instances))
}

/** The numbers within the interval; its end belongs to the next one, so that none counts twice. */
function byInstance(
  found: readonly InstanceValue[],
  { from, to }: MetricQuery,
): ReadonlyMap<string, readonly number[]> {
  const values = new Map<string, number[]>()
  for (const { instance, value, at = from } of found)
    if (typeof value === "number" && Number.isFinite(value) && at >= from && at < to)
      values.set(instance, [...(values.get(instance) ?? []), value])
  return values
}

const tooMany = (seconds: number): string => `rate limited for ${seconds}s; increase the source's \`every\``

/** Seconds, or a date as HTTP writes it. */
function secondsOf(retryAfter: string | undefined): number {
  const seconds = Number(retryAfter ?? defaultBackoffSeconds)
  const pause = Number.isNaN(seconds) ? (Date.parse(retryAfter ?? "") - Date.now()) / 1_000 : seconds
  return Number.isFinite(pause) ? Math.max(1, Math.ceil(pause)) : defaultBackoffSeconds
}

const excerpt = (text: string): string => text.replace(/\s+/g, " ").trim().slice(0, 200) || "nothing"
