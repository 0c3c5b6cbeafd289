import { commitOf } from "../../src/core/model/configuration.ts"
import { untriedEntry } from "../../src/core/model/migration-trial.ts"
import type { InstanceSpec, JobOfKind } from "../../src/core/state/effects.ts"
import type { Command } from "../../src/core/state/input.ts"
import type { StoredEvent } from "../../src/ports/journal.ts"
import { type EndedJob, findingOf } from "../data-jobs.ts"
import type { World } from "../world.ts"
import type { Findings } from "./findings.ts"

/** I45: nothing runs after an unaccepted finding, and no migration without the protection that its file asks for. */
export class MigrationRules {
  readonly #world: World
  readonly #findings: Findings
  /** The entries that operators have accepted, each with the commit for which they did. */
  readonly #accepted: { readonly commit: string; readonly entry: string }[] = []
  /** The findings of trials that reached the journal, each prefixed by its region. */
  readonly #reported = new Set<string>()
  /** By commit, the findings of its latest exploration that reached the journal. */
  readonly #explored = new Map<string, readonly string[]>()
  /** The regions and releases whose latest own trial has reached the journal with a result. */
  readonly #reportedTrials = new Set<string>()
  readonly #hotfixes = new Set<string>()

  constructor(world: World, findings: Findings) {
    this.#world = world
    this.#findings = findings
  }

  /** Call it after the events have been added to the log. */
  appended(app: string, command: Command | undefined, stored: readonly StoredEvent[]): void {
    const { log } = this.#findings
    if (command?.type === "accept-answers") {
      const commit = commitOf(log.past(app, command.rollout)?.release ?? "")
      this.#accepted.push(...command.paths.map((entry) => ({ commit, entry })))
    }
    if (command?.type === "deploy" && command.hotfix) this.#hotfixes.add(command.commit ?? "")
    for (const { event } of stored) {
      if (event.type === "migration-trial-ended" && event.result.kind === "tried")
        for (const { entry } of event.result.findings)
          this.#reported.add(`${event.ahead ?? log.past(app, event.rollout)?.region} ${entry}`)
      if (event.type === "migration-trial-ended" && !event.ahead) {
        const { region, release } = log.past(app, event.rollout) ?? {}
        this.#reportedTrials[event.result.kind === "tried" ? "add" : "delete"](`${region} ${release}`)
      }
      if (event.type === "exploration-ended" && event.result.kind === "explored")
        this.#explored.set(
          commitOf(event.release),
          event.result.findings.map(({ entry }) => entry),
        )
    }
  }

  releaseCommandStarted(app: string, { id, instance }: JobOfKind<"task">): void {
    const isCopied = this.#world.policies.get(app)?.releaseCommand?.copy
    const problem =
      this.#openExploration(instance) ??
      (isCopied && !this.#isAccepted(untriedEntry, instance.release)
        ? (this.#openFinding(instance) ?? this.#missingProtection(instance))
        : undefined)
    if (problem) this.#findings.violated("I45", `${id} runs although ${problem}`)
    this.#requirePause(id, instance)
  }

  /** I52. A configuration change never pauses its region. */
  #requirePause(id: string, { region, release }: InstanceSpec): void {
    const { databases, dataJobs, server } = this.#world
    const { outcome } =
      dataJobs.ended.findLast(
        ({ job }) =>
          job.kind === "migration-trial" &&
          job.instance.release === release &&
          job.instance.region === region,
      ) ?? {}
    const needsPause =
      outcome?.kind === "tried" &&
      databases.pending(region, release).length > 0 &&
      (outcome.bridges?.some(({ schema }) => schema === undefined) ||
        outcome.findings.some(({ rule, entry }) => rule === "breaks" && this.#isAccepted(entry, release)))
    const writer = [...server.instances.values()].find(
      ({ spec, stopped }) =>
        !stopped && spec.region === region && commitOf(spec.release) !== commitOf(release),
    )
    if (needsPause && writer && this.#reportedTrials.has(`${region} ${release}`))
      this.#findings.violated("I52", `${id} runs beside ${writer.spec.id}`)
  }

  instanceStarted(instance: InstanceSpec): void {
    const problem = this.#openExploration(instance)
    if (problem) this.#findings.violated("I45", `${instance.id} runs although ${problem}`)
  }

  /** Without a release: for any commit. */
  #isAccepted(entry: string, release?: string): boolean {
    return this.#accepted.some((one) => one.entry === entry && one.commit === commitOf(release ?? one.commit))
  }

  #openExploration({ release, region, id }: InstanceSpec): string | undefined {
    const commit = commitOf(release)
    const open = this.#explored.get(commit)?.find((entry) => !this.#isAccepted(entry, release))
    if (open === undefined || this.#hotfixes.has(commit)) return undefined
    // An exploration that failed has let the commit in, and a later one does not take it out again.
    const hasRunHere = [...this.#world.server.instances.values()].some(
      ({ spec }) => spec.id !== id && spec.region === region && commitOf(spec.release) === commit,
    )
    return hasRunHere ? undefined : `nobody accepted "${open}"`
  }

  /** A finding belongs to its migration, whichever commit or rollout comes to run that. */
  #openFinding({ region, release }: InstanceSpec): string | undefined {
    const open = this.#world.databases
      .pending(region, release)
      .flatMap((migration) => findingOf(migration)?.entry ?? [])
      .find((entry) => this.#reported.has(`${region} ${entry}`) && !this.#isAccepted(entry))
    return open && `nobody accepted "${open}"`
  }

  /** Only a trial or a snapshot of the present content counts, so none from before a restore or another migration. */
  #missingProtection({ region, release }: InstanceSpec): string | undefined {
    const { databases, dataJobs } = this.#world
    if (databases.isEmpty(region)) return undefined
    const current = dataJobs.ended.filter(
      ({ job, content }) =>
        job.kind !== "explore" && job.instance.release === release && content === databases.contentOf(region),
    )
    if (current.some(isCompleteSnapshot)) return undefined
    const trial = current.flatMap(({ outcome }) => (outcome?.kind === "tried" ? outcome : [])).at(-1)
    const isDestructive = trial?.findings.some(({ rule }) => rule === "data")
    if (trial?.gaps.length === 0 && !isDestructive) return undefined
    if (["migration snapshot", "migration unprotected"].some((entry) => this.#isAccepted(entry, release)))
      return undefined
    return isDestructive
      ? "it destroys data, and has no snapshot"
      : "it has neither a complete trial nor a complete snapshot"
  }
}

const isCompleteSnapshot = ({ job, outcome }: EndedJob): boolean =>
  job.kind === "snapshot" && outcome?.kind === "snapshots" && outcome.failure === undefined
