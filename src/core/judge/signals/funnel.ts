import type { Sides } from "../../model/signals.ts"
import {
  type Browser,
  inBrowser,
  namesSignIn,
  namesTelemetry,
  visit,
  wholeRoute,
} from "../../model/visits.ts"
import type { Tally } from "../tally.ts"
import { expectation, fewerLogE, type Reach, reachOf } from "./reach.ts"
import { countOf, type Visits, visitorsOf } from "./visits.ts"

/** An endpoint that visitors reach after their landing page. */
export type Step = {
  readonly endpoint: string
  /** `private`: a page or read behind a sign-in, for which only visitors who signed in count. */
  readonly kind: "write" | "private" | "public"
  readonly tally: Tally
  readonly reached: Sides<number>
  readonly reach: Reach
  /** The log e-value of a loss; 0 unless the canary has at most half of the expected visitors. */
  readonly logE: number
}

/** The reach that a loss is tested against, so that a small decline never adds up to evidence. */
const toleratedRatio = 0.8

/**
 * The steps of all visits. Endpoints without a name yet form one write and one public step, `wholeRoute`.
 * With a `browser`, only its visitors count for writes.
 */
export function funnelOf(visits: Visits, browser?: Browser): readonly Step[] {
  const signIns = [...visits].flatMap(([name, tally]) =>
    namesSignIn(name) ? countOf(tally, visit.write).baseline : [],
  )
  const signInRate = Math.max(0, ...signIns) / Math.max(1, visitorsOf(visits).baseline)
  return [...visits].flatMap(([endpoint, tally]) => {
    if (namesTelemetry(endpoint)) return []
    const step = (kind: Step["kind"], ...features: readonly string[]): readonly Step[] => {
      const reached = countOf(tally, ...features)
      if (reached.canary + reached.baseline === 0) return []
      const reach = reachOf(visits, tally, features)
      const { observed, expected } = expectation(reach)
      const logE = 2 * observed <= expected ? fewerLogE(reach, toleratedRatio) : 0
      return [{ endpoint, kind, tally, reached, reach, logE }]
    }
    return [
      ...step("write", inBrowser(visit.write, browser)),
      ...(isPrivate(endpoint, tally, signInRate)
        ? step("private", visit.signedIn)
        : step("public", visit.page, visit.read)),
    ]
  })
}

/** The evidence that a step would have given if none of the canary's visitors had reached it. */
export const logEIfLost = ({ reach }: Step): number =>
  fewerLogE(
    reach.map((stratum) => ({ ...stratum, canary: 0 })),
    toleratedRatio,
  )

/** Visitors who have just signed in are far more frequent behind a sign-in than elsewhere. */
function isPrivate(endpoint: string, tally: Tally, signInRate: number): boolean {
  const signedIn = countOf(tally, visit.signedIn).baseline
  const all = countOf(tally, visit.page, visit.read).baseline
  const isEnriched = signedIn > 0 && signedIn >= all * Math.min(0.8, Math.max(0.25, 2.5 * signInRate))
  return isEnriched && endpoint !== wholeRoute && !namesSignIn(endpoint)
}
