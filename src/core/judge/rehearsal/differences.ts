import { namesSignIn } from "../../model/visits.ts"
import { type Probe, type ProbeChain, type ProbedResponse, statusOf } from "../../responses/probe.ts"
import { rulesFor } from "../../responses/trait-rules.ts"
import { absent, type Trait, type Traits } from "../../responses/traits.ts"
import { formatCount } from "../format-numbers.ts"
import type { Tolerances } from "../signals/endpoint-checks.ts"

/** One way in which a response is worse than the other release's response to the same request. */
export type Worsening = {
  /** In the syntax of `responses.accept`. */
  readonly path: string
  /** Tells a change from its opposite at the same path, which the other direction of the comparison finds. */
  readonly variant?: string
  /** Completes "9 of 9 ...". */
  readonly description: string
  /** A clear failure; anything else may be intended. */
  readonly isClear?: boolean
  /** The tolerated share of an endpoint's requests. */
  readonly margin: number
  /** A slowdown that a cold instance may show. */
  readonly mayBeCold?: boolean
  /** Whether the previous release does the same on another request, so that it is no change. */
  readonly isUsualIn?: (chain: ProbeChain) => boolean
}

/** The same limits as those of the `endpoints` signal. */
const [minSlowdownMs, maxColdSlowdownMs, sizeFactor] = [128, 1_000, 8]
const margin = 0.1

/**
 * How `own` is worse than `other`. Only something that works in `other` can get worse, so new pages and fields, and
 * different text, are no finding.
 */
export function worsenings(
  own: ProbeChain,
  other: ProbeChain,
  isHome: boolean,
  tolerances: Tolerances,
): readonly Worsening[] {
  const [mine, theirs] = [own.first, other.first]
  if (theirs.kind !== "response" || theirs.status >= 500 || theirs.isLoop) return []
  if (isRefusal(theirs) && (statusOf(mine) ?? 500) < 300) return lostTraits(own, other, "first")
  if (theirs.status >= 400) return []
  const failure = failureOf(own, other)
  if (failure) return [{ ...failure, isClear: true, margin: Math.max(0.02, tolerances.errorRate) }]
  if (mine.kind !== "response") return []
  if (
    mine.status >= 400 ||
    (theirs.status < 300 && mine.status >= 300 && mine.status !== 304 && !isMove(own, theirs))
  )
    return [
      {
        path: "status",
        description: `requests returned ${mine.status}`,
        margin,
        isClear: isHome && mine.status >= 400,
      },
    ]
  const [last, otherLast] = [own.last, other.last]
  const isSamePage = mine.redirectsTo === theirs.redirectsTo || theirs.status < 300
  if (!isSamePage || !isOk(last) || !isOk(otherLast)) return slowdown(mine, theirs, tolerances)
  return [
    ...changedBody(last, otherLast),
    ...slowdown(last, otherLast, tolerances),
    ...lostTraits(own, other, "last"),
  ]
}

const isOk = (probe: Probe): probe is ProbedResponse => statusOf(probe) === 200

const isRefusal = ({ traits }: ProbedResponse): boolean =>
  traits.some((some) => some.traits.some(({ kind, state }) => kind === "access" && state === "refused"))

function failureOf(
  { first, last }: ProbeChain,
  other: ProbeChain,
): Pick<Worsening, "path" | "description"> | undefined {
  const error = (description: string) => ({ path: "errors", description: `requests ${description}` })
  if (first.kind === "timeout") return { path: "latency", description: "requests hung without a response" }
  if (first.kind !== "response") return error("got no complete response")
  if (first.status >= 500) return error(`returned ${first.status}`)
  if (first.isLoop) return error("redirected to the same URL")
  const status = statusOf(last)
  const leadsNowhere =
    last !== first && isOk(other.last) && (status === undefined || status === 404 || status >= 500)
  return leadsNowhere
    ? error(`redirected to a URL that ${status ? `returns ${status}` : "does not respond"}`)
    : undefined
}

/** A page that now has another address. Programs may not follow a redirect, so only pages count. */
function isMove({ first, last }: ProbeChain, before: ProbedResponse): boolean {
  if (first.kind !== "response" || first.redirectsTo === undefined || before.type !== "HTML") return false
  const isPermanent = first.status === 301 || first.status === 308
  const isFallback = first.redirectsTo === "/" || (namesSignIn(first.redirectsTo) && !before.isSignIn)
  return isPermanent && !isFallback && (last === first || isOk(last))
}

function changedBody({ bytes, type }: ProbedResponse, other: ProbedResponse): readonly Worsening[] {
  const body = (variant: string, description: string): readonly Worsening[] => [
    {
      path: "body",
      variant,
      description: `requests returned ${description}`,
      margin,
      isClear: variant === "empty",
    },
  ]
  if (bytes === undefined || other.bytes === undefined) return []
  // Dropping a body such as "OK" or "{}" loses nothing.
  if (bytes === 0) return other.bytes > 3 ? body("empty", "200 with an empty body") : []
  if (type !== other.type && other.type !== "other") {
    const kind = type === "other" ? "a missing or unusual content type" : type
    return [
      {
        path: "header content-type",
        variant: type,
        description: `requests returned ${kind} instead of ${other.type}`,
        margin,
      },
    ]
  }
  // Bundlers split and merge files at will.
  if (["JavaScript", "CSS", "media"].includes(type)) return []
  const hasShrunk = bytes < 8_192 && other.bytes >= 2 * sizeFactor * bytes
  const hasGrown = bytes >= 65_536 && bytes >= 2 * sizeFactor * other.bytes
  return hasShrunk || hasGrown
    ? body(
        hasShrunk ? "smaller" : "larger",
        `${formatCount(bytes)} bytes instead of ${formatCount(other.bytes)}`,
      )
    : []
}

function slowdown(
  { ms }: ProbedResponse,
  other: ProbedResponse,
  { latencyMs }: Tolerances,
): readonly Worsening[] {
  if (ms < 3 * other.ms || ms - other.ms < Math.max(minSlowdownMs, latencyMs)) return []
  const description = `requests took about ${formatCount(ms)}ms instead of ${formatCount(other.ms)}ms`
  return [{ path: "latency", description, margin: 0.5, mayBeCold: ms - other.ms < maxColdSlowdownMs }]
}

/** Applies the rules of `content` and `protection` to one pair of responses. */
function lostTraits(own: ProbeChain, other: ProbeChain, part: keyof ProbeChain): readonly Worsening[] {
  const [mine, theirs] = [statesOf(own[part]), statesOf(other[part])]
  const traits = new Map([...mine.traits, ...theirs.traits])
  return [...traits].flatMap(([key, trait]) => {
    const [state, otherState] = [mine.stateOf(key, trait), theirs.stateOf(key, trait)]
    if (state === undefined || otherState === undefined || state === otherState) return []
    return rulesFor(trait)
      .filter(
        (rule) =>
          rule.among(state) && rule.among(otherState) && rule.onCanary(state) && !rule.onBaseline(otherState),
      )
      .map((rule): Worsening => {
        const isUsualIn = (chain: ProbeChain): boolean => {
          const usual = statesOf(chain[part]).stateOf(key, trait)
          return usual !== undefined && rule.among(usual) && rule.onBaseline(usual)
        }
        return {
          path: rule.path,
          variant: `${key} ${rule.describe(state)}`,
          description: rule.describe(state),
          margin,
          ...(rule.maxOnBaseline < 1 && { isUsualIn }),
        }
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
