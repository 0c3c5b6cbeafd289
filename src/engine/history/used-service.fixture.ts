import type { Condition } from "../../core/conditions/condition.ts"
import { storable, withLoggedErrors, withReportedUse } from "../../core/judge/usage/update-record.ts"
import { noUsage, type UsageRecord } from "../../core/judge/usage/usage-record.ts"
import { type Verified, verify } from "../../core/judge/usage/verify.ts"
import { countErrors } from "../../core/learning/log-errors.ts"
import { describeErrors } from "../../core/model/describe-errors.ts"
import type { Policy, RegionPolicy } from "../../core/model/policy.ts"
import type { Duration } from "../../core/model/time.ts"
import type { ReportedUse } from "../../core/responses/use.ts"
import type { Region } from "../../core/state/application.ts"
import { poolNumber } from "../../core/state/input.ts"
import { statusOf } from "../../core/status/status.ts"
import { usageIn } from "../../core/watch/verification.ts"
import { release } from "../../testing/core-scenarios.ts"
import { CoreWorld } from "../../testing/core-world.ts"
import { withProcessErrors } from "./process-errors.ts"
import type { LogReading } from "./process-recorder.ts"
import { watchedPolicy } from "./watched-service.fixture.ts"

export const usagePolicy = (more: Partial<Policy> = {}, region: Partial<RegionPolicy> = {}): Policy =>
  watchedPolicy(
    {
      signals: {
        enabled: ["endpoints", "log_errors"],
        inspected: ["visitors", "content", "protection"],
        history: true,
        usage: true,
        accept: [],
      },
      keepFor: 3_600_000,
      ...more,
    },
    region,
  )

/** A status, or the parts of a use that differ from a prompt 200. `logs`: the signature of an error. */
export type Outcome = number | (Partial<ReportedUse> & { readonly logs?: string })

/** Clients from 100 are programs. */
export const webhook = 100

/** The usage record, the rules and the routes of one region, with requests that a test sends one by one. */
export class UsedService {
  readonly world = new CoreWorld()
  record: UsageRecord = noUsage
  /** `commit`: the first two characters. */
  respond: (commit: string, endpoint: string, client: number) => Outcome = () => 200
  /** The commit that gets all requests that are not diverted, while it has a weight. */
  canary: string | undefined
  #verified: Verified | undefined
  readonly #readings: LogReading[] = []

  get region(): Region {
    const region = this.world.region("prod")
    if (!region) throw new Error("deploy a commit first")
    return region
  }

  get conditions(): readonly Condition[] {
    const progress = this.#verified?.progress
    const errors = this.#verified?.errors?.current ?? []
    const signatures = errors.map(({ signature }) => signature)
    const about = { region: "prod", rollout: this.region.stable, signatures, message: describeErrors(errors) }
    return [
      ...(progress ? [{ kind: "awaiting-use", region: "prod", ...progress } as const] : []),
      ...(errors.length > 0 ? [{ kind: "new-errors", ...about } as const] : []),
    ]
  }

  get status(): string {
    const { conditions, world } = this
    const { name, sentence, action } = statusOf({ app: world.state, conditions, at: world.now })
    return `${name}. ${sentence} ${action}`
  }

  /** The steps, reports and ends of all suspicions so far. */
  get story(): readonly string[] {
    return this.world.events.flatMap(({ event }) => {
      if (event.type === "experiment-started") return event.experiment
      if (event.type === "harm-reported") return `reported ${event.cause}`
      if (event.type === "errors-announced") return "announced"
      if (event.type === "held") return event.hold.why
      return event.type === "suspicion-ended" ? "ended" : event.type === "abort-started" ? "rollback" : []
    })
  }

  /** Promotes a commit while nobody is online. */
  deploy(commit: string, policy: Policy = usagePolicy()): void {
    release(this.world, commit, policy)
    this.wait(1_000)
  }

  /** Each client requests each endpoint once per round. Returns the number of responses that were not 200. */
  use(
    rounds: number,
    clients: readonly number[],
    endpoints: readonly string[],
    every: Duration = 90_000,
  ): number {
    let affected = 0
    for (let round = 0; round < rounds; round++)
      for (const client of clients) {
        for (const endpoint of endpoints) affected += Number(this.#send(client, endpoint) !== 200)
        this.wait(every / clients.length)
      }
    return affected
  }

  wait(duration: Duration): void {
    this.#assess()
    for (let turns = 0; turns < 4; turns++) this.world.turn(duration / 4)
    this.#assess()
  }

  /** A process of the live release writes this to its log, whatever its requests do. */
  log(text: string, process = "web"): void {
    const [pool = 0, at] = [this.region.stable, this.world.now]
    this.#readings.push({ region: "prod", pool, process, at, errors: countErrors(text) })
  }

  restart(): void {
    this.record = JSON.parse(JSON.stringify(storable(this.record)))
  }

  #send(client: number, endpoint: string): Outcome {
    const { world } = this
    const route = world.routes().find((one) => one.route === "papi/prod")
    const serving = route?.pools.filter(({ weight }) => weight > 0) ?? []
    const usual = serving.find((one) => this.canary && one.release?.startsWith(this.canary)) ?? serving[0]
    const pool = poolNumber(
      (route?.divertedClients?.includes(String(client)) && route.divertedPool) || (usual?.pool ?? ""),
    )
    const outcome = this.respond(world.state.rollouts[pool]?.release.slice(0, 2) ?? "", endpoint, client)
    const { logs, ...parts } =
      typeof outcome === "number" ? { states: [`status:${outcome}`], logs: undefined } : outcome
    const ids = { client, origin: client, isBrowser: client < webhook }
    const use = { endpoint, at: world.now, pool, ...ids, states: ["status:200"], ...parts }
    const usage = usageIn(world.state, this.region, world.now)
    if (usage) this.record = withReportedUse(this.record, usage, use)
    if (logs) this.record = withLoggedErrors(this.record, pool, { [logs]: 1 }, world.now)
    return outcome
  }

  #assess(): void {
    const { world } = this
    const usage = usageIn(world.state, this.region, world.now)
    if (!usage) return
    const logged = withProcessErrors(
      this.record,
      { state: world.state, at: world.now, limits: world.limits },
      "prod",
      this.#readings.splice(0),
    )
    this.#verified = verify(logged, usage, world.now)
    const { record, assessment, errors, workers } = this.#verified
    this.record = record
    if (assessment) world.dispatch({ type: "usage-assessed", assessment }, "immunity")
    if (workers) world.dispatch({ type: "workers-assessed", assessment: workers }, "immunity")
    if (usage.errorWatch && errors?.due.length)
      world.dispatch(
        { type: "errors-found", rollout: usage.errorWatch.rollout, errors: errors.due },
        "immunity",
      )
  }
}
