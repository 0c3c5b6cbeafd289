import type { RolloutNumber, ServerName } from "../model/ids.ts"
import type {
  DataProof,
  ServiceDefinition,
  ServiceFacts,
  ServiceSpec,
  SwitchProgress,
} from "../model/services.ts"
import type { Instant } from "../model/time.ts"

/** A service belongs to its region, not to a release. It is remembered as long as its storage may exist. */
export type RegionService = Omit<ServiceSpec, "state" | "dataSwitch" | "source" | "inputs"> & {
  /** When the release was built from which its definition is. */
  readonly builtAt: Instant
  /** It stops as soon as no pool uses it. */
  readonly isRetired: boolean
  readonly report?: (ServiceReport & { readonly at: Instant }) | undefined
  /** The end of its latest outage or restart. Its first start is neither. */
  readonly downUntil?: Instant | undefined
  /** The latest operation on its data. `at`: when its agent reported that it is in effect. */
  readonly dataChange?: { readonly proof: DataProof; readonly at: Instant } | undefined
  /** The latest one. It stays, because the command on the server reads its result. */
  readonly dataSwitch?: DataSwitch | undefined
}

export type DataSwitch = Omit<SwitchProgress, "offeredAt"> & {
  readonly proof: DataProof
  /** The serving pool, if it uses the service. Only then does the region stop. */
  readonly pool?: RolloutNumber | undefined
  /** The start of the step. */
  readonly since: Instant
  /** How often the pool had failed to start by then. */
  readonly failedStarts?: number | undefined
}

/** The latest test restore of one server's backups. `backupAt`: the newest backup that has passed one. */
export type TestRestore = {
  readonly server: ServerName
  readonly startedAt: Instant
  readonly backupAt?: Instant | undefined
  readonly failure?: string | undefined
}

export type ServiceReport = Omit<ServiceFacts, "spec" | "port" | "proof" | "offered"> & {
  readonly port?: number | undefined
}

export type ServiceKey = Pick<ServiceSpec, "region" | "name">

export type ServiceEvent =
  /** It also takes back a retirement, and corrects a service that has never been ready. */
  | ({ readonly type: "service-declared"; readonly builtAt: Instant } & Omit<
      ServiceSpec,
      "state" | "appliedAt" | "hasData" | "dataSwitch" | "source" | "inputs"
    >)
  | ({
      readonly type: "service-applied"
      readonly definition: ServiceDefinition
      readonly builtAt: Instant
    } & ServiceKey &
      Pick<ServiceSpec, "volumeMoves">)
  | ({ readonly type: "service-retired" } & ServiceKey)
  | ({ readonly type: "service-reported"; readonly report: ServiceReport } & ServiceKey)
  | ({ readonly type: "service-data-changed"; readonly proof: DataProof } & ServiceKey)
  | ({ readonly type: "data-switch-advanced"; readonly dataSwitch: Omit<DataSwitch, "since"> } & ServiceKey)
