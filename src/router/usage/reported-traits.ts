import { examined, type Traits } from "../../core/responses/traits.ts"
import { hashOf } from "../endpoints/sightings.ts"

const maxTraits = 80

/**
 * The traits of a sampled response in the form in which they leave the router: few enough for its statistics, and
 * with hashed scopes, which are JSON paths. A scope that lost a trait is left out, or the trait would look absent.
 */
export function reportedTraits(parts: readonly (Traits | undefined)[]): Traits {
  const all = parts.flatMap((part) => part?.traits ?? [])
  const ranked = [
    ...all.filter(({ kind }) => kind !== "field"),
    ...all.filter(({ kind }) => kind === "field"),
  ]
  const incomplete = new Set(ranked.slice(maxTraits).map(({ scope }) => scope))
  const scopes = parts.flatMap((part) => part?.scopes ?? []).filter((scope) => !incomplete.has(scope))
  return {
    traits: ranked
      .slice(0, maxTraits)
      .map(({ scope, ...trait }) => (scope === undefined ? trait : { ...trait, scope: hashed(scope) })),
    scopes: [examined.content, ...scopes.slice(0, maxTraits).map(hashed)],
  }
}

const hashed = (scope: string): string => (hashOf(scope) >>> 8).toString(36)
