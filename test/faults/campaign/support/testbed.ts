import { DatabaseSync } from "node:sqlite"
import { errorText } from "../../../../src/lib/error-text.ts"
import { sleep, until } from "../../../../src/testing/wait.ts"
import { freePorts } from "../../../../src/tools/demo/free-ports.ts"
import { Cluster, type ClusterOptions } from "../../../support/cluster.ts"
import type { ControlPlane, ControlPlaneOptions } from "../../../support/control-plane.ts"
import type { JournalEntry } from "./acknowledged-commands.ts"
import { AcknowledgedCommands } from "./acknowledged-commands.ts"
import type { Findings, Scale } from "./result.ts"
import type { SharedStore } from "./shared.ts"
import { type Failure, Users } from "./users.ts"

/** One production region with a gate, so that a rollout has every kind of step once. */
export const oneRegion = ([listen]: readonly number[], more = ""): string => `version: 1
app: papi
start: node server.js
test: node test.js
run:
  health: { path: /healthz, every: 200ms, healthy: 1 }
  drain: 8s
  keep: 0
regions:
  - { name: production, listen: ${listen}, gate: button, traffic: production, canary: [50%, 100%],
      compare: { for: 3s, warmup: 0s, minSamples: 50, extensions: 20 }, bake: 1s }
metrics:
  http: false
  list:
    error_rate: { kind: error-proportion, tolerate: 2pp, critical: true }
${more}`

export type TestbedOptions = ClusterOptions & {
  readonly pipeline?: (ports: readonly number[]) => string
  readonly ports?: number
  /** A database that control planes share instead of a file; it is closed with the testbed. */
  readonly store?: Pick<SharedStore, "booked" | "close"> | undefined
  /** The milliseconds between two commands of the operator; undefined: no commands. */
  readonly commandsEveryMs?: number | undefined
}

/** A cluster with users and an operator who sends commands; the observations of both are added to the findings. */
export class Testbed {
  readonly cluster: Cluster
  readonly findings: Findings
  readonly #rate: number
  readonly #store: TestbedOptions["store"]
  #users: Users | undefined
  #commands: AcknowledgedCommands | undefined
  /** Times (Unix, in milliseconds) of failures that the fault itself must cause; those do not count. */
  readonly #excused: { readonly from: number; readonly until: number; readonly why: RegExp }[] = []

  private constructor(cluster: Cluster, findings: Findings, rate: number, store: TestbedOptions["store"]) {
    this.cluster = cluster
    this.findings = findings
    this.#rate = rate
    this.#store = store
  }

  static async open(findings: Findings, scale: Scale, options: TestbedOptions = {}): Promise<Testbed> {
    const { pipeline = oneRegion, ports = 1, app = "test/faults/campaign/app", store, ...rest } = options
    const cluster = await Cluster.open(ports, pipeline, { app, ...rest })
    if (store) cluster.shareToken()
    findings.runs += 1
    return new Testbed(cluster, findings, scale.rate, store)
  }

  /** Starts the control plane, deploys a first release, then starts the operator and the users. */
  async begin(options: Pick<TestbedOptions, "commandsEveryMs"> = {}): Promise<void> {
    this.cluster.serve()
    await this.settle(this.cluster.plane)
    if (options.commandsEveryMs !== undefined)
      await this.commands([this.cluster.plane], options.commandsEveryMs)
    this.users()
  }

  /** Adds the application to a control plane and deploys its first release. */
  async settle(plane: ControlPlane): Promise<string> {
    await this.cluster.add(plane)
    const first = this.cluster.commit("first", "none")
    await this.cluster.climb(first, "succeeded", plane)
    return first
  }

  /** Starts a control plane on a shared database, with a first release. */
  async settleOn(url: string, more: Partial<ControlPlaneOptions> = {}): Promise<ControlPlane> {
    const [port = 0] = await freePorts(1)
    const plane = this.cluster.beside("one", port, { ...more, env: { IMMUNITY_DB: url } })
    plane.stay()
    await this.settle(plane)
    return plane
  }

  /** Releases all locks, and retries while a process is down or refuses commands. */
  async unlock(): Promise<void> {
    const body = { reason: "mended", preventive: "a test" }
    await until("all locks to be released", async () => {
      const [lock] = (await this.cluster.app()).locks
      if (lock) await this.cluster.call("POST", `/v1/apps/papi/locks/${lock.id}/release`, body)
      return lock === undefined
    })
  }

  users(port = this.cluster.ports[1]): Users {
    this.#users ??= new Users(`127.0.0.1:${port}`, this.#rate)
    return this.#users
  }

  async commands(planes: readonly ControlPlane[], everyMs: number): Promise<AcknowledgedCommands> {
    this.#commands = new AcknowledgedCommands(planes, everyMs)
    await this.#commands.start()
    return this.#commands
  }

  /**
   * Excuses the failures that the fault itself must cause, from now until the returned function is called:
   * all of them, or those that match `why`.
   */
  excuse(why = /^/): () => void {
    const from = Date.now()
    return () => this.#excused.push({ from, until: Date.now(), why })
  }

  /** The epoch that the router currently obeys. */
  async epoch(): Promise<number> {
    const seen = await this.cluster.agent.observe(["papi"], AbortSignal.timeout(2_000))
    return seen.router?.apps.papi?.epoch ?? 0
  }

  /**
   * Records the time until a control plane reconciles under a newer epoch; returns false when none does by
   * `over`.
   */
  async recovery(since: number, before: number, over = performance.now() + 60_000): Promise<boolean> {
    while (performance.now() < over) {
      const now = await this.epoch().catch(() => 0)
      if (now > before) {
        this.findings.recoveries.push(performance.now() - since)
        return true
      }
      await sleep(15)
    }
    return false
  }

  /** All events of the journal, read from its file. */
  journalEntries(): readonly JournalEntry[] {
    const file = new DatabaseSync(`${this.cluster.plane.options.dir}/immunity.db`, { readOnly: true })
    try {
      const rows = file.prepare("select stream, version, because from event order by sequence").all()
      return rows.map(({ stream, version, because }) => ({
        stream: String(stream),
        version: Number(version),
        because: String(because),
      }))
    } finally {
      file.close()
    }
  }

  /** Checks that exactly the wanted instances run. */
  async checkForStrays(plane = this.cluster.plane): Promise<void> {
    const app = await this.cluster.quiet(plane)
    const wanted = app.regions.reduce((sum, region) => sum + region.size, 0)
    const running = async () => {
      const { instances } = await this.cluster.agent.observe(["papi"], AbortSignal.timeout(5_000))
      return instances.filter(({ app: of }) => of === "papi").map(({ id }) => id)
    }
    // Replaced instances drain first.
    for (let tries = 0; tries < 300 && (await running()).length !== wanted; tries++) await sleep(100)
    const left = await running()
    this.findings.leaks += Math.abs(left.length - wanted)
    this.findings.expect(
      left.length === wanted,
      `${left.length} instances run where ${wanted} should: ${left}`,
    )
  }

  /** Stops users and commands, compares their records with the journal, and ends the cluster. */
  async close(): Promise<void> {
    const { findings } = this
    try {
      if (this.#users) {
        const served = await this.#users.stop()
        findings.requests += served.requests
        this.#count(served.failed)
      }
      if (this.#commands) {
        await this.#commands.stop()
        const missing = this.#commands.missingIn((await this.#store?.booked()) ?? this.journalEntries())
        findings.acknowledged += this.#commands.acknowledged.length
        findings.lostEvents += missing.length
        findings.expect(missing.length === 0, `acknowledged and not there once: ${missing.slice(0, 3)}`)
      }
    } finally {
      const left = await this.cluster.close()
      findings.leaks += left.length
      findings.expect(left.length === 0, `left behind: ${left.join("; ").slice(0, 500)}`)
      await this.#store?.close()
    }
  }

  #count(failed: readonly Failure[]): void {
    const excused = ({ at, until, why }: Failure) =>
      this.#excused.some((time) => at < time.until && until > time.from && time.why.test(why))
    const guilty = failed.filter((one) => !excused(one))
    this.findings.failedRequests += guilty.length
    const excusedCount = failed.length - guilty.length
    if (excusedCount > 0)
      this.findings.figures.lostInOutage = Number(this.findings.figures.lostInOutage ?? 0) + excusedCount
    for (const { method, kind, why, at, until } of guilty.slice(0, 3)) {
      const when = `at ${new Date(at).toISOString().slice(11, 19)} after ${until - at} ms`
      this.findings.expect(false, `a ${kind} ${method} failed ${when}: ${why}`)
    }
  }
}

/** Runs a part with a testbed that is always closed at the end. */
export async function withTestbed(
  findings: Findings,
  scale: Scale,
  options: TestbedOptions,
  part: (testbed: Testbed) => Promise<void>,
): Promise<void> {
  const testbed = await Testbed.open(findings, scale, options)
  try {
    await part(testbed)
  } catch (error) {
    findings.expect(false, errorText(error))
  } finally {
    await testbed.close()
  }
}
