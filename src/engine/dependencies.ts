import type { AppName, ServerName } from "../core/model/ids.ts"
import type { Policy } from "../core/model/policy.ts"
import type { Duration } from "../core/model/time.ts"
import type { Rejection } from "../core/state/application.ts"
import type { Agent } from "../ports/agent.ts"
import type { Clock } from "../ports/clock.ts"
import type { CommandQueue } from "../ports/command-queue.ts"
import type { Evidence } from "../ports/evidence.ts"
import type { ChecksOf } from "../ports/git-host.ts"
import type { Hooks } from "../ports/hooks.ts"
import type { Journal } from "../ports/journal.ts"
import type { Leases } from "../ports/leases.ts"
import type { Log } from "../ports/log.ts"
import type { MetricsSource } from "../ports/metrics.ts"
import type { Notifier } from "../ports/notifier.ts"
import type { Policies } from "../ports/policies.ts"
import type { Prober } from "../ports/prober.ts"
import type { RequestMetrics } from "../ports/request-metrics.ts"
import type { Sealer } from "../ports/sealer.ts"
import type { Snapshots } from "../ports/snapshots.ts"
import type { CommitFiles, CommitSource } from "../ports/source.ts"
import type { TrafficHistory } from "../ports/traffic-history.ts"
import type { FalseAlarmBudget } from "./false-alarm-budget.ts"
import type { TrafficRecorder } from "./history/traffic-recorder.ts"
import type { JournalRewound } from "./journal/journal-rewound.ts"

/** Everything outside the engine that it uses; main.ts chooses the implementations. */
export type Dependencies = {
  readonly clock: Clock
  readonly journal: Journal
  readonly leases: Leases
  readonly evidence: Evidence
  readonly policies: Policies
  readonly commandQueue: CommandQueue
  readonly snapshots: Snapshots
  readonly source: CommitSource
  /** Absent: no Git host is known. */
  readonly checksOf?: ChecksOf | undefined
  readonly metrics: Readonly<Record<string, MetricsSource>>
  /** The source for analyses of external deployments. */
  readonly requests?: RequestMetrics | undefined
  /** Absent: every rehearsal is skipped. */
  readonly prober?: Prober | undefined
  readonly notifier: Notifier
  readonly hooks: Hooks
  readonly sealer: Sealer
  /** The servers' agents, by name. */
  readonly agents: ReadonlyMap<ServerName, Agent>
  /** The reason why a server is drained, if it is. */
  readonly drained?: (server: ServerName) => string | undefined
  /** Reads immunity.yaml and applies the server's pins; problems are ready to print. */
  readonly readPolicy: ReadPolicy
  readonly log: Log
  /** The name under which this control plane holds leases; the same after a restart. */
  readonly owner: string
  /** True while the kill switch is set: nothing is changed anywhere. */
  readonly killed: () => boolean
  /** Why a lack of disk space blocks new instances, if it does. */
  readonly diskProblem: () => string | undefined
  /** Ends this control plane, because its state no longer matches the journal. */
  readonly wentBack?: (error: JournalRewound) => void
  /** Absent: each comparison has the usual probability of a false alarm. */
  readonly falseAlarms?: FalseAlarmBudget | undefined
  readonly pace: Pace
  /** Absent: nothing is recorded, and no release is compared with the time before it. */
  readonly history?: { readonly traffic: TrafficRecorder; readonly store: TrafficHistory } | undefined
}

export type ReadPolicy = (
  text: string | undefined,
  pins: string | undefined,
  /** The names that the file may have, from the application's identifier to its present name. */
  names: readonly AppName[],
  /** The file's folder in its repository, which is "" at the top; absent: unknown. */
  folder?: string,
  /** With `unread`, the policy lacks the containers of `compose`, and must not be run. */
  files?: CommitFiles | "unread",
) => { readonly policy: Policy } | (Rejection & { readonly needsFiles?: true })

/** Intervals and time limits, in milliseconds. */
export type Pace = {
  /** The observation interval while work is in progress. */
  readonly busy: Duration
  /** A shorter interval, used while observing takes at most a fifth of the time. Defaults to `busy`. */
  readonly soon?: Duration | undefined
  /** The observation interval while idle. */
  readonly idle: Duration
  /** Between two measurements for the judge. */
  readonly measure: Duration
  /** Between two counts of user errors where nothing is compared. Absent: they are not counted. */
  readonly errors?: Duration | undefined
  /** The repository polling interval. */
  readonly poll: Duration
  /** Between two pushes of an unchanged routing table, unless the router is known to have it. */
  readonly push: Duration
  /** For one call to an agent. */
  readonly call: Duration
  /** The timeout for one notification attempt. */
  readonly notify: Duration
  /** The delays between notification attempts. After the last, the notification is dropped. */
  readonly triesApart: readonly Duration[]
}

export const defaultPace: Pace = {
  busy: 200,
  soon: 40,
  idle: 1_000,
  measure: 500,
  errors: 10_000,
  poll: 5_000,
  push: 5_000,
  call: 5_000,
  notify: 25_000,
  triesApart: [...[5, 30, 120, 600, 1_800], ...[2, 5, 10, 14, 20, 24].map((hours) => hours * 3_600)].map(
    (seconds) => seconds * 1_000,
  ),
}

/** The delay after an observation that lasted `took`, while work is in progress. */
export const untilNextCheck = (
  { busy, soon = busy }: Pick<Pace, "busy" | "soon">,
  took: Duration,
): Duration => Math.max(soon, Math.min(busy, 4 * took))

/** The reason with which a sleep is stopped early; never read. */
export const changesKey = "news"
