import type { MetricKeys } from "./strategy.ts"

/** The accepted values of a metric. */
export type Limits = { readonly min?: number | undefined; readonly max?: number | undefined }

/** Undefined if the limits do not show which direction is worse. A rate's natural bound says nothing. */
export function worseOf({ min, max }: Limits): "up" | "down" | undefined {
  if (max !== undefined && !min) return "up"
  return min !== undefined && (max === undefined || max === 1 || max === 100) ? "down" : undefined
}

export const unknownDirection =
  "it does not show whether higher or lower values are worse; add the metric to metrics.list with worse: up or down"

/** Collects metrics, with one source for each Prometheus. */
export class MetricList {
  readonly sources: Record<string, { readonly type: "prometheus"; readonly url: string }> = {}
  readonly list: Record<string, object> = {}

  /** Changes a built-in metric, such as `error_rate`. */
  change(name: string, keys: object): void {
    this.list[name] = keys
  }

  /** Adds a query with its accepted values; returns its key, for the report. */
  add(
    given: string,
    {
      url,
      query,
      worse,
      min,
      max,
    }: Limits & { readonly url: string; readonly query: string; readonly worse: "up" | "down" },
  ): string {
    const name = this.#free(nameOf(given))
    this.list[name] = {
      source: this.#sourceAt(url),
      query,
      worse,
      critical: true,
      ...(min === undefined ? {} : { min }),
      ...(max === undefined ? {} : { max }),
    }
    return `metrics.list.${name}, where Immunity's pods have the labels that its query selects`
  }

  get keys(): MetricKeys | undefined {
    if (Object.keys(this.list).length === 0) return undefined
    const hasSources = Object.keys(this.sources).length > 0
    return { ...(hasSources ? { sources: this.sources } : {}), list: this.list }
  }

  #sourceAt(url: string): string {
    const known = Object.entries(this.sources).find(([, source]) => source.url === url)?.[0]
    if (known !== undefined) return known
    const count = Object.keys(this.sources).length
    const name = count === 0 ? "prometheus" : `prometheus_${count + 1}`
    this.sources[name] = { type: "prometheus", url }
    return name
  }

  #free(name: string, n = 1): string {
    const tried = n === 1 ? name : `${name}_${n}`
    return tried in this.list ? this.#free(name, n + 1) : tried
  }
}

/** `CPU usage (%)` → `cpu_usage`. */
const nameOf = (given: string): string =>
  given
    .toLowerCase()
    .replaceAll(/[^a-z0-9]+/g, "_")
    .slice(0, 50)
