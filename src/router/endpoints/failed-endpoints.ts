/** Maximum endpoints of one route whose failures are counted. */
export const maxFailedEndpoints = 20
/** The weight that a failure keeps with each later failure of the route. */
const decay = 0.99

/** `weight` was last updated at the route's failure with the number `last`. */
type Entry = { count: number; weight: number; last: number }

/**
 * Counts failures by endpoint. A new endpoint replaces the one with the fewest recent failures, so neither
 * an old incident nor scattered failures hide an endpoint that keeps failing.
 */
export class FailedEndpoints {
  readonly #entries = new Map<string, Entry>()
  #failures = 0

  add(name: string): void {
    this.#failures += 1
    const entry = this.#entries.get(name) ?? this.#insert(name)
    entry.count += 1
    entry.weight = this.#weightOf(entry) + 1
    entry.last = this.#failures
  }

  /** Ordered by recent failures, most first; undefined before the first failure. */
  toJSON(): Readonly<Record<string, number>> | undefined {
    if (this.#entries.size === 0) return undefined
    const ranked = [...this.#entries].sort(([, a], [, b]) => this.#weightOf(b) - this.#weightOf(a))
    return Object.fromEntries(ranked.map(([name, { count }]) => [name, count]))
  }

  #insert(name: string): Entry {
    if (this.#entries.size >= maxFailedEndpoints) this.#evict()
    const entry: Entry = { count: 0, weight: 0, last: this.#failures }
    this.#entries.set(name, entry)
    return entry
  }

  #evict(): void {
    let lightest = ""
    let minWeight = Number.POSITIVE_INFINITY
    for (const [name, entry] of this.#entries) {
      const weight = this.#weightOf(entry)
      if (weight >= minWeight) continue
      lightest = name
      minWeight = weight
    }
    this.#entries.delete(lightest)
  }

  #weightOf({ weight, last }: Entry): number {
    return weight * decay ** (this.#failures - last)
  }
}
