import type { ServiceDefinition, ServiceFacts, ServiceSpec } from "../model/services.ts"
import type { Instant } from "../model/time.ts"

/** A service belongs to its region, not to a release. It is remembered as long as its storage may exist. */
export type RegionService = Omit<ServiceSpec, "state"> & {
  /** When the release was built from which its definition is. */
  readonly builtAt: Instant
  /** It stops as soon as no pool uses it. */
  readonly isRetired: boolean
  readonly report?: (ServiceReport & { readonly at: Instant }) | undefined
}

export type ServiceReport = Omit<ServiceFacts, "spec" | "port"> & { readonly port?: number | undefined }

export type ServiceKey = Pick<ServiceSpec, "region" | "name">

export type ServiceEvent =
  /** It also takes back a retirement, and corrects a service that has never been ready. */
  | ({ readonly type: "service-declared"; readonly builtAt: Instant } & Omit<
      ServiceSpec,
      "state" | "appliedAt" | "hasData"
    >)
  | ({
      readonly type: "service-applied"
      readonly definition: ServiceDefinition
      readonly builtAt: Instant
    } & ServiceKey)
  | ({ readonly type: "service-retired" } & ServiceKey)
  | ({ readonly type: "service-reported"; readonly report: ServiceReport } & ServiceKey)
