import { linesOfContainer } from "../../core/model/compose/logs.ts"
import type { InstanceIntervention } from "../../core/model/interventions.ts"
import type { Exit } from "../../core/state/events.ts"
import type { AgentInstance } from "../../ports/agent.ts"
import type { Clock } from "../../ports/clock.ts"
import type { Compute, RunningInstance } from "../../ports/compute.ts"
import type { InstanceSecrets } from "../instances/instance-secrets.ts"
import { logPath } from "../jobs/job-records.ts"
import { readLogEnd } from "../logs/log-file.ts"
import { type Cause, causesIn, type Diagnosis, diagnose } from "./diagnose.ts"
import { explanationOf, isAddress, listeningProblem, remedyFor, type Subject } from "./remedy.ts"

export type Explained = Pick<RunningInstance, "id" | "state" | "exit"> &
  Subject & {
    /** Tells apart the exits of an instance that is restarted in place. */
    readonly run?: number
    /** Whether a running instance fails its health check. */
    readonly isUnhealthy?: boolean
    readonly logSize?: number | undefined
  }

type Parts = {
  readonly dir: string
  readonly secrets: Pick<InstanceSecrets, "maskOf">
  readonly compute: Pick<Compute, "listeners" | "containerAtFault">
  readonly clock: Clock
}

type InstanceHealth = "ended" | "unhealthy" | "healthy"
type RefusedWrites = Pick<InstanceIntervention, "count" | "remedy">
type Explanation = {
  readonly text: string
  readonly hasRemedy: boolean
  readonly cause?: Cause | undefined
  readonly refusedWrites?: RefusedWrites | undefined
}
type Entry = Pick<Explained, "logSize"> & {
  readonly health: InstanceHealth
  readonly at: number
  readonly found: Explanation | undefined
}

const rereadAfterMs: Readonly<Record<InstanceHealth, number>> = {
  ended: Number.POSITIVE_INFINITY,
  unhealthy: 2_000,
  healthy: 15_000,
}

/** Limits the delay of one report; the logs that were read longest ago come first. */
const maxHealthyReads = 4

/** Spares the logs of healthy instances the search for every cause. */
const mayAffectRequests =
  /denied|read-?only|not writ|unable to open database|CANTOPEN|HTTP_HOST|blocked host|not allowed/i

const healthOf = ({ state, isUnhealthy }: Explained): InstanceHealth =>
  state === "ended" ? "ended" : isUnhealthy ? "unhealthy" : "healthy"

const keyOf = ({ id, run = 0 }: Pick<Explained, "id" | "run">): string => `${id} ${run}`

/** Explains from its log and its sockets why an instance exited, is unhealthy, or fails some requests. */
export class Explanations {
  readonly #parts: Parts
  readonly #entries = new Map<string, Entry>()

  constructor(parts: Parts) {
    this.#parts = parts
  }

  async update(instances: readonly Explained[]): Promise<void> {
    const keys = new Set(instances.map(keyOf))
    for (const key of this.#entries.keys()) if (!keys.has(key)) this.#entries.delete(key)
    const at = this.#parts.clock.mono()
    const due = instances.filter((one) => this.#isDue(one, at))
    const readAt = (one: Explained): number => this.#lastOf(one)?.at ?? -1
    const healthy = due.filter((one) => healthOf(one) === "healthy").sort((a, b) => readAt(a) - readAt(b))
    const deferred = new Set(healthy.slice(maxHealthyReads))
    // An instance that has recovered must not keep the explanation of its failure.
    for (const one of deferred) if (!this.#lastOf(one)) this.#entries.delete(keyOf(one))
    await Promise.all(due.filter((one) => !deferred.has(one)).map((one) => this.#read(one, at)))
  }

  #isDue(one: Explained, at: number): boolean {
    const last = this.#lastOf(one)
    if (!last) return true
    const isUnchanged = last.health === "healthy" && one.logSize !== undefined && one.logSize === last.logSize
    return !isUnchanged && at >= last.at + rereadAfterMs[last.health]
  }

  async #read(one: Explained, at: number): Promise<void> {
    const health = healthOf(one)
    // A warning stays after its line has left the end of the log.
    const warning = health === "healthy" ? this.#lastOf(one)?.found : undefined
    const latest = await this.#explain(one, health).catch(() => undefined)
    const countOf = (one: Explanation | undefined): number => one?.refusedWrites?.count ?? 0
    const found = countOf(latest) > countOf(warning) ? latest : (warning ?? latest)
    this.#entries.set(keyOf(one), { health, at, logSize: one.logSize, found })
  }

  #lastOf(one: Explained): Entry | undefined {
    const entry = this.#entries.get(keyOf(one))
    return entry?.health === healthOf(one) ? entry : undefined
  }

  /** The reason for an exit; undefined if the log adds nothing. */
  ofExit(one: Pick<Explained, "id" | "run" | "exit">): string | undefined {
    const found = this.#found(one, "ended")
    return one.exit && found && `${one.exit.because}: ${found.text}`
  }

  /** Adds the explanation to the result of a failed health check. */
  ofProbe(id: string, failure: string | undefined): Pick<AgentInstance, "probe" | "misconfigured"> {
    const found = this.#found({ id }, "unhealthy")
    if (failure === undefined || !found) return { probe: failure }
    return { probe: `${failure}; ${found.text}`, ...(found.hasRemedy && { misconfigured: true }) }
  }

  lacksConnections(id: string): boolean {
    return this.#entries.get(keyOf({ id }))?.found?.cause?.kind === "connections-exhausted"
  }

  warningsOf(id: string): readonly string[] {
    const found = this.#found({ id }, "healthy")
    return found ? [`An instance logged: ${found.text}.`] : []
  }

  /** The most that the end of a healthy instance's log has shown at a time. */
  refusedWritesOf(id: string): RefusedWrites | undefined {
    return this.#found({ id }, "healthy")?.refusedWrites
  }

  #found(one: Pick<Explained, "id" | "run">, health: InstanceHealth): Explanation | undefined {
    const entry = this.#entries.get(keyOf(one))
    return entry?.health === health ? entry.found : undefined
  }

  async #explain(
    { id, app, isImage, isGroup, hasPrivateLayer, exit }: Explained,
    health: InstanceHealth,
  ): Promise<Explanation | undefined> {
    if (health === "ended" && !isFailure(exit)) return undefined
    const sockets = health === "unhealthy" ? await this.#parts.compute.listeners?.(id) : undefined
    const misplaced = sockets && listeningProblem(sockets, isImage)
    if (misplaced) return { text: misplaced, hasRemedy: true }
    const container = health === "healthy" ? undefined : this.#parts.compute.containerAtFault?.(id)
    const log = await this.#logOf(id)
    const found = diagnosesIn[health](container ? linesOfContainer(log, container) : log).filter(
      (one) => one !== undefined,
    )
    const writes = found.filter(({ cause }) => cause?.kind === "read-only")
    const diagnosis = writes[0] ?? found[0]
    if (!diagnosis) return undefined
    const { cause } = diagnosis
    const subject = { app, isImage, isGroup, hasPrivateLayer }
    return {
      text: explanationOf(diagnosis, subject),
      hasRemedy: cause !== undefined,
      cause,
      refusedWrites:
        cause?.kind === "read-only" ? { count: writes.length, remedy: remedyFor(cause, subject) } : undefined,
    }
  }

  /** The journal cannot be edited, so a log that cannot be masked is not quoted. */
  async #logOf(id: string): Promise<string> {
    const mask = await this.#parts.secrets.maskOf(id)
    return mask ? readLogEnd(logPath(this.#parts.dir, id), mask) : ""
  }
}

const diagnosesIn: Readonly<Record<InstanceHealth, (log: string) => readonly (Diagnosis | undefined)[]>> = {
  ended: (log) => [diagnose(log)],
  unhealthy: (log) => [diagnose(log)].filter((diagnosis) => diagnosis?.isError),
  healthy: (log) => (mayAffectRequests.test(log) ? causesIn(log).filter(affectsRequests) : []),
}

const isFailure = (exit: Exit | undefined): boolean => exit !== undefined && exit.code !== 0 && !exit.lost

/** Without a path in the release, "permission denied" may also concern a read, or a user of the application. */
const refusedWrite =
  /EROFS|read-only file system|readonly database|unable to open database file|SQLITE_CANTOPEN|is not writ|\b(mkdir|file_put_contents|move_uploaded_file|touch|rename|copy|tempnam)\(|\bmkdir\b|cannot create/i

const affectsRequests = ({ cause, line }: Diagnosis): boolean =>
  (cause?.kind === "read-only" && (cause.path?.startsWith("/") === false || refusedWrite.test(line))) ||
  (cause?.kind === "rejected-host" && cause.host !== undefined && !isAddress(cause.host))
