import type { Strategy } from "../src/core/model/policy.ts"
import type { DataJobSpec } from "../src/core/state/effects.ts"
import type { Moment } from "./moments.ts"

/** The plan of a run: releases, faults and actions of operators. Plain JSON. */
export type Scenario = {
  readonly seed: number
  /** Control planes that share one store. */
  readonly replicas: number
  /** Whether a platform runs the pools as groups. */
  readonly managed?: boolean | undefined
  /** Whether each instance is a group of containers, which may start only in part. */
  readonly isCompose?: boolean | undefined
  readonly apps: readonly AppPlan[]
  /** The probability of each fault of a call within a burst. */
  readonly calls: Readonly<Partial<Record<CallFault, number>>>
  /** The times with faulty calls, in virtual milliseconds. */
  readonly bursts: readonly (readonly [from: number, to: number])[]
  readonly happenings: readonly ScenarioEvent[]
  /** The time from which on there are no more faults, except those that wait for a moment. */
  readonly calmFrom: number
  /** The longest random fault of a call, in virtual milliseconds; absent: 20 s, that of a late copy. */
  readonly longestFault?: number | undefined
  /** After the last fault, the operators run only commands that the status prints. */
  readonly followsAdvice?: boolean | undefined
}

/** A small world: one application with a good first release that serves, and a second one that comes later. */
export const twoReleases = (plan: {
  readonly seed: number
  readonly replicas: number
  readonly size: number
  readonly secondAt: number
  readonly nature: Nature
  readonly happenings: readonly ScenarioEvent[]
  readonly calmFrom: number
}): Scenario => ({
  seed: plan.seed,
  replicas: plan.replicas,
  apps: [
    {
      name: "papi",
      strategy: "immutable",
      size: plan.size,
      gate: false,
      mirror: false,
      secondRegion: false,
      freeze: undefined,
      releases: [
        { at: 0, nature: "good", irreversible: false },
        { at: plan.secondAt, nature: plan.nature, irreversible: false },
      ],
    },
  ],
  calls: {},
  bursts: [],
  happenings: plan.happenings,
  calmFrom: plan.calmFrom,
})

export type AppPlan = {
  readonly name: string
  readonly strategy: Strategy
  /** Instances in production. */
  readonly size: number
  readonly gate: boolean
  readonly mirror: boolean
  readonly secondRegion: boolean
  /** Whether the second production region has a gate of its own. */
  readonly secondGate?: boolean | undefined
  /** Whether there is a region below production; absent: true. */
  readonly sandbox?: boolean | undefined
  /** A freeze of production, in virtual milliseconds. */
  readonly freeze: readonly [from: number, until: number] | undefined
  /** The intervals of planned failures and of drills, in virtual milliseconds. */
  readonly rehearsals?: { readonly failures: number; readonly drill: number } | undefined
  /** `ask`: a person decides on an undecided comparison; absent: the budget of harm decides. */
  readonly undecided?: "approve" | undefined
  /** It has a release command, a worker, a singleton scheduler and a lifetime for kept pools. */
  readonly procfile?: boolean | undefined
  /** Its regions are compared with the time before each release. Such a world has one application. */
  readonly history?: HistoryPlan | undefined
  /** It uses the file that `init` writes, for one instance if `strategy` is `recreate`. It needs `history`. */
  readonly init?: InitPlan | undefined
  readonly releases: readonly ReleasePlan[]
}

/** The releases after the first one, and the events that belong to them. */
export type Story = {
  readonly releases: readonly ReleasePlan[]
  readonly happenings: readonly ScenarioEvent[]
  /** The parts of the plan on which it depends. */
  readonly init?: Partial<InitPlan> | undefined
}

export type InitPlan = {
  readonly traits: readonly Trait[]
  readonly requestsPerSecond: number
  /** Its owner has added a command that runs every minute. */
  readonly hasSchedule?: boolean | undefined
  /** The time from which on a few clients use a rare endpoint again; absent: it has no such clients. */
  readonly clientsReturnAt?: number | undefined
  /** The fates of the first, second and further jobs of each kind. The rest are normal. */
  readonly fates?: Readonly<Partial<Record<FatedKind, readonly Fate[]>>> | undefined
  /** Whether the operators on duty accept findings and repeat a failed restore, or else cancel and serve. */
  readonly isPersistent?: boolean | undefined
}

/** A property of a project that changes the file which `init` writes for it. */
export type Trait =
  | "migrates"
  | "copies"
  | "explores"
  | "explores-with-database"
  | "declares-services"
  | "builds"
  | "tests"
  | "needs-settings"
  /** The simulated users never request those paths, but its tests get a private route to each release. */
  | "forwards-paths"
  | "image"
  | "static"
  /** It serves no HTTP. */
  | "worker"

export type FatedKind = Exclude<DataJobSpec["kind"], "bridge"> | "explore"

export type Fate =
  | "normal"
  | "slow"
  /** It never reports a result. */
  | "silent"
  /** It reports only an error. A check refuses the restore in this way. */
  | "failed"
  /** A trial has a gap, and a snapshot or a restore covers one of two databases. */
  | "partial"
  /** A restart of the agent loses it, so that it is requested again. */
  | "interrupted"
  | "interrupted-after-commit"
  /** A restore fails before its commit. */
  | "unchanged"
  /** A restore loses its connection during the commit. */
  | "unknown"

export type HistoryPlan = {
  /** The share of requests that fail during an outage or shared harm. */
  readonly errorRate: number
  /** The length of the watch after a rollout; absent: 15 minutes. */
  readonly watch?: number | undefined
  /** The time for which an instance of a release that crashes later runs; absent: two minutes. */
  readonly crashesAfter?: number | undefined
  /** The action that needs an operator's approval. */
  readonly manual?: "halt" | "rollback" | undefined
}

export const hasHistory = ({ apps }: Scenario): boolean => apps.some(({ history }) => history)

/** The true quality of a commit, which the control plane has to find out. */
export type Nature =
  | "good"
  /** A third of its responses fail. */
  | "errors"
  /** The same, as soon as it carries half of the traffic. */
  | "bad-under-load"
  /** The same, 15 s after it first met a user. */
  | "bad-later"
  /** The same, three minutes after it first met a user, which is after its rollout. */
  | "fails-late"
  /** Every pool of a region fails while this release has traffic there. */
  | "harms-with-traffic"
  /** The same while one of its instances runs there. */
  | "harms-while-running"
  /** The same from the end of its release command until the data is repaired. */
  | "harmful-migration"
  /** A page fails that only a rehearsal requests. */
  | "broken-page"
  /** An endpoint fails that only a few clients use. */
  | "broken-endpoint"
  /** A form loses its input, which only an exploration shows. */
  | "loses-input"
  | "never-healthy"
  | "crashes"
  /** Each of its instances crashes after it has run for a while. */
  | "crashes-later"
  | "worker-crashes-later"
  | "failing-test"
  | "unbuildable"

export type ReleasePlan = {
  /** The time of its push, unless an event pushes it earlier. */
  readonly at: number
  readonly nature: Nature
  readonly irreversible: boolean
  /** The service that its immunity.yaml declares, such as postgresql:17. */
  readonly service?: string | undefined
  /** Only the first application of a world can have them, and then in each release. */
  readonly declares?: Declarations | undefined
  /** Later commits have it too. */
  readonly migration?: Migration | undefined
  /** It removes the migration of the commit before it. */
  readonly revertsMigration?: boolean | undefined
  /** Operators push it after the last fault, whatever its time. It removes every failing migration. */
  readonly isFix?: boolean | undefined
}

/** The parts in which the files of an application's commits differ. */
export type FilePlan = Pick<ReleasePlan, "service" | "declares">

/** The parts of an immunity.yaml whose change can lose something. */
export type Declarations = {
  readonly folder: string
  /** The names of the regions that were first called `prod` and `sandbox`. */
  readonly names: { readonly prod?: string | undefined; readonly sandbox?: string | undefined }
  /** Of the first production region. */
  readonly hasPassword: boolean
}

/** The true effect of a migration. A trial has no finding for `unknown`, but cannot show it to be compatible. */
export type Migration = "compatible" | "unknown" | "destructive" | "breaking" | "locking" | "failing"

export const callFaults = [
  "drop",
  "lost-ack",
  "delay",
  "slow-ack",
  "duplicate",
  "refuse",
  "crash-before",
  "crash-after",
] as const
export type CallFault = (typeof callFaults)[number]

/** The event waits, from its time on, for the first such moment, and happens `after` milliseconds later. */
export type Trigger = { readonly moment: Moment; readonly after: number }

/** An event that the scenario schedules. */
export type ScenarioEvent = { readonly at: number; readonly when?: Trigger | undefined } & (
  | { readonly kind: "crash"; readonly replica: number; readonly forMs: number }
  | { readonly kind: "pause"; readonly replica: number; readonly forMs: number }
  | { readonly kind: "partition"; readonly replica: number; readonly from: Target; readonly forMs: number }
  | { readonly kind: "clock-jump"; readonly replica: number; readonly byMs: number }
  | { readonly kind: "clock-rate"; readonly replica: number; readonly rate: number }
  | { readonly kind: "instance-crash"; readonly pick: number }
  | { readonly kind: "instance-flap"; readonly pick: number; readonly forMs: number }
  | { readonly kind: "instance-modified"; readonly pick: number }
  /** It never responds again. */
  | { readonly kind: "instance-hang"; readonly pick: number }
  /** The stable pool of production fails its health checks, but serves its requests. */
  | { readonly kind: "instance-probes"; readonly forMs: number }
  /** The stable pool of production fails a third of its requests, which the release before it would serve. */
  | { readonly kind: "late-errors"; readonly forMs: number }
  /** The server no longer knows the instance. */
  | { readonly kind: "instance-vanish"; readonly pick: number }
  /** An autoscaler changes the size of a group. */
  | { readonly kind: "autoscale"; readonly pick: number }
  /** A shared dependency is broken: every instance fails a third of its requests. */
  | { readonly kind: "sick-world"; readonly forMs: number }
  | { readonly kind: "router-restart" }
  /** The agent forgets its moves, wherever they have got to. */
  | { readonly kind: "agent-restart" }
  /** No control plane reaches the server. */
  | { readonly kind: "server-lost"; readonly forMs: number }
  /** Moves fail after they have renamed the folders, and before they have renamed the services. */
  | { readonly kind: "move-fails"; readonly forMs: number }
  | { readonly kind: "router-unreachable"; readonly forMs: number }
  | { readonly kind: "metrics"; readonly lie: MetricsLie; readonly forMs: number }
  | { readonly kind: "source"; readonly lie: "unreachable" | "back"; readonly forMs: number }
  | { readonly kind: "store"; readonly lie: "read-only" | "full"; readonly forMs: number }
  | { readonly kind: "traffic"; readonly factor: number; readonly forMs: number }
  | { readonly kind: "kill-switch"; readonly forMs: number }
  /** The next commit is pushed ahead of its time. */
  | { readonly kind: "push" }
  | { readonly kind: "operator"; readonly order: OperatorCommand; readonly pick: number }
)

export type Target = "store" | "agent" | "source" | "notifier"

export type MetricsLie = "blind" | "frozen" | "reset" | "zero" | "nan"

export type DataCommand =
  /** Accepts all open findings of a halted rollout. */
  | "accept"
  | "accept-one"
  | "accept-untried"
  | "restore-beside"
  | "restore-in-place"
  /** Restores the newest snapshot from before a restore. */
  | "undo-restore"
  /** Without a region. */
  | "end-maintenance"
  /** Ends maintenance in the region of the latest restore. */
  | "serve-as-it-is"
  | "rotate-database-secret"
  | "run"

export type OperatorCommand =
  | DataCommand
  /** The command that the status prints. */
  | "follow-advice"
  | "halt"
  | "rollback"
  | "lock"
  | "unlock"
  | "pause"
  | "resume"
  | "approve-stale"
  | "approve-old-evidence"
  | "approve-as-author"
  | "retry"
  | "bisect"
  | "deploy"
  | "hotfix"
  | "rollback-app"
  | "rollback-to"
  /** Rolls back to a release that succeeded in production, with `--keep-config`. */
  | "rollback-keep-config"
  /** Rejects the last rollout that waits at a gate. */
  | "reject"
  | "restore-configuration"
  | "configure"
  | "rotate-secret"
  | "scale"
  | "maintenance"
  | "replace-instance"
  /** Removes the application; the operators on duty add it again after the last fault. */
  | "remove"
