import { instanceLabel } from "../../core/model/instance-label.ts"
import type { SeriesByName, SeriesQuery } from "../../ports/metrics.ts"
import { credentialHeaders } from "./credentials.ts"
import { wordOf } from "./promql-query.ts"
import type { KeyOf } from "./query-system.ts"
import { isRecord, jsonOf, type RequestLimits, readBaseUrl, sendRequest } from "./source-request.ts"

const step = 60_000
/** An application shows some hundred series; more would be those of a whole cluster. */
const maxSeries = 20_000
const responseBytes = 64 * 1024 * 1024

/** All series of some instances, under names without the labels that tell instances apart. */
export async function allSeries(
  { metric, instances, from, to }: SeriesQuery,
  keyOf: KeyOf,
  limits: RequestLimits,
  signal: AbortSignal,
): Promise<SeriesByName> {
  const { source } = metric
  if (source.type !== "prometheus") throw new Error(`metric ${metric.name} does not use a Prometheus source`)
  if (instances.length === 0) return {}
  const { url, host } = readBaseUrl(source.url, "Prometheus")
  const label = instanceLabel(source.query)
  const form = new URLSearchParams({
    query: `{${label}=~"(?:${instances.join("|")})(?::.*)?",__name__!~".+_bucket"}`,
    start: String(from / 1_000),
    end: String(to / 1_000),
    step: String(step / 1_000),
  })
  const what = {
    method: "POST",
    accept: "application/json",
    headers: credentialHeaders(source, keyOf),
    form: form.toString(),
  } as const
  const response = await sendRequest(`${url}/api/v1/query_range`, what, { ...limits, responseBytes }, signal)
  const body = jsonOf(response)
  const found = isRecord(body) && isRecord(body.data) ? body.data.result : undefined
  if (response.status !== 200 || !Array.isArray(found))
    throw new Error(`Prometheus at ${host} returned HTTP ${response.status}`)
  if (found.length > maxSeries)
    throw new Error(
      `Prometheus at ${host} has ${found.length} series of these instances, more than ${maxSeries}`,
    )
  return together(found, instances, { from, to })
}

type Sum = { readonly total: number; readonly count: number }

function together(
  found: readonly unknown[],
  instances: readonly string[],
  { from, to }: { readonly from: number; readonly to: number },
): SeriesByName {
  const minutes = Math.floor((to - from) / step)
  const sums = new Map<string, Sum[]>()
  for (const one of found) {
    if (!isRecord(one) || !isRecord(one.metric) || !Array.isArray(one.values)) continue
    const name = nameOf(one.metric, instances)
    const isCounter = /_(total|count|sum)$/.test(String(one.metric.__name__))
    const levels = new Map(
      one.values.map(([at, value]) => [Math.round((Number(at) * 1_000 - from) / step), Number(value)]),
    )
    const all = sums.get(name) ?? Array.from({ length: minutes }, () => ({ total: 0, count: 0 }))
    sums.set(
      name,
      all.map((sum, i) => {
        const current = levels.get(i + 1)
        const before = levels.get(i)
        // A counter that fell began again, so its growth is unknown.
        const value = isCounter ? growth(before, current) : current
        if (value === undefined || !Number.isFinite(value)) return sum
        return { total: sum.total + value, count: sum.count + 1 }
      }),
    )
  }
  return Object.fromEntries(
    [...sums].flatMap(([name, all]) => {
      const seen = all.filter(({ count }) => count > 0)
      return seen.length === 0 ? [] : [[name, seen.map(({ total, count }) => total / count)]]
    }),
  )
}

const growth = (before: number | undefined, now: number | undefined): number | undefined =>
  before === undefined || now === undefined || now < before ? undefined : now - before

/** `orders_total{type="card"}`: without labels whose value names an instance, so that both versions share it. */
function nameOf(labels: Record<string, unknown>, instances: readonly string[]): string {
  const kept = Object.entries(labels).filter(
    ([label, value]) => label !== "__name__" && !instances.some((id) => String(value).includes(id)),
  )
  const written = kept.map(([label, value]) => `${wordOf(label)}=${JSON.stringify(value)}`).sort()
  const name = wordOf(String(labels.__name__))
  if (name.startsWith('"')) return `{${[name, ...written].join(",")}}`
  return `${name}${written.length === 0 ? "" : `{${written.join(",")}}`}`
}
