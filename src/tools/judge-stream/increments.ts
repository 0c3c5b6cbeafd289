import type { Header, Obs } from "./contract.ts"

const fields = ["errors", "total", "events", "exposure"] as const

/**
 * Turns cumulative counters into increments by metric, role and instance. A lower value means a restart from
 * 0; the first reading is a baseline.
 */
export class Increments {
  readonly #cumulative: ReadonlySet<string>
  readonly #last = new Map<string, Obs>()

  constructor(header: Header) {
    this.#cumulative = new Set(
      header.metrics.filter(({ temporality }) => temporality === "cumulative").map(({ name }) => name),
    )
  }

  /** The increment; undefined for a baseline. */
  of(obs: Obs): Obs | undefined {
    if (!this.#cumulative.has(obs.metric)) return obs
    const key = JSON.stringify([obs.metric, obs.role, obs.instance])
    const before = this.#last.get(key)
    this.#last.set(key, obs)
    if (!before) return undefined
    const pairs = [
      ...fields.map((name) => [obs[name] ?? 0, before[name] ?? 0] as const),
      ...(obs.counts ?? []).map((count, i) => [count, before.counts?.[i] ?? 0] as const),
    ]
    return pairs.some(([current, then]) => current < then) ? obs : less(obs, before)
  }
}

function less(current: Obs, before: Obs): Obs {
  const rest = Object.fromEntries(
    fields.flatMap((name) =>
      current[name] === undefined ? [] : [[name, current[name] - (before[name] ?? 0)]],
    ),
  )
  const counts = current.counts?.map((count, i) => count - (before.counts?.[i] ?? 0))
  return { ...current, ...rest, ...(counts ? { counts } : {}) }
}
