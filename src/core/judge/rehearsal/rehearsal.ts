import { verdictOf } from "../../findings/judgement.ts"
import { sumOf } from "../../model/counts.ts"
import type { Finding } from "../../model/finding.ts"
import { countOfNoun } from "../../model/format-numbers.ts"
import { outOf } from "../../model/proportion.ts"
import { rehearsalName, type Sides } from "../../model/signals.ts"
import type { Duration } from "../../model/time.ts"
import type { Verdict } from "../../model/verdict.ts"
import { isAccepted } from "../../responses/accepted.ts"
import { outcomeRules, type Tolerances } from "../../responses/outcome-rules.ts"
import { type ProbeChain, reachedPage } from "../../responses/probe.ts"
import { pairedLogE, shareOfPath } from "../paired.ts"
import { isExplained } from "../warmth.ts"
import { type Worsening, worsenings } from "./differences.ts"

export type RehearsalSettings = Tolerances & { readonly alpha: number; readonly accept: readonly string[] }

/** The responses of both releases to one request. */
export type Pair = Sides<ProbeChain> & {
  readonly endpoint: string
  /** Since the rehearsal began. */
  readonly at: Duration
  /** `first`: the new instance had never served this request. `cold`: it may still be warming up. */
  readonly warmth: "first" | "cold" | "warm"
}

/** The evidence of a rehearsal: a pure fold over its pairs. */
export type RehearsalState = {
  readonly pairs: number
  /** By endpoint, the pairs in which the previous release served content. Only these speak for a release. */
  readonly reached: ReadonlyMap<string, number>
  readonly endpoints: ReadonlyMap<string, Endpoint>
  /** In the order in which they were found, on either side. */
  readonly tallies: ReadonlyMap<string, Tally>
}

type Endpoint = {
  readonly pairs: number
  /** The prompt responses that must still follow its slowdowns, before it counts as warm. */
  readonly untilWarm: number
  /** The canary was worse in its latest pair. */
  readonly wasWorse: boolean
  readonly baselines: readonly ProbeChain[]
}

/** The pairs in which only the canary (`raw`) or only the baseline (`noise`) was worse in one way. */
type Tally = Worsening & {
  readonly endpoint: string
  readonly alphaShare: number
  readonly raw: number
  readonly noise: number
  /** The seconds in which the canary was worse. */
  readonly seconds: ReadonlySet<number>
  /** The pairs of the endpoint before the first one that counted. */
  readonly before: number
  /** The pairs of the endpoint when the canary was last worse. */
  readonly lastAt?: number
}

export const noRehearsal: RehearsalState = {
  pairs: 0,
  reached: new Map(),
  endpoints: new Map(),
  tallies: new Map(),
}

/** Requests of one moment fail together. */
const minSeconds = 5
/** On a busy machine, the previous release is sometimes as slow as a cold one. */
const maxUntilWarm = 5
const maxTallies = 500
const maxBaselines = 12
/** In place of an endpoint: errors that are scattered over many of them. */
const anywhere = ""

const coldSlowdowns = { first: "any", cold: "usual", warm: "none" } as const

export function observePair(past: RehearsalState, pair: Pair, settings: RehearsalSettings): RehearsalState {
  const { endpoint, canary, baseline, warmth, at } = pair
  const rules = outcomeRules(settings)
  const found = (own: ProbeChain, other: ProbeChain): readonly Worsening[] => {
    const open = worsenings(own, other, rules).filter(
      (one) => !isAccepted(settings.accept, { ...one, endpoint }),
    )
    return [...new Map(open.map((one) => [one.key, one])).values()]
  }
  const isExcused = ({ path, slowdownMs = Number.POSITIVE_INFINITY }: Worsening): boolean =>
    path === "latency" && isExplained(coldSlowdowns[warmth], slowdownMs)
  const [worse, better] = [found(canary, baseline), found(baseline, canary)]
  const known = past.endpoints.get(endpoint) ?? { pairs: 0, untilWarm: 0, baselines: [] }
  const tallies = new Map(past.tallies)
  const count = (name: string, one: Worsening, isCanary: boolean): void => {
    const key = `${name} ${one.key}`
    const tally = tallies.get(key)
    if (!tally && tallies.size >= maxTallies) return
    const before = one.path === "latency" ? known.pairs : 0
    const last = tally ?? {
      ...one,
      endpoint: name,
      alphaShare: shareOfPath(tallies.size),
      raw: 0,
      noise: 0,
      seconds: new Set(),
      before,
    }
    const seconds = new Set([...last.seconds, Math.floor(at / 1_000)])
    tallies.set(
      key,
      isCanary
        ? { ...last, ...one, raw: last.raw + 1, seconds, lastAt: known.pairs }
        : { ...last, noise: last.noise + 1 },
    )
  }
  for (const one of [...worse, ...better].filter((each) => !isExcused(each)))
    for (const name of one.path === "errors" ? [endpoint, anywhere] : [endpoint])
      count(name, one, worse.includes(one))
  const endpoints = new Map(past.endpoints).set(endpoint, {
    pairs: known.pairs + 1,
    untilWarm: worse.some(isExcused)
      ? Math.min(maxUntilWarm, known.untilWarm + 1)
      : Math.max(0, known.untilWarm - 1),
    wasWorse: worse.length > 0,
    baselines: [...known.baselines, baseline].slice(-maxBaselines),
  })
  const reached =
    reachedPage(baseline) && endpoint !== "GET /robots.txt"
      ? new Map(past.reached).set(endpoint, (past.reached.get(endpoint) ?? 0) + 1)
      : past.reached
  return { pairs: past.pairs + 1, reached, endpoints, tallies }
}

/** The endpoint whose requests to repeat: the strongest suspicion first, then one that is still warming up. */
export function endpointToRepeat(state: RehearsalState): string | undefined {
  const [strongest] = suspicionsOf(state)
    .filter((tally) => tally.endpoint !== anywhere && !hasGone(state, tally))
    .sort((a, b) => b.raw - b.noise - (a.raw - a.noise))
  return strongest?.endpoint ?? [...state.endpoints].find(([, { untilWarm }]) => untilWarm > 0)?.[0]
}

/** A difference that is frequent enough to matter would have returned by now. */
const hasGone = ({ endpoints }: RehearsalState, { endpoint, lastAt = 0, margin }: Tally): boolean =>
  (endpoints.get(endpoint)?.pairs ?? 0) - lastAt > 2 / margin

const pairsOf = (state: RehearsalState, { endpoint, before }: Tally): number =>
  endpoint === anywhere ? state.pairs : (state.endpoints.get(endpoint)?.pairs ?? 0) - before

/** The differences that are large enough to matter; whether they are more than chance is for the sign test. */
const suspicionsOf = (state: RehearsalState): Tally[] =>
  [...state.tallies.values()].filter(
    (tally) =>
      tally.raw > 2 * tally.noise &&
      tally.raw - tally.noise > tally.margin * pairsOf(state, tally) &&
      !(tally.isUsualIn && state.endpoints.get(tally.endpoint)?.baselines.some(tally.isUsualIn)),
  )

function findingsOf(state: RehearsalState, alpha: number): readonly Finding[] {
  const all = suspicionsOf(state)
  const failing = all
    .filter(({ endpoint, path }) => path === "errors" && endpoint !== anywhere)
    .sort((a, b) => b.raw - a.raw)
  const pooled = all.find(({ endpoint }) => endpoint === anywhere)
  const others = failing.length === 2 ? "one other endpoint" : `${failing.length - 1} other endpoints`
  const scattered =
    pooled && failing.length > 1
      ? findingOf(state, pooled, alpha, `${failing[0]?.endpoint} and ${others}`)
      : undefined
  const single = all.flatMap((tally) => {
    if (tally === pooled || (scattered?.strength === "proven" && failing.includes(tally))) return []
    const finding = findingOf(state, tally, alpha, tally.endpoint)
    // An operator may accept what is listed, so a single failure of a flaky endpoint is left out.
    return finding.strength === "proven" || (2 * tally.raw >= pairsOf(state, tally) && !hasGone(state, tally))
      ? finding
      : []
  })
  return scattered?.strength === "proven" ? [scattered, ...single] : single
}

function findingOf(state: RehearsalState, tally: Tally, alpha: number, place: string): Finding {
  const { endpoint, path, variant, description, raw, noise, seconds, alphaShare } = tally
  const n = pairsOf(state, tally)
  const logEvidence = pairedLogE(raw, noise) + Math.log(alphaShare)
  return {
    endpoint,
    path,
    variant,
    because: `${place}: ${outOf({ k: raw, n })} ${description} (previous release ${outOf({ k: noise, n })})`,
    counts: { canary: raw, baseline: noise },
    strength: logEvidence >= -Math.log(alpha) && seconds.size >= minSeconds ? "proven" : "suspected",
    severity: isHomeLost(tally) ? "failure" : tally.severity,
    logEvidence,
  }
}

/** One endpoint may be removed on purpose, but not the home page. */
const isHomeLost = ({ endpoint, path, variant }: Tally): boolean =>
  endpoint === "GET /" && path === "status" && Number(variant) >= 400

export const isProven = (state: RehearsalState, { alpha }: RehearsalSettings): boolean =>
  findingsOf(state, alpha).some(({ strength }) => strength === "proven")

/** `cutShort`: why the rehearsal ended before its plan did. Without a proof, the live analysis decides. */
export function rehearsalVerdict(
  state: RehearsalState,
  settings: RehearsalSettings,
  cutShort?: string,
): Verdict {
  const { reached: endpoints } = state
  const pairs = sumOf([...endpoints.values()], (count) => count)
  const findings = findingsOf(state, settings.alpha)
  const summary =
    pairs === 0
      ? `not rehearsed: ${cutShort ?? "no request reached a page of the previous release; list a public path in responses.paths"}`
      : `no regression found in ${countOfNoun(pairs, "request")} to ${countOfNoun(endpoints.size, "endpoint")}${cutShort === undefined ? "" : `; it ended early: ${cutShort}`}`
  const figures = {
    unit: "1",
    canary: { value: findings.length, samples: pairs },
    baseline: { value: 0, samples: pairs },
  } as const
  // The verdict is all that is stored of a rehearsal, so it has one even if it checked nothing.
  const verdict = verdictOf(rehearsalName, { findings, summary, figures }, settings.accept)
  return verdict.kind === "ok" && (pairs === 0 || cutShort !== undefined)
    ? { ...verdict, kind: "unsure" }
    : verdict
}
