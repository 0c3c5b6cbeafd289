import type { Change } from "../model/finding.ts"
import { formatCount } from "../model/format-numbers.ts"
import type { Observation, PathCount } from "../model/measurement.ts"
import type { MetricPolicy } from "../model/policy.ts"
import type { DifferingPath } from "../model/verdict.ts"
import { isAccepted } from "../responses/accepted.ts"
import { logSum } from "./bets.ts"
import type { MetricSummary, Promotion } from "./metric-summary.ts"
import { tooFewRequests } from "./metric-summary.ts"
import type { ObservedInterval } from "./observed-interval.ts"
import type { JudgeOptions } from "./options.ts"
import { pairedLogE, shareOfPath } from "./paired.ts"
import { evidenceWithoutPractice } from "./warm-up-learning.ts"

/** The number of compared responses, and the paths that ever differed on one side only. */
export type ResponsesState = {
  readonly kind: "answers"
  readonly compared: number
  /** In the order in which they were found. */
  readonly paths: readonly PathCount[]
}

export const openResponses: ResponsesState = { kind: "answers", compared: 0, paths: [] }

/** Paths beyond these are not judged. */
const maxJudged = 1_000

/** Confirmed requests after which a new difference in shape counts as proven, without statistics. */
const structuralProof = 3

/** Among the paths that are called proven, at most this share is expected to be chance. */
const falseDiscoveries = 0.05

/** The log e-value from which a path is suspect, so that the metric cannot be ok. */
const suspicious = Math.log(20)

const shown = 8

export function readResponses(
  seen: Observation | undefined,
): Extract<Observation, { kind: "answers" }> | undefined {
  if (seen?.kind !== "answers" || !(Number.isFinite(seen.compared) && seen.compared >= 0)) return undefined
  const sound = seen.paths.every(({ raw, noise, confirmed }) =>
    [raw, noise, confirmed].every((n) => Number.isInteger(n) && n >= 0),
  )
  return sound ? seen : undefined
}

/** The evidence after one more interval. Differences during the warm-up are ignored. */
export function foldResponses(past: ResponsesState, { canary, phase }: ObservedInterval): ResponsesState {
  const seen = readResponses(canary)
  if (!seen || phase === "warming") return past
  const paths = new Map(past.paths.map((path) => [keyOf(path), path]))
  for (const path of seen.paths) {
    const known = paths.get(keyOf(path))
    if (known) paths.set(keyOf(path), add(known, path))
    else if (paths.size < maxJudged) paths.set(keyOf(path), path)
  }
  return { kind: "answers", compared: past.compared + seen.compared, paths: [...paths.values()] }
}

const keyOf = ({ endpoint, path, structural }: PathCount): string => `${structural} ${endpoint} ${path}`

const add = (a: PathCount, b: PathCount): PathCount => ({
  ...a,
  raw: a.raw + b.raw,
  noise: a.noise + b.noise,
  confirmed: a.confirmed + b.confirmed,
  sample: b.sample ?? a.sample,
})

/** The same evidence with no path above this log e-value, and no shape proven yet. */
export function responsesAtMost(past: ResponsesState, ceiling: number): ResponsesState {
  return { ...past, compared: 0, paths: past.paths.map((path) => atMost(path, ceiling)) }
}

function atMost(path: PathCount, ceiling: number): PathCount {
  const confirmed = Math.min(path.confirmed, structuralProof - 1)
  if (pairedLogE(path.raw, path.noise) <= ceiling) return { ...path, confirmed }
  return atMost({ ...path, raw: Math.floor(path.raw / 2), noise: Math.ceil(path.noise / 2) }, ceiling)
}

const acceptedBy = ({ source }: MetricPolicy): readonly string[] =>
  source.type === "answers" ? source.accept : []

type Weighed = {
  readonly path: PathCount
  /** Log e-value times the share of the path. */
  readonly logE: number
  readonly share: number
  readonly structural: boolean
}

/**
 * A sound candidate differs alone no more often than a second stable instance does. The e-values of all paths
 * are averaged with shares that were fixed in advance.
 */
export function summariseResponses(
  state: ResponsesState,
  policy: MetricPolicy,
  options: JudgeOptions,
): MetricSummary {
  const intended = acceptedBy(policy)
  const accepted = (path: PathCount) => isAccepted(intended, changeOf(path))
  const weighed = state.paths
    .map((path, i) => ({ path, share: shareOfPath(i) }))
    .filter(({ path }) => !accepted(path))
    .map(({ path, share }): Weighed => {
      const logE = Math.log(share) + pairedLogE(path.raw, path.noise)
      return { path, logE, share, structural: isStructuralProof(path) }
    })
  const spent = weighed.reduce((sum, { share }) => sum + share, 0)
  const comparison = logSum([...weighed.map(({ logE }) => logE), Math.log(1 - spent)])
  const proven = new Set(discoveries(weighed).map(({ path }) => path))
  const shapes = weighed.filter(({ structural }) => structural)
  const ranked = [...weighed].sort(
    (a, b) => Number(b.structural) - Number(a.structural) || b.logE - a.logE || b.path.raw - a.path.raw,
  )
  const paths = [
    ...ranked
      .filter(({ path }) => path.raw > 0)
      .map(({ path, structural }) =>
        withState(path, structural || proven.has(path) ? "proven" : "suspected"),
      ),
    ...state.paths.filter(accepted).map((path) => withState(path, "accepted")),
  ].slice(0, shown)
  const worst = ranked[0]?.path
  return {
    unit: "1",
    canary: state.compared > 0 ? { value: worst?.raw ?? 0, samples: state.compared } : undefined,
    control: state.compared > 0 ? { value: worst?.noise ?? 0, samples: state.compared } : undefined,
    comparison: options.solo ? undefined : evidenceWithoutPractice(comparison),
    targets: { evidence: undefined, kept: false, canaryBreaks: false, baselineBreaks: false, words: "" },
    numbers: numbersOf(state, ranked, intended.length),
    tolerated: "the tolerance is the variation between baseline instances",
    promotion: promotionOf(state, ranked, options),
    proven:
      shapes.length > 0 && !options.solo
        ? "the response structure changed reproducibly, and never varied between baseline instances"
        : undefined,
    paths,
  }
}

const withState = (path: PathCount, state: DifferingPath["state"]): DifferingPath => ({
  ...path,
  ...changeOf(path),
  state,
})

/** Accepting another content at a path must not accept the loss of the fields below it. */
const changeOf = ({ endpoint, path, structural }: PathCount): Change => ({
  endpoint,
  path,
  ...(!structural && { variant: "value" }),
})

const isStructuralProof = ({ structural, confirmed, noise }: PathCount): boolean =>
  structural && confirmed >= structuralProof && noise === 0

/** e-BH with weights: holds under any dependence between the paths. */
function discoveries(weighed: readonly Weighed[]): readonly Weighed[] {
  const sorted = [...weighed].sort((a, b) => b.logE - a.logE)
  const last = sorted.findLastIndex(({ logE }, i) => logE >= -Math.log(falseDiscoveries * (i + 1)))
  return sorted.slice(0, last + 1)
}

function numbersOf(state: ResponsesState, ranked: readonly Weighed[], accepted: number): string {
  const worst = ranked[0]?.path
  const compared = `${formatCount(state.compared)} requests compared`
  const but = accepted > 0 ? `, ${accepted} paths accepted` : ""
  if (!worst || worst.raw === 0) return `${compared}${but}, no response differs on the canary only`
  const sample = worst.sample ? ` (${worst.sample.stable} → ${worst.sample.candidate})` : ""
  return `${compared}${but}; ${worst.endpoint} ${worst.path}${sample} differed ${formatCount(worst.raw)} times on the canary only, and ${formatCount(worst.noise)} times between baseline instances`
}

/** Enough requests were compared, and no path is suspect. Equality of every path can never be shown. */
function promotionOf(state: ResponsesState, ranked: readonly Weighed[], options: JudgeOptions): Promotion {
  const few = tooFewRequests(state.compared, Math.min(options.minSamples, maxNeeded))
  if (few) return few
  const suspect = ranked.find(
    ({ path, logE, share }) =>
      (path.confirmed > 0 && path.noise === 0) || logE - Math.log(share) >= suspicious,
  )
  return suspect
    ? { enough: false, because: `${suspect.path.path} may differ, but the difference is not yet significant` }
    : { enough: true, because: "no suspected differences" }
}

/** Comparing responses is slow, so the required sample size is capped. */
const maxNeeded = 200
