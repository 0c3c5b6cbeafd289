import { autonomyOf } from "../decision/autonomy.ts"
import type { Draft } from "../evolve/draft.ts"
import { lastWeight } from "../instances/schedule.ts"
import { featuresOf } from "../model/routers.ts"
import type { Duration } from "../model/time.ts"
import type { Verdict } from "../model/verdict.ts"
import { crashCount, crashesOf } from "../state/crashes.ts"
import { webInstances } from "../state/places.ts"
import { allTraffic, type Decision, type Rollout, regionPolicy, underway } from "../state/rollout.ts"

/** Where the router cannot recognize one misbehaving client, hardly any request may work. */
const failingRate = { withoutIsolated: 0.2, ofAllClients: 0.9 }
/** At the baseline's rate, each side would have had this many failures, so the difference is not chance. */
const avoidedFailures = 10
/** A baseline that is unhealthy for less than this may only be restarting. */
const downFor: Duration = 10_000

/** The router's error rates of both sides, if they are measured. */
export const errorVerdict = ({ policy }: Rollout, verdicts: readonly Verdict[]): Verdict | undefined =>
  verdicts.find(({ metric }) =>
    policy.metrics.some(
      ({ name, kind, source }) => name === metric && kind === "error-proportion" && source.type === "router",
    ),
  )

/**
 * The decision to advance without waiting for the window, because the baseline is failing and the canary is not, as
 * after a password rotation. Any regression, and any hold that the decision table asks for, takes precedence.
 */
export function escapeFailingBaseline(
  draft: Draft,
  rollout: Rollout,
  verdicts: readonly Verdict[],
  ruled: Decision,
): Decision | undefined {
  const { canary, control } = errorVerdict(rollout, verdicts) ?? {}
  if (
    !canary ||
    !sharesWithBaseline(rollout) ||
    crashCount(rollout) > 0 ||
    verdicts.some(({ kind }) => kind === "worse")
  )
    return undefined
  const isGone = baselineIsGone(draft, rollout)
  const lacksData = ruled.action === "hold" && verdicts.some(({ kind }) => kind === "nodata")
  // Probes count only where no request to the baseline is measured, and then an operator decides.
  const restsOnProbes = !isGone && lacksData && baselineFailsProbes(draft, rollout)
  const isDown = isGone || restsOnProbes
  if (ruled.action !== "advance" && ruled.action !== "extend" && !(isDown && lacksData)) return undefined
  const { value: rate = 0, samples = 0 } = (isDown ? { value: 1, samples: canary.samples } : control) ?? {}
  const minRate = featuresOf(rollout.policy.router).endpointCounts
    ? failingRate.withoutIsolated
    : failingRate.ofAllClients
  const isClear = rate >= minRate && rate * Math.min(samples, canary.samples) >= avoidedFailures
  if (!isClear || canary.value > rate / 20) return undefined
  const baseline = isDown
    ? "has no healthy instance"
    : `is failing ${Math.round(rate * 100)}% of its requests`
  const autonomy = autonomyOf(draft, rollout, "advance")
  if (autonomy === "dry-run") return undefined
  return {
    action: "advance",
    rule: "failing-baseline",
    because: `the previous release ${baseline}, while this one failed ${Math.round(canary.value * canary.samples)} of ${canary.samples}`,
    autonomy: regionPolicy(rollout).pinnedSteps || restsOnProbes ? "manual" : autonomy,
  }
}

function sharesWithBaseline({ phase, schedule, purpose }: Rollout): boolean {
  const active = underway(phase)
  if (active?.name === "shifting") return active.reachedAt !== undefined && active.step < schedule.length - 1
  return active?.name === "baking"
    ? lastWeight(schedule) < 1
    : active?.name === "mirroring" && purpose !== "bisect"
}

/** The baseline keeps crashing, so the canary has already taken over all requests. */
function baselineIsGone(draft: Draft, { region, from = 0, number }: Rollout): boolean {
  const weights = draft.region(region)?.weights ?? {}
  const crashes = crashesOf(draft.rollout(from))?.consecutive ?? 0
  return crashes >= 3 && weights[number] === 100 && !weights[from]
}

function baselineFailsProbes(draft: Draft, { region: name, from, hadTraffic }: Rollout): boolean {
  const region = draft.region(name)
  if (!region || from === undefined || !hadTraffic) return false
  const baseline = webInstances(region).filter(({ pool, retired }) => pool === from && !retired)
  if (baseline.some(({ state }) => state === "ready")) return false
  return baseline.some(({ unreadyAt = draft.at }) => draft.at - unreadyAt >= downFor)
}

/** If a failing baseline ends this step, replaces the later ones with a single step to all traffic. */
export function expedite(draft: Draft, rollout: Rollout, step: number): Rollout {
  const { decision, stage } = rollout.lastEvaluation ?? {}
  if (decision?.rule !== "failing-baseline" || stage !== "shifting") return rollout
  const schedule = [...rollout.schedule.slice(0, step + 1), allTraffic]
  draft.conclude({ type: "rollout-expedited", rollout: rollout.number, schedule }, decision.because)
  return draft.rollout(rollout.number) ?? rollout
}
