import type { Draft } from "../evolve/draft.ts"
import { formatDuration } from "../model/durations.ts"
import type { Duration, Instant } from "../model/time.ts"
import { withholdsStart } from "../releases/unsafe-start.ts"
import type { Application, Instance, Region } from "../state/application.ts"
import { originalOf, stableIn, webInstances } from "../state/places.ts"
import { isSingleton, sizeOf, web } from "../state/process-types.ts"
import { attemptInterval, nextReplacementAt } from "../state/replacements.ts"
import type { Rollout } from "../state/rollout.ts"
import { recordCrash } from "./crash-blame.ts"
import { requestInstance, retire } from "./instances.ts"
import { instancesOf, readyCount, stepOf, wantedCount } from "./pool-sizes.ts"
import { isLeft } from "./servers.ts"
import { isLeaving } from "./traffic.ts"

const defaultReplaceAfter: Duration = 30_000
/** A singleton's region is down while it hangs, so a long `timeouts.response` is honoured only this far. */
const longestBlockedSingleton: Duration = 10 * 60_000

/**
 * Replaces web instances that keep failing their health check. A replacement starts first and has to prove healthy,
 * so an outage of a dependency stops no instance, and costs only a few starts.
 */
export function replaceHungInstances(draft: Draft, region: Region): void {
  const observed = webInstances(region).filter(
    ({ retired, server }) => !retired && draft.responding.has(server),
  )
  for (const replacement of observed) {
    const original = originalOf(region, replacement)
    if (original && finishReplacement(draft, region, replacement, original)) return
  }
  if (draft.limits.killed || draft.limits.nothingNew) return
  const hung = observed.find((instance) => {
    const dueAt = replacementDueAt(draft.state, region, instance, draft.unresponsive.has(instance.id))
    const pool = draft.rollout(instance.pool)
    const isDue = dueAt !== undefined && dueAt <= draft.at
    return isDue && pool && !withholdsStart(draft.state, region, pool, web, draft.at)
  })
  const rollout = hung && draft.rollout(hung.pool)
  if (!rollout) return
  if (!hung.group && !isSingleton(rollout, web))
    return requestInstance(draft, region.name, rollout, web, stepOf(rollout), hung.id)
  // A platform starts the replacement of a condemned member, and a singleton has to stop first.
  const because = describeFailure(draft, hung)
  draft.conclude(
    { type: "instance-condemned", region: region.name, instance: hung.id, because, hung: true },
    because,
  )
}

/** When an unhealthy instance gets a replacement; undefined if it has one, or gets none as things stand. */
export function replacementDueAt(
  app: Application,
  region: Region,
  { id, state, pool, server, condemned, retired, unreadyAt = 0 }: Instance,
  isUnresponsive: boolean,
): Instant | undefined {
  const rollout = app.rollouts[pool]
  if (state !== "unready" || !rollout || condemned || retired || isLeft(app, server)) return undefined
  const { replaceAfter = replaceAfterOf(rollout) } = rollout.policy.run.health
  // Maintenance and migrations make healthy instances fail, and a halted release stays as it is for inspection.
  if (replaceAfter === "never" || region.maintenance || app.releaseJob || isLeaving(rollout)) return undefined
  if (!wantedCount(app, region, rollout, web)) return undefined
  // An error may come from a dependency: a singleton might not start again, and a kept pool waits for the stable one.
  const stable = stableIn(app, region)
  const awaitsStable = region.kept.includes(pool) && (!stable || readyCount(region, stable, web) === 0)
  if (!isUnresponsive && (isSingleton(rollout, web) || awaitsStable)) return undefined
  const live = instancesOf(region, rollout, web).filter((one) => !one.retired)
  if (live.some(({ replaces }) => replaces === id)) return undefined
  if (readyCount(region, rollout, web) === 0) {
    // Until a new instance has shown that a restart helps, one attempt at a time is enough.
    if (live.some((one) => one.state === "starting" || one.condemned || originalOf(region, one)))
      return undefined
    // Further restarts would hide a release that keeps hanging from its experiment.
    const isRecurring = (rollout.replacements?.count ?? 0) >= sizeOf(rollout, web)
    if (isRecurring && rollout.suspicion?.step === "comparison") return undefined
  }
  return Math.max(unreadyAt + replaceAfter, nextReplacementAt(rollout))
}

/** A singleton has to stop before it is replaced, which would cut the request that blocks it. */
const replaceAfterOf = (rollout: Rollout): Duration =>
  isSingleton(rollout, web)
    ? Math.max(defaultReplaceAfter, Math.min(rollout.policy.timeouts?.response ?? 0, longestBlockedSingleton))
    : defaultReplaceAfter

/** When `replaceHungInstances` may have to act without an event. */
export const replacementTimes = (app: Application, region: Region): readonly Instant[] =>
  webInstances(region).flatMap((instance) => {
    const original = originalOf(region, instance)
    const times = original
      ? [provenAt(app, instance) ?? givenUpAt(app, instance, original), requestsTimedOutAt(app, original)]
      : [replacementDueAt(app, region, instance, true)]
    return times.filter((at) => at !== undefined)
  })

/** Keeps one of the two instances once it is clear which; returns whether it was. */
function finishReplacement(draft: Draft, region: Region, replacement: Instance, original: Instance): boolean {
  const hasPassed = (time: Instant | undefined): boolean => time !== undefined && draft.at >= time
  if (original.state === "ready") retire(draft, region, replacement, `${original.id} has recovered`)
  else if (replacement.state === "unready")
    retire(draft, region, replacement, "it fails its health check too")
  else if (hasPassed(provenAt(draft.state, replacement)) && !mayBeBlocked(draft, original))
    countAsCrashed(draft, region, original)
  // An instance that does not respond yet may still be starting, and has until the region's deadline.
  else if (
    hasPassed(givenUpAt(draft.state, replacement, original)) &&
    !draft.unresponsive.has(replacement.id)
  )
    countAsCrashed(draft, region, replacement)
  else return false
  return true
}

/** An instance that responds to nothing may be working on a request, until all of its requests have timed out. */
const mayBeBlocked = ({ state, at, unresponsive }: Draft, instance: Instance): boolean =>
  unresponsive.has(instance.id) && at < (requestsTimedOutAt(state, instance) ?? 0)

/** Undefined with the default timeout, which ends before a replacement has started and the original has drained. */
function requestsTimedOutAt({ rollouts }: Application, { pool, unreadyAt }: Instance): Instant | undefined {
  const timeout = rollouts[pool]?.policy.timeouts?.response
  return timeout === undefined || unreadyAt === undefined ? undefined : unreadyAt + timeout
}

function countAsCrashed(draft: Draft, region: Region, instance: Instance): void {
  const because = describeFailure(draft, instance)
  const exit = { code: undefined, signal: undefined, because }
  recordCrash(draft, region, instance, exit)
}

/** A replacement that started without its database may never connect, so it makes way for the next attempt. */
function givenUpAt(
  { rollouts }: Application,
  replacement: Instance,
  original: Instance,
): Instant | undefined {
  const rollout = rollouts[replacement.pool]
  if (!rollout || replacement.state !== "starting" || original.readyAt === undefined) return undefined
  const usualStart = original.readyAt - original.requestedAt
  return replacement.requestedAt + Math.max(attemptInterval(rollout), 3 * usualStart)
}

/** When a dependency returns, the original needs a few checks longer, and may hold sessions that are worth keeping. */
function provenAt({ rollouts }: Application, { pool, readyAt }: Instance): Instant | undefined {
  const health = rollouts[pool]?.policy.run.health
  return health && readyAt && readyAt + health.timeout + (health.healthy + 1) * health.every
}

function describeFailure(
  { at, probes }: Draft,
  { id, requestedAt, unreadyAt = requestedAt }: Instance,
): string {
  const probe = probes.get(id)
  return `it has failed its health check for ${formatDuration(at - unreadyAt)}${probe ? `: ${probe}` : ""}`
}
