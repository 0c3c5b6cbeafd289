/**
 * One property of a live response, such as the type of a field. Live requests differ, so releases are compared by
 * how often each state occurs instead of response by response. No part of a trait is a value from the response.
 */
export type Trait = {
  readonly kind: TraitKind
  /** A JSON path, a sign of failed rendering, or a header with the part of it that is meant. */
  readonly name: string
  readonly state: string
  /** A response that has this scope but not the trait counts as `absent`. */
  readonly scope?: string | undefined
}

/** `field`: a JSON type. `flag`: a JSON outcome. `error`, `garbled` and `html` are signs that are present or absent. */
export type TraitKind = "field" | "flag" | "error" | "garbled" | "html" | "header" | "access"

/** The traits of one response, and the scopes in which it was examined completely. */
export type Traits = { readonly traits: readonly Trait[]; readonly scopes: readonly string[] }

export type TraitId = Pick<Trait, "kind" | "name">

export const [present, absent] = ["present", "absent"]

/** Ends the state of a field that only some items of a list have. */
export const optional = "optional"

/** The traits that one comparison follows at most; its false-alarm budget is divided among them. */
export const maxTraits = 10_000

/** Features of `EndpointCounts` under `wholeRoute`: the responses that each signal has examined. */
export const examined = { content: "examined:content", protection: "examined:protection" } as const

/** The same for the anonymous requests that were refused, without which an opened endpoint cannot show. */
export const examinedAccess = "examined:access"

/** The feature of `EndpointCounts` that counts one state of a trait. */
export const traitFeature = ({ kind, name }: TraitId, state: string): string =>
  `trait:${kind}:${name}=${state}`

export const isTraitFeature = (feature: string): boolean =>
  feature.startsWith("trait:") || feature.startsWith("examined:")

/** Undefined for any other feature, including a trait that only a later version knows. */
export function traitOf(feature: string): Trait | undefined {
  const [, kind, name = "", state = ""] =
    /^trait:(field|flag|error|garbled|html|header|access):([^=]*)=(.*)$/.exec(feature) ?? []
  return kind === undefined ? undefined : { kind: kind as TraitKind, name, state }
}
