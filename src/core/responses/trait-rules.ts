import { isGross, type Proportion, rateOf } from "../model/proportion.ts"
import type { Counts, Sides } from "../model/signals.ts"
import { unreachable } from "../model/unreachable.ts"
import { htmlSigns } from "./html-traits.ts"
import { absent, optional, present, type TraitId } from "./traits.ts"

type States = (state: string) => boolean

/** One way in which a trait can get worse. */
export type TraitRule = {
  /** The name under which an operator accepts it. */
  readonly path: string
  /** The responses that the rule applies to. */
  readonly among: States
  readonly onCanary: States
  /** At least as wide as `onCanary`. */
  readonly onBaseline: States
  /** The tolerated excess, as a fraction of the responses. */
  readonly margin: number
  /** With more than this fraction on the baseline, the state is usual. */
  readonly maxOnBaseline: number
  /** Completes "9 of 9 ...", given the most frequent matching state. */
  readonly describe: (state: string) => string
}

/** The most rules that can find something in one trait. */
export const maxRulesPerTrait = 4

export function rulesFor({ kind, name }: TraitId): readonly TraitRule[] {
  switch (kind) {
    case "field":
      return fieldRules(name)
    case "flag":
      return [
        moreOften(name, is("false", "failure"), (state) =>
          state === "false"
            ? `responses had ${name} set to false`
            : `responses reported a failure in ${name}`,
        ),
      ]
    case "error":
      return [moreOften(name, is(present), () => `responses reported an error in ${name}`)]
    case "garbled":
      return [
        moreOften(name, is(present, "invalid"), (state) =>
          state === "invalid"
            ? "responses were not valid JSON"
            : `responses had a text such as NaN or undefined in ${name}`,
        ),
      ]
    case "html":
      return [moreOften("html", is(present), () => `responses ${htmlSigns[name]?.description ?? name}`)]
    case "access":
      // Where anonymous requests often succeed, more successes are a fix.
      return [
        { ...moreOften("access", is("served"), () => "anonymous requests succeeded"), maxOnBaseline: 0.1 },
      ]
    case "header":
      return headerRules(name)
    default:
      return unreachable(kind)
  }
}

/** `states`: responses by the state of one trait. */
export function proportionsOf(rule: TraitRule, states: Sides<Counts>): Sides<Proportion> {
  const side = (counts: Counts, matches: States): Proportion => {
    const proportion = { k: 0, n: 0 }
    for (const [state, count] of Object.entries(counts)) {
      if (!rule.among(state)) continue
      proportion.n += count
      if (matches(state)) proportion.k += count
    }
    return proportion
  }
  return { canary: side(states.canary, rule.onCanary), baseline: side(states.baseline, rule.onBaseline) }
}

const minBaseline = 6

/** Whether the difference is large enough to matter; whether it is more than chance is for the judge. */
export function looksChanged(rule: TraitRule, states: Sides<Counts>): boolean {
  const { canary, baseline } = proportionsOf(rule, states)
  return (
    canary.k >= 3 &&
    baseline.n >= minBaseline &&
    rateOf(baseline) <= rule.maxOnBaseline &&
    isGross(rateOf(canary), rateOf(baseline), rule.margin)
  )
}

/** Whether even one response has shown a failure that the baseline's never did. Such names hold no user's data. */
export function showsNewFailure({ kind, name }: TraitId, rule: TraitRule, states: Sides<Counts>): boolean {
  if (kind !== "html" && !(kind === "error" && /^body\.[^.[]+$/.test(name))) return false
  const { canary, baseline } = proportionsOf(rule, states)
  return baseline.k === 0 && baseline.n >= minBaseline && rateOf(canary) > rule.margin
}

const is =
  (...states: readonly string[]): States =>
  (state) =>
    states.includes(state)

const moreOften = (path: string, states: States, describe: TraitRule["describe"]): TraitRule => ({
  path,
  among: () => true,
  onCanary: states,
  onBaseline: states,
  margin: 0.05,
  maxOnBaseline: 1,
  describe,
})

/** The states that are special values of a type. */
const emptyValues: Readonly<Record<string, string>> = {
  "empty list": "list",
  "empty string": "string",
  zero: "number",
}
const typesIn = (state: string): readonly string[] => state.split("|").map((one) => emptyValues[one] ?? one)
const hasNoValue = is(absent, "null")
const hasValue: States = (state) => !hasNoValue(state)
const isEmpty: States = (state) =>
  state.split("|").every((one) => one in emptyValues || one === "null" || one === optional)
const withArticle = (type: string): string =>
  type === "zero" ? type : `${/^[aeiou]/.test(type) ? "an" : "a"} ${type}`

/** In a list, a field counts as present if any item has it, so a new kind of item changes nothing. */
function fieldRules(path: string): readonly TraitRule[] {
  const unlikeEver = (among: States, states: States, describe: TraitRule["describe"]): TraitRule => ({
    ...moreOften(path, states, describe),
    among,
    margin: 0.1,
    maxOnBaseline: 0.02,
  })
  const had = (state: string): string =>
    `responses had ${withArticle(state.split("|").find((one) => one !== "null") ?? state)} at ${path}`
  return [
    {
      ...unlikeEver(
        () => true,
        hasNoValue,
        (state) => (state === absent ? `responses lacked ${path}` : `responses had null at ${path}`),
      ),
      onBaseline: (state) => hasNoValue(state) || state.endsWith(optional),
    },
    unlikeEver(hasValue, isEmpty, had),
    ...["object", "list", "string", "number", "boolean"].map((type) =>
      unlikeEver(
        hasValue,
        (state) => !typesIn(state).includes(type),
        (state) => `${had(state)} instead of ${withArticle(type)}`,
      ),
    ),
  ]
}

type Transition = readonly [from: readonly string[], to: readonly string[], description: string]

/** By the first word of a trait's name. Any other header is either `set` or `none`. */
const transitions: Readonly<Record<string, readonly Transition[]>> = {
  "cache-control": [
    [["private"], ["shared"], "may be stored by shared caches, which was forbidden"],
    [["private"], ["none"], "no longer forbade caches to store them"],
    [["shared"], ["private", "revalidated", "none"], "could no longer be served by shared caches"],
  ],
  "access-control-allow-origin": [
    [["allowed", "credentials"], ["refused"], "to another origin no longer allowed it to read them"],
    [["credentials"], ["allowed"], "to another origin no longer allowed credentials"],
    [["refused"], ["credentials"], "newly allowed another origin to read them with credentials"],
  ],
  robots: [
    [["index"], ["noindex"], "told search engines not to index them"],
    [["noindex"], ["index", "optional"], "no longer told search engines not to index them"],
  ],
  canonical: [
    [["own", "foreign"], ["none"], "lacked their canonical link"],
    [["own", "foreign"], ["home"], "had a canonical link to the home page"],
    [["own"], ["foreign"], "had a canonical link to another host"],
    [["own", "foreign"], ["internal"], "had a canonical link to a local or staging host"],
  ],
}

/** `name`: a header, optionally followed by a part of it, as in `set-cookie session HttpOnly`. */
function headerRules(name: string): readonly TraitRule[] {
  const [header = "", ...part] = name.split(" ")
  const lost =
    part.length === 0
      ? `the header ${header}`
      : `${part.at(-1)} in ${[header, ...part.slice(0, -1)].join(" ")}`
  const path = header === "robots" || header === "canonical" ? header : `header ${header}`
  return (transitions[header] ?? [[["set"], ["none"], `lacked ${lost}`]]).map(([from, to, description]) => ({
    ...moreOften(path, is(...to), () => `responses ${description}`),
    onBaseline: (state) => !from.includes(state),
    margin: 0.1,
  }))
}
