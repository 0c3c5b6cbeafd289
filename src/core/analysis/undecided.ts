import { thresholds } from "../model/thresholds.ts"
import { leaning, type Verdict, worthWaiting } from "../model/verdict.ts"
import { type Rollout, regionPolicy, type Underway } from "../state/rollout.ts"
import { harmBudget } from "./harm-budget.ts"

/** The decision after a window without a verdict. */
export type Undecided = { readonly goesOn: boolean; readonly because: string }

export const leansTowardsWorse = (verdicts: readonly Verdict[]): boolean =>
  verdicts.some(
    ({ kind, logEvidence, exceeds }) => kind !== "nodata" && (logEvidence >= leaning || exceeds === "wholly"),
  )

/**
 * Advances if nothing suggests a regression and the worst case fits the budget, because small services never
 * collect full evidence. Undefined if the policy requires approval.
 */
export function undecided(
  rollout: Rollout,
  active: Underway,
  verdicts: readonly Verdict[],
): Undecided | undefined {
  const { compare, sticky } = regionPolicy(rollout)
  if (!compare || compare.undecided === "approve") return undefined
  const suspect = verdicts.find((verdict) => leansTowardsWorse([verdict]))
  if (suspect)
    return { goesOn: false, because: `inconclusive: ${suspect.metric} is probably worse: ${suspect.because}` }
  const canWait = "window" in active && active.window.extensions < compare.extensions
  const doubt =
    canWait && verdicts.find(({ kind, logEvidence }) => kind !== "nodata" && logEvidence >= worthWaiting)
  if (doubt) return { goesOn: false, because: `${doubt.metric} may be worse: ${doubt.because}` }
  const responses =
    canWait && active.name === "mirroring" && verdicts.find((one) => isUncompared(rollout, one))
  if (responses) return { goesOn: false, because: `responses are still being compared: ${responses.because}` }
  const next = active.name === "shifting" ? (rollout.schedule[active.step + 1]?.weight ?? 1) : 0
  const worst = mostHarmful(verdicts)
  if (!worst)
    return { goesOn: true, because: "no sign of a regression, and no error-rate metric applies here" }
  const { perMinute } = worst.harm
  // One address or header value can stand for all users, as behind a load balancer.
  const exposed = sticky.by === "address" || sticky.by === "header" ? 1 : exposure(rollout, worst)
  const could = perMinute * exposed * worst.harm.upTo * next
  const within = could <= harmBudget(rollout, perMinute, "at-end")
  return { goesOn: within, because: `${within ? "" : "inconclusive: "}${known(worst, could)}` }
}

/** Response comparison does not affect live traffic, so its verdict is worth an extension. */
const isUncompared = ({ policy }: Rollout, { metric, kind }: Verdict): boolean =>
  kind !== "ok" && policy.metrics.some((known) => known.name === metric && known.kind === "answers")

/**
 * A few sticky clients may all be on one side, where no amount of waiting compares them. The budget then counts
 * clients instead of their requests, unless the canary's own requests fail.
 */
function exposure({ policy }: Rollout, verdict: Verdict): number {
  const { value = 0, samples = 0 } = verdict.canary ?? {}
  // One client's first failures always count. Verification by use tells them from a fault, also after the rollout.
  const mayBeOneClient =
    policy.signals?.usage === true && Math.round(value * samples) < thresholds.evidence.intervals
  return failsMore(verdict) && !mayBeOneClient ? 1 : (verdict.assignedPerRequest ?? 1)
}

/** Whether the canary's error rate is visibly higher, although that may be chance. */
export const failsMore = ({ canary, control: baseline }: Verdict): boolean =>
  (canary?.value ?? 0) > (baseline?.value ?? 0) + 0.05

type Bounded = Verdict & { readonly harm: NonNullable<Verdict["harm"]> }

const mostHarmful = (verdicts: readonly Verdict[]): Bounded | undefined =>
  verdicts
    .filter((verdict): verdict is Bounded => verdict.harm !== undefined)
    .toSorted((a, b) => b.harm.perMinute * b.harm.upTo - a.harm.perMinute * a.harm.upTo)[0]

/** For instance `14 requests, none failed; at most 2 a minute could`. */
function known({ canary }: Verdict, could: number): string {
  const requests = canary?.samples ?? 0
  if (requests === 0) return "it received no requests; its tests and health checks passed"
  const failed = Math.round((canary?.value ?? 0) * requests)
  const max = Math.ceil(could)
  return failed === 0
    ? `${requests} requests, none failed; continuing risks at most ${max} failures per minute`
    : `${requests} requests, ${failed} failed; continuing risks at most ${max} extra failures per minute`
}
