import { type Condition, isProblem, ofKind } from "../core/conditions/condition.ts"
import type { AppName, RolloutNumber } from "../core/model/ids.ts"
import type { Duration, Instant } from "../core/model/time.ts"
import { isGone } from "../core/operations/remove.ts"
import type { Application } from "../core/state/application.ts"
import { activeRollouts, waitsFor } from "../core/status/operator-actions.ts"
import { downRegions } from "../core/status/outage.ts"
import type { Engine } from "../engine/engine.ts"
import type { FalseAlarmBudget } from "../engine/false-alarm-budget.ts"
import { CachedProjection } from "../engine/journal/cached-projection.ts"
import { withTimeout } from "../engine/with-timeout.ts"
import type { Agent } from "../ports/agent.ts"
import type { Clock } from "../ports/clock.ts"
import { storedHoldReason } from "../protocol/legacy/stored-names.ts"
import { Exposition, type Labels } from "../router/control/exposition.ts"
import type { StoreHealth } from "../store/store.ts"
import { Durations } from "./durations.ts"
import { type OwnMetricName, ownMetrics } from "./metric-list.ts"

export type Observable = {
  readonly engine: Engine
  readonly clock: Clock
  readonly version: string
  readonly agents: ReadonlyMap<string, Agent>
  readonly appends: Durations
  readonly health: () => Promise<Pick<StoreHealth, "damage" | "deadLetters">>
  readonly isFull: () => boolean
  readonly isKilled: () => boolean
  readonly falseAlarms: FalseAlarmBudget
}

type Sample = readonly [name: OwnMetricName, labels: Labels, value: number]

const minute = 60
const leadTimes = [5, 15, 30, 60, 120, 240, 480, 1_440, 4_320, 10_080].map((minutes) => minutes * minute)
/** Shorter than the usual limit of a scrape, so that a silent server costs only its own values. */
const responseTimeoutMs: Duration = 3_000

/** Immunity's own metrics, as text for Prometheus. Counters begin with this process. */
export function telemetry(parts: Observable): { readonly text: () => Promise<string> } {
  const { engine, clock } = parts
  const rollouts = new Tally()
  const rollbacks = new Tally()
  const decisions = new Tally()
  const toProduction = new Durations(leadTimes)
  engine.listen(({ stream: app, event, at }) => {
    switch (event.type) {
      case "rollout-succeeded": {
        const state = engine.state(app)
        const took = state && timeToProduction(state, event.rollout, at)
        if (took !== undefined) toProduction.add(took / 1_000)
        return rollouts.add({ app, result: event.type })
      }
      case "rolled-back":
        rollbacks.add({ app })
        return rollouts.add({ app, result: event.type })
      case "rollout-failed":
      case "rollout-not-proven":
      case "rollout-cancelled":
      case "rollback-failed":
        return rollouts.add({ app, result: event.type })
      case "evaluated": {
        const { rule, action, autonomy } = event.evaluation.decision
        return decisions.add({ app, rule, action, autonomy })
      }
      default:
        return
    }
  })
  const states = new CachedProjection(engine, clock, (state) =>
    isGone(state)
      ? undefined
      : { samples: ofState(state), unhealthy: downRegions({ app: state, conditions: [] }).length },
  )
  return {
    async text() {
      const present = (await states.all()).filter(({ value }) => value !== undefined)
      const samples: readonly Sample[] = [
        ["immunity_build_info", { version: parts.version }, 1],
        ...present.flatMap(({ app, value }) => [
          ...(value?.samples ?? []),
          ["immunity_regions_down", { app }, value?.unhealthy ? regionsDown(engine, app) : 0] as const,
          ...ofProblems(app, engine.conditions(app)),
          ...ofTraffic(engine, app),
          // A counter that begins at its first rollback would hide it from `increase`.
          ["immunity_rollbacks_total", { app }, rollbacks.of({ app })] as const,
        ]),
        ...rollouts.samples("immunity_rollouts_total"),
        ...decisions.samples("immunity_decisions_total"),
        ...(await Promise.all([...parts.agents.values()].map((agent) => ofServer(agent, clock)))).flat(),
        ...(await ofStore(parts)),
        ["immunity_kill_switch", {}, Number(parts.isKilled())],
        ["immunity_false_alarms_expected", {}, parts.falseAlarms.spent(clock.now())],
        ["immunity_false_alarms_budget", {}, parts.falseAlarms.max],
      ]
      const text = new Exposition()
      for (const [name, { type, help }] of Object.entries(ownMetrics)) text.family(name, type, help)
      for (const [name, labels, value] of samples) text.add(name, "gauge", labels, value)
      text.addBuckets("immunity_commit_to_production_seconds", {}, toProduction)
      text.addBuckets("immunity_store_append_seconds", {}, parts.appends)
      return text.toString()
    },
  }
}

/** Undefined for other regions, repeated rollouts and releases that only change the configuration. */
function timeToProduction(state: Application, number: RolloutNumber, at: Instant): Duration | undefined {
  const rollout = state.rollouts[number]
  const last = state.regions.findLast(({ policy }) => policy.production)
  if (!rollout || rollout.region !== last?.name || rollout.attempt > 1) return undefined
  const commit = state.commits.find(({ id }) => id === rollout.release)
  return commit && at - commit.foundAt
}

/** Requests may succeed without a healthy instance, which the cached state does not show. */
function regionsDown(engine: Pick<Engine, "state" | "conditions">, name: AppName): number {
  const app = engine.state(name)
  return app ? downRegions({ app, conditions: engine.conditions(name) }).length : 0
}

function ofState(state: Application): readonly Sample[] {
  const { app } = state
  const active = activeRollouts(state)
  const holds = active.flatMap(({ phase }) =>
    phase.name === "holding" ? [storedHoldReason(phase.hold.why)] : [],
  )
  return [
    ["immunity_locked", { app }, state.locks.length],
    ["immunity_waiting_for_person", { app }, waitsFor(state).length],
    ...counted(active.map(({ phase }) => phase.name)).map(
      ([phase, count]) => ["immunity_active_rollouts", { app, phase }, count] as const,
    ),
    ...counted(holds).map(
      ([reason, count]) => ["immunity_holding_rollouts", { app, reason }, count] as const,
    ),
  ]
}

function ofProblems(app: string, conditions: readonly Condition[]): readonly Sample[] {
  const errors = ofKind(conditions, "requests-failing", "region-unreachable")
  return [
    ["immunity_problems", { app }, conditions.filter(isProblem).length],
    ["immunity_regions_with_errors", { app }, errors.length],
  ]
}

const ofTraffic = (engine: Engine, app: string): readonly Sample[] =>
  [...engine.traffic(app)].flatMap(([region, { requests, bad }]): readonly Sample[] => [
    ["immunity_requests_total", { app, region }, requests],
    ["immunity_request_errors_total", { app, region }, bad],
  ])

async function ofServer(agent: Agent, clock: Clock): Promise<readonly Sample[]> {
  const { server, instancesOnly } = agent
  const seen = await withTimeout(clock, responseTimeoutMs, undefined, (limit) =>
    agent.observe([], limit),
  ).catch(() => undefined)
  return [
    ["immunity_agent_up", { server }, Number(seen !== undefined)],
    ...(instancesOnly && seen?.router?.pid === undefined && seen?.routerProblem === undefined
      ? []
      : [["immunity_router_up", { server }, Number(seen?.router !== undefined)] as const]),
    ...(seen?.router?.certificates ?? []).flatMap(({ host, from, until }): readonly Sample[] => [
      ["immunity_certificate_not_before_timestamp_seconds", { server, host }, from / 1_000],
      ["immunity_certificate_not_after_timestamp_seconds", { server, host }, until / 1_000],
    ]),
    ...(seen ? [["immunity_server_disk_free_bytes", { server }, seen.diskFree] as const] : []),
  ]
}

async function ofStore({ health, isFull }: Observable): Promise<readonly Sample[]> {
  const seen = await health().catch(() => undefined)
  return [
    ["immunity_store_up", {}, Number(seen !== undefined && seen.damage === undefined)],
    ["immunity_store_full", {}, Number(isFull())],
    ...(seen ? [["immunity_notices_given_up", {}, seen.deadLetters] as const] : []),
  ]
}

const counted = (names: readonly string[]): readonly (readonly [string, number])[] =>
  [...Map.groupBy(names, (name) => name)].map(([name, all]) => [name, all.length])

/** Counts each combination of labels. */
class Tally {
  readonly #seen = new Map<string, { readonly labels: Labels; value: number }>()

  add(labels: Labels): void {
    const key = JSON.stringify(labels)
    const known = this.#seen.get(key)
    if (known) known.value += 1
    else this.#seen.set(key, { labels, value: 1 })
  }

  of(labels: Labels): number {
    return this.#seen.get(JSON.stringify(labels))?.value ?? 0
  }

  samples(name: OwnMetricName): readonly Sample[] {
    return [...this.#seen.values()].map(({ labels, value }) => [name, labels, value])
  }
}
