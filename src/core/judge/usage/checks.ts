import type { Proportion } from "../../model/proportion.ts"
import { rateOf } from "../../model/proportion.ts"
import { signalTable } from "../../model/signal-table.ts"
import type { Counts } from "../../model/signals.ts"
import { thresholds } from "../../model/thresholds.ts"
import type { Verification } from "../../model/usage.ts"
import { outcomeRules } from "../../responses/outcome-rules.ts"
import { anyOf, failures, responses } from "../../responses/outcomes.ts"
import { count, is, proportionsOf, type ResponseRule } from "../../responses/rules.ts"
import { rulesFor, type TraitRule } from "../../responses/trait-rules.ts"
import {
  absent,
  examined,
  type Trait,
  type TraitId,
  type TraitKind,
  type Traits,
  traitFeature,
  traitOf,
} from "../../responses/traits.ts"
import { sentToSignIn, type Use } from "../../responses/use.ts"
import { isSampled, traitKey } from "./behaviour.ts"
import type { Behaviour } from "./usage-record.ts"

/** One rule, with how often the endpoint's record shows it. */
export type Check = {
  readonly rule: ResponseRule
  readonly before: Proportion
  /** The states of a use that the rule looks at; undefined if it does not apply to that use. */
  readonly statesIn: (use: Use) => readonly string[] | undefined
}

const backAtSignIn: ResponseRule = {
  ...signalTable.visitors.rules.repeatedWrite,
  signal: "visitors",
  margin: 0.1,
  among: responses,
  onCanary: is(sentToSignIn),
  onBaseline: anyOf(is(sentToSignIn), failures),
  variant: () => undefined,
  describe: () => "requests ended at the sign-in form",
}

/** Sizes and empty values follow the data, which differs from day to day. Only a baseline can rule that out. */
const followsData = is("smaller", "larger")
const isEmptyValue = (rule: TraitRule, state: string): boolean =>
  rule.variant(state) === "empty" || (rule.variant(state) === "missing" && state !== absent)

/** The rules about outcomes. During a rollout, a slowdown must be more than cold instances explain. */
export function rulesOf({ tolerances, isRollingOut }: Verification): readonly ResponseRule[] {
  const latencyMs = Math.max(
    tolerances.latencyMs,
    isRollingOut ? thresholds.warmth.slowdown : thresholds.usage.slow / 2,
  )
  return [...outcomeRules({ ...tolerances, latencyMs }), backAtSignIn].filter(
    ({ variant }) => !followsData(variant("") ?? ""),
  )
}

/** The checks that some of these uses fail, although the record mostly passes them. */
export function checksOf(
  rules: readonly ResponseRule[],
  record: Behaviour,
  uses: readonly Use[],
): readonly Check[] {
  const seen = [...new Set(uses.flatMap(({ states }) => states))]
  const ofOutcomes = rules.flatMap((rule): readonly Check[] => {
    if (!seen.some(rule.onCanary)) return []
    const statesIn: Check["statesIn"] = ({ states }) => (states.some(rule.among) ? states : undefined)
    return [{ rule, before: beforeOf(rule, record.counts), statesIn }]
  })
  const traits = Map.groupBy(
    seen.flatMap((feature) => traitOf(feature) ?? []),
    traitKey,
  )
  return [...ofOutcomes, ...[...traits.values()].flatMap((same) => traitChecks(record, same))].filter(
    ({ before }) => before.n >= thresholds.usage.verified && rateOf(before) < 0.5,
  )
}

const beforeOf = (rule: ResponseRule, baseline: Counts): Proportion =>
  proportionsOf(rule, { canary: {}, baseline }).baseline

/** `seen`: the unusual states of one trait. A sampled use without one had a usual state. */
function traitChecks(record: Behaviour, seen: readonly Trait[]): readonly Check[] {
  const [trait] = seen
  if (!trait) return []
  const statesIn: Check["statesIn"] = ({ states }) => {
    const own = seen.flatMap(({ state }) => (states.includes(traitFeature(trait, state)) ? state : []))
    return own.length > 0 || (trait.kind !== "access" && states.includes(examined.content)) ? own : undefined
  }
  return rulesFor(trait).flatMap((rule) => {
    const before = beforeOf(rule, recordedStates(record, trait))
    const isShown = seen.some(({ state }) => rule.onCanary(state) && !isEmptyValue(rule, state))
    return isShown && rateOf(before) <= rule.maxOnBaseline ? [{ rule, before, statesIn }] : []
  })
}

/** A sign of failure that the record lacks was absent from all of its samples. */
function recordedStates({ traits, scopes, samples }: Behaviour, trait: TraitId): Counts {
  const known = traits[traitKey(trait)]
  if (!known) return ["html", "error", "garbled"].includes(trait.kind) ? { [absent]: samples } : {}
  if (known.onlyClient !== undefined) return {}
  const inScope = known.scope === undefined ? 0 : (scopes[known.scope] ?? 0)
  return { ...known.states, [absent]: Math.max(0, inScope - count(known.states, () => true)) }
}

/** The features that an endpoint's evidence keeps of a use's traits: those that a rule may find, and any state of `access`. */
export function unusualTraits(record: Behaviour, sample: Traits | undefined): readonly string[] {
  if (!sample) return []
  const present = new Set(sample.traits.map(traitKey))
  const missing = Object.entries(record.traits).flatMap(([key, { scope }]): readonly Trait[] => {
    if (present.has(key) || scope === undefined || !sample.scopes.includes(scope)) return []
    const space = key.indexOf(" ")
    return [{ kind: key.slice(0, space) as TraitKind, name: key.slice(space + 1), state: absent }]
  })
  const unusual = [...sample.traits, ...missing].filter(
    (trait) =>
      trait.kind === "access" ||
      traitChecks(record, [trait]).some(({ before }) => before.n > 0 && rateOf(before) < 0.5),
  )
  return [
    ...(isSampled(sample) ? [examined.content] : []),
    ...unusual.slice(0, maxUnusual).map((trait) => traitFeature(trait, trait.state)),
  ]
}

const maxUnusual = 10
