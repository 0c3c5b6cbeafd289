import { segmentWords } from "../../core/model/word-lists.ts"
import { isLocale, prefix, words } from "../../core/responses/path-segments.ts"
import { copyOf } from "./copy-of.ts"
import { hashOf } from "./sightings.ts"

const limits = { tenants: 8, words: 200 }

/** Recognizes paths such as `/acme/invoices`, in which the same word follows many different first segments. */
export class TenantSections {
  readonly #sections = new Set<string>()
  /** By second segment, the hashes of the first segments that it has followed. */
  readonly #candidates = new Map<string, Set<number>>()

  get isEmpty(): boolean {
    return this.#sections.size === 0
  }

  has(first: string, second: string): boolean {
    return this.#sections.has(second) && mayBeTenant(first)
  }

  learn(first: string, second: string): void {
    if (this.#sections.has(second) || this.#sections.size >= limits.words) return
    if (second === "" || !words.test(second) || segmentWords.verb.pattern.test(second) || !mayBeTenant(first))
      return
    if (this.#candidates.size >= limits.words) this.#candidates.clear()
    const firsts = this.#candidates.get(second) ?? new Set()
    if (firsts.size === 0) this.#candidates.set(copyOf(second), firsts)
    if (firsts.add(hashOf(first)).size >= limits.tenants) this.#sections.add(copyOf(second))
  }
}

const mayBeTenant = (segment: string): boolean =>
  segment !== "" && !isLocale(segment) && !prefix.test(segment)
