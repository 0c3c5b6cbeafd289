import type { Proportion } from "../../model/proportion.ts"
import type { rehearsalName, Sides, SignalName } from "../../model/signals.ts"
import type { DifferingPath, Summary, Verdict } from "../../model/verdict.ts"
import { isAccepted } from "../../responses/accepted.ts"
import { formatCount } from "../format-numbers.ts"

/** Something that is worse on the canary than on the baseline. */
export type Regression = {
  /** Empty where it concerns no single endpoint. */
  readonly endpoint: string
  /** The change, in the syntax of `responses.accept`. */
  readonly path: string
  readonly because: string
  /** Occurrences on each side. */
  readonly counts: Sides<number>
  /** Otherwise it is only suspected, which extends the analysis. */
  readonly isProven: boolean
  /** More time will decide a suspected regression, so the window stays open. */
  readonly isPending?: boolean
  /** A clear failure rolls back; anything else may be intended and halts. */
  readonly isClear: boolean
  /** The log e-value, corrected for the number of checks. */
  readonly logEvidence: number
}

export type Change = Pick<Regression, "endpoint" | "path">

export type SignalResult = Sides<Summary | undefined> & {
  readonly unit: Verdict["unit"]
  readonly regressions: readonly Regression[]
  /** The sentence for a verdict without regressions. */
  readonly summary: string
}

const maxListed = 20

/** The evidence from which a rollout extends an inconclusive window. */
const worthWaiting = Math.log(2)

/** A signal is `ok` unless it found something, so that rare endpoints never delay a release. */
export function verdictOf(
  metric: SignalName | typeof rehearsalName,
  result: SignalResult,
  accept: readonly string[],
): Verdict {
  const ranked = result.regressions.toSorted((a, b) => rank(b) - rank(a) || b.logEvidence - a.logEvidence)
  const accepted = ranked.filter(({ endpoint, path }) => isAccepted(accept, endpoint, path))
  const open = ranked.filter((regression) => !accepted.includes(regression))
  const [worst] = open
  const others = open.length > 1 ? `, and ${open.length - 1} more` : ""
  const paths = [
    ...open.map((regression) => listed(regression, regression.isProven ? "proven" : "suspected")),
    ...accepted.map((regression) => listed(regression, "accepted")),
  ]
  return {
    metric,
    kind: !worst ? "ok" : worst.isProven ? "worse" : "unsure",
    critical: worst?.isProven === true && worst.isClear,
    because: worst ? `${worst.because}${others}` : result.summary,
    ...(worst?.isPending ? { pending: true } : {}),
    unit: result.unit,
    canary: result.canary,
    control: result.baseline,
    logEvidence: worst ? Math.max(worthWaiting, worst.logEvidence) : 0,
    controlAlsoBad: false,
    ...(paths.length > 0 ? { paths: paths.slice(0, maxListed) } : {}),
  }
}

const rank = ({ isProven, isClear }: Regression): number => 2 * Number(isProven) + Number(isClear)

const listed = (
  { endpoint, path, isClear, counts, because }: Regression,
  state: DifferingPath["state"],
): DifferingPath => ({
  endpoint,
  path,
  structural: isClear,
  raw: counts.canary,
  noise: counts.baseline,
  confirmed: 0,
  state,
  because,
})

/**
 * The part of a signal's alpha for the n-th endpoint or error that it finds, from 0. The parts sum to 1, and the
 * first `usual` ones get half of it.
 */
export const alphaShareOf = (n: number, usual = 32): number => usual / ((n + usual) * (n + usual + 1))

/** The evidence of a single check that makes it worth waiting for more requests. */
export const suspicious: number = Math.log(30)

/** The evidence of a single check that keeps a window from ending early. */
export const hint: number = Math.log(3)

export const outOf = ({ k, n }: Proportion): string => `${formatCount(k)} of ${formatCount(n)}`

const widespread = 3

/**
 * The strongest regression of each endpoint and path. A field or header that changed at several endpoints is one
 * change, so that accepting it also covers the endpoints with too few requests so far.
 */
export function grouped(all: readonly Regression[], accept: readonly string[]): readonly Regression[] {
  const ranked = all.toSorted(
    (a, b) => Number(a.isProven) - Number(b.isProven) || a.logEvidence - b.logEvidence,
  )
  const distinct = [...new Map(ranked.map((one) => [`${one.endpoint} ${one.path}`, one])).values()]
  const byPath = Map.groupBy(distinct, (one) =>
    /^(header |body[.[])/.test(one.path) && !isAccepted(accept, one.endpoint, one.path) ? one.path : one,
  )
  return [...byPath.values()].flatMap((same) => {
    const strongest = ranked.findLast((one) => same.includes(one))
    if (!strongest || same.length < widespread) return same
    const because = `${strongest.because}; likewise at ${same.length - 1} other endpoints`
    return [{ ...strongest, endpoint: "", because }]
  })
}
