import { commitOf } from "../../src/core/model/configuration.ts"
import type { Application } from "../../src/core/state/application.ts"
import type { JobOfKind, RouteSpec } from "../../src/core/state/effects.ts"
import type { Event } from "../../src/core/state/events.ts"
import { type Command, poolNumber } from "../../src/core/state/input.ts"
import type { Rollout } from "../../src/core/state/rollout.ts"
import type { StoredEvent } from "../../src/ports/journal.ts"
import { commitId } from "../source.ts"
import type { World } from "../world.ts"
import type { Findings } from "./findings.ts"

/** The events by which an operator's command chooses a release, or other data. */
const choices: readonly Event["type"][] = [
  "abort-started",
  "restore-requested",
  "release-selected",
  "commit-chosen",
  "snapshot-restore-requested",
]

/** I43 and I50: after a rollout has succeeded, nothing automatic returns to a release that is not safe any more. */
export class ReturnRules {
  readonly #world: World
  readonly #findings: Findings
  /** `version`: of the event that named the hotfix. */
  #hotfixes: readonly { readonly app: string; readonly commit: string; readonly version: number }[] = []

  /** The migrations that ran without a compatible trial, by region and commit, with the pool that served then. */
  readonly #doubted = new Map<string, number>()
  /** By route: the newest pool that may get no requests, from the event with this version on. */
  readonly #closed = new Map<string, { readonly upTo: number; readonly version: number }>()

  constructor(world: World, findings: Findings) {
    this.#world = world
    this.#findings = findings
  }

  /** Call it before the events are added to the log. */
  appending(command: Command | undefined, stored: readonly StoredEvent[]): void {
    for (const { stream: app, event, version } of stored) {
      if (event.type === "rollout-succeeded") this.#succeeded(app, event.rollout, version)
      if (command && choices.includes(event.type)) this.#closed.clear()
      if (event.type === "app-cleared") this.#hotfixes = this.#hotfixes.filter((one) => one.app !== app)
      if (event.type === "older-pools-closed")
        this.#hotfixes = [...this.#hotfixes, ...event.commits.map((commit) => ({ app, commit, version }))]
      const isExperiment = event.type === "experiment-started"
      if (!isExperiment && !(event.type === "abort-started" && event.automatic)) continue
      const state = this.#findings.log.state(app)
      const newer = state?.rollouts[event.rollout]
      const older = state?.rollouts[newer?.from ?? 0]
      if (!state || newer?.phase.name !== "succeeded" || !older) continue
      const danger =
        this.#danger(state, newer, older, version) ??
        (isExperiment ? this.#migration(newer, older) : undefined)
      if (danger)
        this.#findings.violated("I43", `${event.type} returns to pool ${older.number}, which ${danger}`)
    }
  }

  /** `version`: the last event that the sender knew. */
  tableSent(app: string, version: number, routes: readonly RouteSpec[]): void {
    const state = this.#findings.log.state(app)
    for (const route of routes) this.#checkData(version, route)
    for (const { stable = "", skew } of routes)
      for (const { pool } of skew?.kept ?? []) {
        const [newer, older] = [stable, pool].map((name) => state?.rollouts[poolNumber(name)])
        const danger = state && newer && older && this.#danger(state, newer, older, version)
        if (danger) this.#findings.violated("I43", `open tabs reach pool ${pool}, which ${danger}`)
      }
  }

  /** A migration is doubted unless its commit's latest trial of the present content has shown it to be compatible. */
  releaseCommandStarted(app: string, { instance: { region, release } }: JobOfKind<"task">): void {
    const { databases, dataJobs } = this.#world
    const trial = dataJobs.ended.findLast(
      ({ job, content }) =>
        job.kind === "migration-trial" &&
        commitOf(job.instance.release) === commitOf(release) &&
        content === databases.contentOf(region),
    )
    if (trial?.outcome?.kind === "tried" && trial.outcome.compatibility === "compatible") return
    const before = this.#findings.log.stable.get(`${app}/${region}`) ?? 0
    for (const migration of databases.pending(region, release))
      this.#doubted.set(`${region} ${migration.commit}`, before)
  }

  #succeeded(app: string, rollout: number, version: number): void {
    const { databases, policies } = this.#world
    const { region = "", release = "" } = this.#findings.log.past(app, rollout) ?? {}
    const policy = policies.get(app)
    if (
      !policy?.releaseCommand?.copy ||
      !policy.regions.some(({ name, production }) => name === region && production)
    )
      return
    const pools = databases
      .contentOf(region)
      .migrations.filter(({ commit }) => commitId(app, commit) <= commitOf(release))
      .map(({ commit }) => this.#doubted.get(`${region} ${commit}`) ?? 0)
    const upTo = Math.max(0, ...pools)
    if (upTo > (this.#closed.get(`${app}/${region}`)?.upTo ?? 0))
      this.#closed.set(`${app}/${region}`, { upTo, version })
  }

  /** I50. */
  #checkData(version: number, { route, pools, skew, divertedPool }: RouteSpec): void {
    const closed = this.#closed.get(route)
    if (!closed || version < closed.version) return
    const reached = [
      ...pools.flatMap(({ pool, weight }) => (weight > 0 || pool === divertedPool ? pool : [])),
      ...(skew?.current ?? []),
      ...(skew?.kept.map(({ pool }) => pool) ?? []),
    ]
    const older = reached.find((pool) => poolNumber(pool) <= closed.upTo)
    if (older)
      this.#findings.violated(
        "I50",
        `${route} sends requests to ${older}, which no trial has shown to fit the data`,
      )
  }

  #danger(
    { app, releases }: Application,
    newer: Rollout,
    older: Rollout,
    version: number,
  ): string | undefined {
    const [current, previous] = [newer, older].map(({ release }) =>
      JSON.stringify(releases[release]?.configuration.common.API_KEY),
    )
    if (previous !== undefined && previous !== current) return "has a revoked key"
    // Simulated commit IDs sort in the order of their pushes.
    const lacksHotfix = this.#hotfixes.some(
      (one) =>
        one.app === app &&
        one.version <= version &&
        commitOf(older.release) < one.commit &&
        one.commit <= commitOf(newer.release),
    )
    return lacksHotfix ? "lacks a hotfix" : undefined
  }

  #migration(newer: Rollout, older: Rollout): string | undefined {
    const isUndeclared = this.#world.scenario.apps[0]?.init && !newer.policy.releaseCommand?.copy
    return isUndeclared && commitOf(older.release) < commitOf(newer.release) && newer.releaseCommand
      ? "may not fit the migrated data"
      : undefined
  }
}
