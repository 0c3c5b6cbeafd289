import { locksRegion } from "../../core/conditions/blockers.ts"
import { type Condition, ofKind } from "../../core/conditions/condition.ts"
import { shortCommit } from "../../core/model/ids.ts"
import type { Application, Region } from "../../core/state/application.ts"
import { activeIn, webInstances } from "../../core/state/places.ts"
import { type Rollout, terminal } from "../../core/state/rollout.ts"
import { blockOf } from "../../core/state/soundness.ts"
import { webSize } from "../../core/status/crash-loops.ts"
import { rolloutState } from "../../core/status/rollout-state.ts"
import { isDown } from "../../core/status/services.ts"
import type { PipelineRegionView } from "../contract/views.ts"
import { summaryOf } from "./rollout-view.ts"

/** The regions in order: what serves in each, what is on its way there, and what that waits for. */
export function pipelineView(
  app: Application,
  conditions: readonly Condition[] = [],
): readonly PipelineRegionView[] {
  const newest = new Map<string, Rollout>()
  for (const rollout of Object.values(app.rollouts))
    if (rollout.purpose !== "bisect") newest.set(rollout.region, rollout)
  return app.regions.map((region) => pipelineRegionView(app, region, newest.get(region.name), conditions))
}

function pipelineRegionView(
  app: Application,
  region: Region,
  newest: Rollout | undefined,
  conditions: readonly Condition[],
): PipelineRegionView {
  const serving = app.rollouts[servingIn(region) ?? -1]
  const ready = webInstances(region).filter(
    ({ pool, state, retired }) => pool === serving?.number && state === "ready" && !retired,
  ).length
  const state = newest && rolloutState(newest)
  const moves = newest && state && (!terminal(newest.phase) || state.tone === "bad")
  return {
    region: region.name,
    ...stateOf(app, region, serving, ready, conditions),
    serving: serving && named(app, serving),
    ready,
    size: webSize(app, region),
    rollout: moves
      ? {
          ...named(app, newest),
          tone: state.tone,
          word: state.name.toLowerCase(),
          weight: region.weights[newest.number] ?? 0,
        }
      : undefined,
    waitsFor:
      (moves ? waitOf(summaryOf(app, newest)) : undefined) ??
      lockIn(app, region, newest?.phase.name === "queued"),
  }
}

/** A region's first release serves its users before it is the stable one. */
const servingIn = ({ stable, active, weights }: Region): number | undefined =>
  stable ?? (active !== undefined && (weights[active] ?? 0) > 0 ? active : undefined)

function stateOf(
  app: Application,
  region: Region,
  serving: Rollout | undefined,
  ready: number,
  conditions: readonly Condition[],
): Pick<PipelineRegionView, "tone" | "word"> {
  if (!serving) return { tone: "none", word: "no release" }
  if (region.maintenance) return { tone: "wait", word: "maintenance" }
  if (activeIn(app, region)?.strategy === "recreate" && ready === 0)
    return { tone: "busy", word: "being replaced" }
  if (ready === 0) return { tone: "bad", word: "down" }
  if (app.services?.some((one) => one.region === region.name && isDown(app, one)))
    return { tone: "bad", word: "service down" }
  const failure = trafficFailure(region, conditions)
  if (failure !== undefined) return { tone: "bad", word: failure }
  if (ready < webSize(app, region)) return { tone: "bad", word: "too few ready" }
  const release = app.releases[serving.release]
  if (release?.withdrawn) return { tone: "wait", word: "withdrawn" }
  return release && blockOf(app, release)
    ? { tone: "wait", word: "blocked" }
    : { tone: "ok", word: "healthy" }
}

function trafficFailure({ name, policy }: Region, conditions: readonly Condition[]): string | undefined {
  if (ofKind(conditions, "region-unreachable").some(({ region }) => region === name)) return "unreachable"
  if (ofKind(conditions, "certificate-missing").some(({ host }) => policy.hosts?.includes(host)))
    return "no certificate"
  return ofKind(conditions, "requests-failing").some(({ region }) => region === name) ? "errors" : undefined
}

const named = (app: Application, { number, release }: Rollout) => ({
  number,
  commit: shortCommit(release),
  subject: app.releases[release]?.subject ?? "",
})

/** A lock is shown only in the region that caused it and where a rollout is waiting for it. */
function lockIn(app: Application, { name }: Region, isQueued: boolean): string | undefined {
  const isHere = app.locks.some(
    (lock) =>
      locksRegion(app, lock, name) &&
      (lock.scope.kind === "region" || isQueued || app.rollouts[lock.rollout ?? 0]?.region === name),
  )
  return isHere ? "an operator to release the lock" : undefined
}

const waitOf = ({ proposal, wait }: ReturnType<typeof summaryOf>): string | undefined =>
  proposal && wait ? `a decision on the proposed ${proposal} (${wait.for})` : wait?.for
