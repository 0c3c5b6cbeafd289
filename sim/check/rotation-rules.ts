import { commitOf } from "../../src/core/model/configuration.ts"
import type { Application, Region } from "../../src/core/state/application.ts"
import type { Command } from "../../src/core/state/input.ts"
import { activeIn, stableIn } from "../../src/core/state/places.ts"
import { terminal } from "../../src/core/state/rollout.ts"
import type { StoredEvent } from "../../src/ports/journal.ts"
import type { Findings } from "./findings.ts"
import type { WorldWithPlanes } from "./timed-rules.ts"

/** The five minutes for which checks may delay a rotation, and the time to react. */
const limit = 5 * 60_000 + 30_000

/** I49: whatever waits in a queue, a new secret reaches the instances of every region. */
export class RotationRules {
  /** Whether a region still runs with a replaced secret, and nothing has reported why. */
  isPending = false
  readonly #world: WorldWithPlanes
  readonly #findings: Findings
  /** The latest value of each secret that an operator has rotated. */
  readonly #secrets = new Map<string, string>()
  #movedAt = 0
  #checkedAt = 0

  constructor(world: WorldWithPlanes, findings: Findings) {
    this.#world = world
    this.#findings = findings
  }

  appended(command: Command | undefined, stored: readonly StoredEvent[]): void {
    // A rollback or a revert reports that it has taken a value back.
    for (const { event } of stored)
      if (event.type === "configuration-changed")
        for (const { key } of event.changes) this.#secrets.delete(key)
    for (const { key, value } of command?.type === "configure" ? command.changes : [])
      if (value && "sealed" in value) {
        this.#secrets.set(key, value.sealed)
        this.isPending = true
      }
    if (command) this.#movedAt = this.#world.timeline.now
  }

  /** Called after every event. */
  check(): void {
    const { scenario, timeline, faultAt } = this.#world
    if (!this.isPending && this.#secrets.size === 0) return
    const state = this.#findings.log.state(scenario.apps[0]?.name ?? "")
    if (!state || timeline.now < this.#checkedAt + 1_000) return
    this.#checkedAt = timeline.now
    const region = state.regions.find((one) => this.#lacksSecret(state, one))
    this.isPending = region !== undefined && !this.#hasFailed(state)
    if (!this.isPending || this.#isBusy(state)) this.#movedAt = timeline.now
    if (timeline.now - Math.max(this.#movedAt, faultAt) > limit)
      this.#findings.violated(
        "I49",
        `${region?.name} keeps a replaced secret, and no rollout has started for ${limit} ms`,
      )
  }

  #lacksSecret({ app }: Application, { name, stable }: Region): boolean {
    return [...this.#world.server.instances.values()].some(
      ({ spec, endedAt }) =>
        endedAt === undefined &&
        spec.id.startsWith(`${app}-${name}-r${stable}-`) &&
        !this.#hasSecrets(spec.configuration?.values),
    )
  }

  #hasSecrets(values: Readonly<Record<string, object>> = {}): boolean {
    return [...this.#secrets].every(([key, secret]) => Object.values(values[key] ?? {})[0] === secret)
  }

  /** The serving commit has had its rollout with the new values, which failed or was cancelled. */
  #hasFailed(state: Application): boolean {
    return Object.values(state.rollouts).some(({ release, from = 0, phase }) => {
      const hasEnded = terminal(phase) && phase.name !== "succeeded" && phase.name !== "superseded"
      const isServing = commitOf(state.rollouts[from]?.release ?? "") === commitOf(release)
      return hasEnded && isServing && this.#hasSecrets(state.releases[release]?.configuration.common)
    })
  }

  /** A rollout that has started ends first, and a rotation obeys locks, pauses and restores like any release. */
  #isBusy(state: Application): boolean {
    const { killSwitch, planes, cut } = this.#world
    if (killSwitch || cut.size > 0 || planes.some(({ up }) => !up)) return true
    if (state.paused || state.locks.length > 0 || (state.snapshotRestore?.step ?? "ended") !== "ended")
      return true
    return state.regions.some(
      (region) =>
        (activeIn(state, region)?.phase.name ?? "queued") !== "queued" ||
        region.uncertainRestore ||
        stableIn(state, region)?.suspicion,
    )
  }
}
