import type { Policy } from "../src/core/model/policy.ts"
import { DataJobs } from "./data-jobs.ts"
import { Databases } from "./databases.ts"
import type { Faults } from "./faults.ts"
import { HistoryModel } from "./history.ts"
import { policyOf } from "./policy.ts"
import { Chance, Digest } from "./random.ts"
import type { Scenario } from "./scenario.ts"
import { Server } from "./server.ts"
import type { Situation } from "./situations.ts"
import { fileName, SourceModel } from "./source.ts"
import { StoreModel } from "./store.ts"
import { Timeline } from "./timeline.ts"

export type Line = { readonly at: number; readonly from: string; readonly to: string; readonly text: string }

/** Everything that exists outside of the control planes: time, store, server, repositories and the trace. */
export class World {
  readonly scenario: Scenario
  readonly timeline = new Timeline()
  readonly chance: Chance
  readonly faults: Faults
  readonly store: StoreModel
  readonly server: Server
  readonly source: SourceModel
  /** Only worlds with the file that `init` writes use these two. */
  readonly databases: Databases
  readonly dataJobs: DataJobs = new DataJobs(this)
  readonly situations = new Set<Situation>()
  readonly history = new HistoryModel()
  readonly policies: ReadonlyMap<string, Policy>
  readonly digest = new Digest()
  readonly lines: Line[] = []
  readonly tracing: boolean
  readonly notices = new Set<string>()
  /** The links that a partition has cut. */
  readonly cut = new Set<string>()
  /** Operators' commands that have no response yet and may be repeated. */
  readonly pendingCommands = new Set<string>()
  readonly afterAppend = new Set<() => void>()
  /** That of the scenario, or later once an event has met its moment. */
  calmFrom: number
  killSwitch = false
  diskProblem: string | undefined
  /** The time of the last fault of any kind; time limits do not hold right after it. */
  faultAt = Number.NEGATIVE_INFINITY
  /** The same for faults of calls, and for crashes and pauses of control planes. */
  callFaultAt = Number.NEGATIVE_INFINITY

  constructor(scenario: Scenario, faults: Faults, tracing = false) {
    this.scenario = scenario
    this.calmFrom = scenario.calmFrom
    this.faults = faults
    this.tracing = tracing
    this.chance = new Chance(scenario.seed)
    const now = (): number => this.timeline.now
    this.store = new StoreModel(now, () => this.killSwitch)
    this.source = new SourceModel(scenario.apps, now)
    this.server = new Server("local", this.timeline, this.chance, (commit) => this.source.natureOf(commit))
    this.databases = new Databases(this.source)
    if (scenario.isCompose) this.server.containersKilledUntil = scenario.calmFrom
    if (scenario.apps[0]?.releases[0]?.declares) this.server.appWithFolders = scenario.apps[0].name
    if (scenario.apps[0]?.init) this.server.workOf = (job) => this.dataJobs.begin(job)
    this.policies = new Map(
      scenario.apps.flatMap((plan) =>
        [{}, ...plan.releases].map((file) => [fileName(plan.name, file), policyOf(plan, file)] as const),
      ),
    )
  }

  /** Something noteworthy that is not a call. */
  log(who: string, text: string): void {
    this.digest.add(`${this.timeline.now}${who}${who}${text}`)
    this.note(who, text)
  }

  /** Something for readers of the trace alone. */
  note(who: string, text: string): void {
    if (this.tracing) this.lines.push({ at: this.timeline.now, from: who, to: who, text })
  }

  markFault(): void {
    this.faultAt = this.timeline.now
  }
}
