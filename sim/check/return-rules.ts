import { commitOf } from "../../src/core/model/configuration.ts"
import type { Application } from "../../src/core/state/application.ts"
import type { RouteSpec } from "../../src/core/state/effects.ts"
import { poolNumber } from "../../src/core/state/input.ts"
import type { Rollout } from "../../src/core/state/rollout.ts"
import type { StoredEvent } from "../../src/ports/journal.ts"
import type { World } from "../world.ts"
import type { Findings } from "./findings.ts"

/** I43: after a rollout has succeeded, nothing automatic returns to a release that is not safe any more. */
export class ReturnRules {
  readonly #world: World
  readonly #findings: Findings
  /** `version`: of the event that named the hotfix. */
  #hotfixes: readonly { readonly app: string; readonly commit: string; readonly version: number }[] = []

  constructor(world: World, findings: Findings) {
    this.#world = world
    this.#findings = findings
  }

  /** Call it before the events are added to the log. */
  appending(stored: readonly StoredEvent[]): void {
    for (const { stream: app, event, version } of stored) {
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
    for (const { stable = "", skew } of routes)
      for (const { pool } of skew?.kept ?? []) {
        const [newer, older] = [stable, pool].map((name) => state?.rollouts[poolNumber(name)])
        const danger = state && newer && older && this.#danger(state, newer, older, version)
        if (danger) this.#findings.violated("I43", `open tabs reach pool ${pool}, which ${danger}`)
      }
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
    const isUndeclared = this.#world.scenario.apps[0]?.init?.migrates
    return isUndeclared && commitOf(older.release) < commitOf(newer.release) && newer.releaseCommand
      ? "may not fit the migrated data"
      : undefined
  }
}
