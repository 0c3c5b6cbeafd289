import { looksChanged, rulesFor, showsNewFailure } from "../../core/responses/trait-rules.ts"
import { absent, maxTraits, type TraitId, type Traits, traitFeature } from "../../core/responses/traits.ts"
import { type FeatureCounts, increment } from "../endpoints/feature-counts.ts"

type Entry = TraitId & {
  readonly scope: string | undefined
  /** Responses by state, for each pool. */
  readonly states: readonly FeatureCounts[]
  isReported: boolean
}

/** The entries that all tables of a route may still add, and report. */
export type Capacity = { entries: number; reported: number }

export const fullCapacity = (): Capacity => ({ entries: maxTraits, reported: 200 })

const maxPerEndpoint = 1_000
/** A field that the baseline's first responses lack is optional, so it needs no entry. */
const firstResponses = 3

/**
 * Counts the traits of one endpoint's responses. A trait leaves the router only once it looks changed, so the names
 * of all other fields, which may be personal, are never stored.
 */
export class TraitTable {
  /** The endpoint's counts, by the index of the pool. */
  readonly #reported: readonly FeatureCounts[]
  readonly #capacity: Capacity
  readonly #entries = new Map<string, Entry>()
  /** The responses that had a scope, for each pool. */
  readonly #scopes = new Map<string, number[]>()

  constructor(reported: readonly FeatureCounts[], capacity: Capacity) {
    this.#reported = reported
    this.#capacity = capacity
  }

  /** `pool` and `baseline` are indexes. */
  add({ traits, scopes }: Traits, pool: number, baseline: number): void {
    const seen = new Map<Entry, string>()
    for (const trait of traits) {
      const key = `${trait.kind} ${trait.name}`
      const entry = this.#entries.get(key) ?? this.#create(key, trait, baseline)
      if (entry) seen.set(entry, trait.state)
    }
    const inScope = new Set(scopes)
    if (inScope.size > 0)
      for (const entry of this.#entries.values())
        if (entry.scope !== undefined && inScope.has(entry.scope) && !seen.has(entry)) seen.set(entry, absent)
    for (const [entry, state] of seen) this.#count(entry, state, pool, baseline)
    for (const scope of scopes) this.#countScope(scope, pool)
  }

  /** Forgets the counts that were not reported, because those of different weights must not be mixed. */
  startStep(): void {
    this.#scopes.clear()
    for (const [key, { isReported }] of this.#entries)
      if (!isReported && this.#entries.delete(key)) this.#capacity.entries += 1
  }

  #create(key: string, { kind, name, scope }: Traits["traits"][number], baseline: number): Entry | undefined {
    const earlier = scope === undefined ? undefined : this.#scopes.get(scope)
    if (kind === "field" && (earlier?.[baseline] ?? 0) >= firstResponses) return undefined
    if (this.#capacity.entries <= 0 || this.#entries.size >= maxPerEndpoint) return undefined
    this.#capacity.entries -= 1
    const states = this.#reported.map(
      (_, pool): FeatureCounts => (earlier?.[pool] ? { [absent]: earlier[pool] } : {}),
    )
    const entry = { kind, name, scope, states, isReported: false }
    this.#entries.set(key, entry)
    return entry
  }

  #countScope(scope: string, pool: number): void {
    const known = this.#scopes.get(scope)
    if (!known && (this.#capacity.entries <= 0 || this.#scopes.size >= maxPerEndpoint)) return
    const counts = known ?? this.#reported.map(() => 0)
    counts[pool] = (counts[pool] ?? 0) + 1
    this.#scopes.set(scope, counts)
  }

  #count(entry: Entry, state: string, pool: number, baseline: number): void {
    const own = entry.states[pool]
    if (!own) return
    increment(own, state)
    // Only a response of the baseline can show that a change is not a change of the data, which both would share.
    if (!entry.isReported && pool === baseline && this.#capacity.reported > 0 && isChanged(entry, own)) {
      entry.isReported = true
      this.#capacity.reported -= 1
    }
    if (!entry.isReported) return
    for (const [index, reported] of this.#reported.entries())
      for (const [name, count] of Object.entries(entry.states[index] ?? {}))
        reported[traitFeature(entry, name)] = count
  }
}

const isChanged = (entry: Entry, baseline: FeatureCounts): boolean =>
  entry.states.some(
    (canary) =>
      canary !== baseline &&
      !hasOneState(canary, baseline) &&
      rulesFor(entry).some(
        (rule) =>
          looksChanged(rule, { canary, baseline }) || showsNewFailure(entry, rule, { canary, baseline }),
      ),
  )

const hasOneState = (canary: FeatureCounts, baseline: FeatureCounts): boolean =>
  Object.keys({ ...canary, ...baseline }).length === 1
