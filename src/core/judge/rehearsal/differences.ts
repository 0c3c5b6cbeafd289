import type { Finding } from "../../model/finding.ts"
import { namesSignIn } from "../../model/visits.ts"
import type { OutcomeRule } from "../../responses/outcome-rules.ts"
import { type Probe, type ProbeChain, type ProbedResponse, statusOf } from "../../responses/probe.ts"
import { type ResponseRule, worseState } from "../../responses/rules.ts"
import { rulesFor } from "../../responses/trait-rules.ts"
import { absent, type Trait, type Traits } from "../../responses/traits.ts"

/** One way in which a response is worse than the other release's response to the same request. */
export type Worsening = Pick<Finding, "path" | "variant" | "severity"> & {
  /** Equal in both directions of the comparison if the two cancel out, which a change and its opposite do not. */
  readonly key: string
  /** Completes "9 of 9 ...". */
  readonly description: string
  /** The tolerated share of an endpoint's requests. */
  readonly margin: number
  readonly slowdownMs?: number
  /** Whether the previous release does the same on another request, so that it is no change. */
  readonly isUsualIn?: (chain: ProbeChain) => boolean
}

/**
 * Applies the rules of the live signals to one pair of responses. Only something that works in `other` can get worse,
 * so new pages and fields, and different text, are no finding.
 */
export function worsenings(
  own: ProbeChain,
  other: ProbeChain,
  rules: readonly OutcomeRule[],
): readonly Worsening[] {
  const [mine, theirs] = [own.first, other.first]
  if (theirs.kind !== "response" || theirs.status >= 500 || theirs.isLoop) return []
  if (isRefusal(theirs) && (statusOf(mine) ?? 500) < 300) return lostTraits(own, other, "first")
  if (theirs.status >= 400) return []
  const outcome = firstWorsening(rules, outcomeOf(own, theirs), outcomeOf(other, theirs))
  if (outcome.length > 0 || mine.kind !== "response") return outcome
  const [last, otherLast] = [own.last, other.last]
  const isSamePage = mine.redirectsTo === theirs.redirectsTo || theirs.status < 300
  if (!isSamePage || !isOk(last) || !isOk(otherLast)) return measured(rules, "latency", mine, theirs)
  const isStream = last.bytes === undefined || otherLast.bytes === undefined
  const body = isStream ? [] : firstWorsening(rules, bodyOf(last), bodyOf(otherLast))
  const isResizable = !isStream && body.length === 0 && !["JavaScript", "CSS", "media"].includes(last.type)
  return [
    ...(isResizable ? measured(rules, "body", last, otherLast) : body),
    ...measured(rules, "latency", last, otherLast),
    ...lostTraits(own, other, "last"),
  ]
}

const isOk = (probe: Probe): probe is ProbedResponse => statusOf(probe) === 200

const isRefusal = ({ traits }: ProbedResponse): boolean =>
  traits.some((some) => some.traits.some(({ kind, state }) => kind === "access" && state === "refused"))

const bitsOf = (value: number): number => 32 - Math.clz32(value)

/** The features that the router would count for this request. `before`: the response that it is compared with. */
function outcomeOf(chain: ProbeChain, before: ProbedResponse): readonly string[] {
  const { first, last } = chain
  if (first.kind !== "response") return [first.kind === "timeout" ? "hanging" : "failed"]
  const status = statusOf(last) ?? 500
  const leadsNowhere = last !== first && (status === 404 || status >= 500)
  return [
    first.isLoop ? "loop" : isMove(chain, before) ? "moved" : `status:${first.status}`,
    `ms:${bitsOf(first.ms)}`,
    ...(leadsNowhere ? ["target:missing"] : []),
  ]
}

const bodyOf = ({ bytes = 0, type }: ProbedResponse): readonly string[] =>
  bytes === 0 ? ["bytes:0"] : [`bytes:${bitsOf(bytes)}`, `type:${type}`]

/** A page that now has another address. Programs may not follow a redirect, so only pages count. */
function isMove({ first, last }: ProbeChain, before: ProbedResponse): boolean {
  if (first.kind !== "response" || first.redirectsTo === undefined || before.type !== "HTML") return false
  const isPermanent = first.status === 301 || first.status === 308
  const isFallback = first.redirectsTo === "/" || (namesSignIn(first.redirectsTo) && !before.isSignIn)
  return isPermanent && !isFallback && (last === first || isOk(last))
}

const worseningOf = (rule: ResponseRule, state: string): Worsening => {
  const { path, severity, margin } = rule
  const variant = rule.variant(state)
  // A flaky endpoint fails in different ways on the two sides.
  const key = ["errors", "status", "latency"].includes(path) ? path : `${path} ${rule.describe(state)}`
  return { path, variant, severity, margin, key, description: rule.describe(state) }
}

const firstWorsening = (
  rules: readonly OutcomeRule[],
  own: readonly string[],
  other: readonly string[],
): readonly Worsening[] =>
  rules
    .flatMap((rule) => {
      const state = rule.inPair ? undefined : worseState(rule, own, other)
      return state === undefined ? [] : worseningOf(rule, state)
    })
    .slice(0, 1)

/** The rules about response times or sizes. */
function measured(
  rules: readonly OutcomeRule[],
  path: "latency" | "body",
  own: ProbedResponse,
  other: ProbedResponse,
): readonly Worsening[] {
  for (const rule of rules) {
    const description =
      rule.path === path
        ? rule.inPair?.({ ...own, bytes: own.bytes ?? 0 }, { ...other, bytes: other.bytes ?? 0 })
        : undefined
    if (description === undefined) continue
    return [
      { ...worseningOf(rule, ""), description, ...(path === "latency" && { slowdownMs: own.ms - other.ms }) },
    ]
  }
  return []
}

function lostTraits(own: ProbeChain, other: ProbeChain, part: keyof ProbeChain): readonly Worsening[] {
  const [mine, theirs] = [statesOf(own[part]), statesOf(other[part])]
  const traits = new Map([...mine.traits, ...theirs.traits])
  return [...traits].flatMap(([key, trait]) => {
    const [state, otherState] = [mine.stateOf(key, trait), theirs.stateOf(key, trait)]
    if (state === undefined || otherState === undefined || state === otherState) return []
    return rulesFor(trait)
      .filter((rule) => rule.among(otherState) && worseState(rule, [state], [otherState]) !== undefined)
      .map((rule): Worsening => {
        const isUsualIn = (chain: ProbeChain): boolean => {
          const usual = statesOf(chain[part]).stateOf(key, trait)
          return usual !== undefined && rule.onBaseline(usual)
        }
        return { ...worseningOf(rule, state), ...(rule.maxOnBaseline < 1 && { isUsualIn }) }
      })
  })
}

type States = {
  readonly traits: ReadonlyMap<string, Trait>
  /** Undefined where the response was not examined for the trait. */
  readonly stateOf: (key: string, trait: Trait) => string | undefined
}

function statesOf(probe: Probe): States {
  const all: readonly Traits[] = probe.kind === "response" ? probe.traits : []
  const traits = new Map(
    all.flatMap((some) => some.traits).map((trait) => [`${trait.kind} ${trait.name}`, trait]),
  )
  const scopes = new Set(all.flatMap((some) => some.scopes))
  return {
    traits,
    stateOf: (key, { scope }) =>
      traits.get(key)?.state ?? (scope !== undefined && scopes.has(scope) ? absent : undefined),
  }
}
