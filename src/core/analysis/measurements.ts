import { comparedPool } from "../instances/experiment-traffic.ts"
import { holdsBack, isLeaving, routedInstances } from "../instances/traffic.ts"
import { isEndpointMetric } from "../model/endpoint-metrics.ts"
import { strictAlphaOf } from "../model/false-alarms.ts"
import type { InstanceId } from "../model/ids.ts"
import { acceptedChanges, signalsOf, withAccepted } from "../releases/intended-changes.ts"
import { lacksTraffic } from "../rollout/maintenance.ts"
import { isRehearsing } from "../rollout/rehearsal.ts"
import { workersAreReady } from "../rollout/workers.ts"
import type { Application, Region } from "../state/application.ts"
import type { Effect, JudgedBy, MeasureSpec } from "../state/effects.ts"
import { poolName, routeName } from "../state/input.ts"
import { stableIn, webInstances } from "../state/places.ts"
import { isHeldForOutage, type Rollout, regionPolicy, type Stage, underway } from "../state/rollout.ts"
import { maxStepDuration } from "../watch/suspicions.ts"
import { baselineRegion } from "./baseline.ts"
import { judgedFrom, stageOf } from "./check.ts"
import { addedMetrics } from "./unmeasured.ts"

/** The measurement that a rollout needs now; none while it receives no requests. */
export function measurements(app: Application, rollout: Rollout): readonly Effect[] {
  const active = underway(rollout.phase)
  const stage = active && stageOf(active)
  const policy = regionPolicy(rollout)
  const region = app.regions.find((known) => known.name === rollout.region)
  if (
    !active ||
    !stage ||
    !region ||
    isLeaving(rollout) ||
    rollout.purpose === "restore" ||
    isHeldForOutage(rollout) ||
    lacksTraffic(app, rollout)
  )
    return []
  if (active.name === "baking" && active.window.needed === 0 && !workersAreReady(rollout, region)) return []
  const afresh = active.since === rollout.comparedSince
  if (active.name === "shifting" && active.reachedAt === undefined && (active.step === 0 || afresh)) return []
  const compared = stage !== "baking" && rollout.from !== undefined && policy.compare !== undefined
  if (stage === "shifting" && !compared) return []
  const measure: MeasureSpec = {
    rollout: rollout.number,
    earlier: earlierAttempts(app, rollout),
    region: rollout.region,
    stage,
    step: active.name === "mirroring" ? 0 : active.name === "baking" ? rollout.schedule.length : active.step,
    ...cohorts(app, region, rollout, stage),
    ...judgedBy(app, rollout, stage),
    ...(rollout.comparedSince === undefined ? {} : { since: rollout.comparedSince }),
    window: "window" in active ? active.window.needed : policy.compare?.for,
    judgeFrom: judgedFrom(rollout, active),
  }
  return [{ kind: "measure", measure }]
}

/** The rehearsal that a rollout waits for, if any. */
export function rehearsals(app: Application, rollout: Rollout): readonly Effect[] {
  const { rehearsal, metrics, run } = rollout.policy
  const region = app.regions.find(({ name }) => name === rollout.region)
  if (!rehearsal || !region || !isRehearsing(app, rollout)) return []
  const { hosts, listen, compare } = regionPolicy(rollout)
  const host = hosts?.find((name) => !name.startsWith("*"))
  const measure: MeasureSpec = {
    rollout: rollout.number,
    earlier: [],
    region: region.name,
    stage: "rehearsing",
    step: 0,
    ...cohorts(app, region, rollout, "rehearsing"),
    metrics,
    minSamples: 0,
    alpha: strictAlphaOf(rollout.alpha),
    since: rollout.comparedSince,
    judgeFrom: 0,
    rehearsal: {
      ...rehearsal,
      accept: acceptedChanges(app, rollout),
      host: host ?? run.health.host ?? listen.replace(/^(0\.0\.0\.0|\[::\]):/, "127.0.0.1:"),
      isSecure: host !== undefined,
      warmup: compare?.warmup ?? 0,
    },
  }
  return [{ kind: "measure", measure }]
}

/** The measurement of the stable release beside the kept one, while both have traffic. */
export function lateMeasurements(app: Application, region: Region): readonly Effect[] {
  const [rollout, kept] = [stableIn(app, region), comparedPool(app, region)]
  if (!rollout?.suspicion || kept === undefined || !region.weights[kept] || !region.weights[rollout.number])
    return []
  const { since } = rollout.suspicion
  const measure: MeasureSpec = {
    rollout: rollout.number,
    earlier: [],
    region: region.name,
    stage: "watching",
    step: rollout.schedule.length + (rollout.experiments?.length ?? 0),
    ...cohorts(app, region, rollout, "watching"),
    ...judgedBy(app, rollout, "watching"),
    since,
    window: maxStepDuration,
    judgeFrom: since,
  }
  return [{ kind: "measure", measure }]
}

/** The settings by which a comparison is judged, also after it has ended. */
export const judgedBy = (app: Application, rollout: Rollout, stage: Stage): JudgedBy =>
  stage === "watching" ? judgedLateBy(app, rollout) : judgedInRolloutBy(app, rollout, stage)

/** Only failures and latency decide: the rollout has already passed every other difference between the releases. */
function judgedLateBy(app: Application, rollout: Rollout): JudgedBy {
  const { enabled = [], accept = [] } = signalsOf(app, rollout) ?? {}
  return {
    metrics: rollout.policy.metrics.filter(({ source }) => source.type === "router"),
    signals: { enabled: enabled.filter((name) => name === "endpoints"), accept },
    minSamples: regionPolicy(rollout).compare?.minSamples ?? 0,
    alpha: strictAlphaOf(rollout.alpha),
  }
}

const judgedInRolloutBy = (app: Application, rollout: Rollout, stage: Stage): JudgedBy => ({
  metrics: withAccepted(app, rollout.release, rollout.policy.metrics).filter((metric) =>
    // Responses can be compared only on mirrored requests, which have no visitors.
    stage === "mirroring" ? !isEndpointMetric(metric) : metric.kind !== "answers",
  ),
  ...addedBy(app, rollout),
  // A mirror has other data and settings than production, so its logs and resources differ anyway.
  ...(rollout.policy.signals && regionPolicy(rollout).compare && stage !== "mirroring"
    ? { signals: signalsOf(app, rollout) }
    : {}),
  judge: rollout.policy.judge,
  minSamples: regionPolicy(rollout).compare?.minSamples ?? 0,
  ...(stage === "mirroring" ? { mirrored: true } : {}),
  harm: stage === "shifting" ? true : undefined,
  ...(rollout.alpha === undefined ? {} : { alpha: rollout.alpha }),
  ...(regionPolicy(rollout).compare?.warmup ? { allowsColdStart: true } : {}),
})

/** Metrics that the previous release did not have. */
function addedBy(app: Application, rollout: Rollout): Pick<MeasureSpec, "added"> {
  const added = addedMetrics(app, rollout)
  return added.length > 0 ? { added } : {}
}

/** Earlier attempts of the same comparison. Their evidence still counts, so a retry is no new chance. */
export function earlierAttempts(app: Application, rollout: Rollout): readonly number[] {
  const baselineOf = ({ from }: Rollout) => (from === undefined ? undefined : app.rollouts[from]?.release)
  return Object.values(app.rollouts)
    .filter(
      (other) =>
        other.number < rollout.number &&
        other.release === rollout.release &&
        other.region === rollout.region &&
        baselineOf(other) === baselineOf(rollout),
    )
    .map(({ number }) => number)
    .sort((a, b) => a - b)
}

function cohorts(
  app: Application,
  region: Region,
  rollout: Rollout,
  stage: MeasureSpec["stage"],
): Pick<MeasureSpec, "canary" | "control"> {
  const ids = (where: Region, pool: number) =>
    webInstances(where).flatMap((instance) =>
      instance.pool === pool && !instance.retired ? [instance.id] : [],
    )
  const own = routeName(app.app, region.name)
  const pool = rollout.number
  if (stage === "mirroring") {
    const from = regionPolicy(rollout).mirror?.from ?? region.name
    const source = app.regions.find((known) => known.name === from)
    const route = routeName(app.app, from)
    const stable = source?.stable
    return {
      canary: { route, pool: poolName(pool), mirrored: true, instances: ids(region, pool) },
      control:
        source && stable !== undefined
          ? { route, pool: poolName(stable), mirrored: true, instances: ids(source, stable) }
          : undefined,
    }
  }
  const canary = { route: own, pool: poolName(pool), mirrored: false, instances: ids(region, pool) }
  const other = stage === "shifting" ? baselineRegion(app, rollout) : undefined
  if (other?.stable !== undefined) {
    const route = routeName(app.app, other.name)
    const instances = ids(other, other.stable)
    return { canary, control: { route, pool: poolName(other.stable), mirrored: false, instances } }
  }
  const { from } = rollout
  const instances =
    from === undefined ? [] : stage === "baking" ? heldBack(app, region, rollout) : ids(region, from)
  if (from === undefined || (stage === "baking" && instances.length === 0))
    return { canary, control: undefined }
  return { canary, control: { route: own, pool: poolName(from), mirrored: false, instances } }
}

/** The baseline instance that is held back during the bake. */
const heldBack = (app: Application, region: Region, rollout: Rollout): readonly InstanceId[] =>
  rollout.from === region.stable && rollout.from !== undefined && holdsBack(rollout)
    ? routedInstances(app, region, rollout.from, 1).map(({ id }) => id)
    : []
