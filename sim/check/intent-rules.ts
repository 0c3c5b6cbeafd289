import { commitOf } from "../../src/core/model/configuration.ts"
import type { InstanceSpec, RouteSpec } from "../../src/core/state/effects.ts"
import type { Event } from "../../src/core/state/events.ts"
import type { Command } from "../../src/core/state/input.ts"
import type { StoredEvent } from "../../src/ports/journal.ts"
import type { World } from "../world.ts"
import type { Findings } from "./findings.ts"

/** The latest accepted wishes for the region `prod`. An event that reports why one cannot be met clears it. */
type Intent = { commit?: string; setting?: string; size?: number; maintenance?: boolean }

/** I34: an accepted command takes effect or reports why not, and nothing silently undoes it. */
export class IntentRules {
  readonly #world: World
  readonly #findings: Findings
  readonly #isClosedForRestore: (region: string) => boolean
  readonly #intents = new Map<string, Intent>()

  constructor(world: World, findings: Findings, isClosedForRestore: (region: string) => boolean) {
    this.#isClosedForRestore = isClosedForRestore
    this.#world = world
    this.#findings = findings
  }

  /** Call it after the events have been added to the log. */
  appended(app: string, command: Command | undefined, stored: readonly StoredEvent[]): void {
    const events = stored.map(({ event }) => event)
    const intent = this.#intents.get(app) ?? {}
    for (const event of events) for (const key of this.#reportedBy(app, event, intent)) delete intent[key]
    this.#intents.set(app, { ...intent, ...(command && this.#intentOf(app, command, events)) })
  }

  #intentOf(app: string, command: Command, events: readonly Event[]): Intent {
    switch (command.type) {
      case "deploy": {
        // Its rollout may reach a deadline, and report that, in the same batch.
        const intent = { commit: command.commit }
        const failed = events.some(
          (event) =>
            event.type === "abort-started" &&
            event.then === "failed" &&
            this.#reportedBy(app, event, intent).includes("commit"),
        )
        return failed ? { commit: undefined } : intent
      }
      case "retry":
        return { commit: commitOf(this.#findings.log.past(app, command.rollout)?.release ?? "") }
      case "rollback-app":
      case "rollback": {
        const named = command.type === "rollback-app" ? command : undefined
        const target = named?.to ?? events.find((event) => event.type === "release-selected")?.release
        return { commit: target && commitOf(target), ...(named?.keepConfig ? {} : { setting: undefined }) }
      }
      case "configure":
        return command.changes[0]?.key === "LEVEL"
          ? { setting: JSON.stringify(command.changes[0].value) }
          : {}
      case "scale":
        return { size: command.sizes.web }
      case "start-maintenance":
        return { maintenance: true }
      case "end-maintenance":
        return events.some((event) => event.type === "maintenance-ended" && event.region === "prod")
          ? { maintenance: false }
          : {}
      default:
        return {}
    }
  }

  #reportedBy(app: string, event: Event, { commit, setting }: Intent): readonly (keyof Intent)[] {
    switch (event.type) {
      case "app-removed":
        return ["commit", "setting", "size", "maintenance"]
      case "snapshot-restore-ended":
        return event.restored?.length ? ["commit"] : []
      case "build-succeeded":
        return event.commit === commit ? [] : ["commit"]
      case "build-failed":
      case "commit-superseded":
        return event.commit === commit ? ["commit"] : []
      case "commits-withdrawn":
        return ["commit", "setting"]
      case "configuration-changed":
        return ["setting"]
      case "abort-started":
      case "rollout-cancelled":
      case "gate-rejected":
      case "gate-expired":
      case "rollout-succeeded": {
        if (event.type === "rollout-succeeded" && !event.stopgap) return []
        const { log } = this.#findings
        const id = log.past(app, event.rollout)?.release ?? ""
        const carried = JSON.stringify(log.state(app)?.releases[id]?.configuration.common.LEVEL)
        return [
          ...(commitOf(id) === commit ? (["commit"] as const) : []),
          ...(carried === setting ? (["setting"] as const) : []),
        ]
      }
      default:
        return []
    }
  }

  /** A table from a control plane that has read the whole log shows the requested maintenance mode. */
  tableSent(app: string, version: number | undefined, routes: readonly RouteSpec[]): void {
    const route = routes.find((known) => known.route === `${app}/prod`)
    const wanted = this.#intents.get(app)?.maintenance ?? false
    if (!wanted && this.#isClosedForRestore("prod")) return
    if (
      route &&
      version === this.#world.store.streams.get(app)?.length &&
      wanted !== (route.maintenance !== undefined)
    )
      this.#findings.violated("I34", `${app}: maintenance should be ${wanted ? "on" : "off"}`)
  }

  /** Compares each intent with the instances that really receive traffic. */
  atRest(): void {
    for (const [app, { commit, setting, size }] of this.#intents) {
      const serving = this.#serving(app)
      const report = (what: string): void =>
        this.#findings.violated("I34", `${app}: ${what}, and nothing reported why`)
      for (const { release, configuration } of serving) {
        if (commit !== undefined && commitOf(release) !== commit)
          report(`${release} serves instead of ${commit}`)
        if (setting !== undefined && JSON.stringify(configuration?.values.LEVEL) !== setting)
          report(`${release} lacks the setting ${setting}`)
      }
      if (this.#world.server.platform?.hasAutoscaled) continue
      if (size !== undefined && serving.length > 0 && serving.length !== size)
        report(`${serving.length} instances serve instead of ${size}`)
    }
  }

  #serving(app: string): readonly InstanceSpec[] {
    const { tables, instances } = this.#world.server
    const pools = tables[app]?.routes.find(({ route }) => route === `${app}/prod`)?.pools ?? []
    return pools
      .flatMap((pool) => (pool.weight > 0 ? pool.instances : []))
      .flatMap(({ id }) => instances.get(id)?.spec ?? [])
  }
}
