import { sharesSchema } from "../model/database-scope.ts"
import type { RegionName } from "../model/ids.ts"
import type { DatabaseScope, MigrationSummary } from "../model/migration-trial.ts"
import type { Application } from "./application.ts"
import type { Rollout } from "./rollout.ts"

/** The results of the trials that a rollout has made on the data of a region, oldest first. */
export const trialsOn = (region: RegionName, rollout: Rollout): readonly MigrationSummary[] =>
  (rollout.region === region
    ? [...(rollout.discardedTrials ?? []), rollout.migrationTrial]
    : [rollout.trialsAhead?.[region]]
  ).flatMap((trial) => (trial?.result?.kind === "tried" ? trial.result : []))

/** The databases of a region, as its latest trial has found them. */
export const triedDatabases = ({ rollouts }: Application, region: RegionName): readonly DatabaseScope[] =>
  Object.values(rollouts)
    .flatMap((rollout) => trialsOn(region, rollout))
    .at(-1)?.databases ?? []

/** Whether a region is known to use a schema of these databases. An agent sees only the regions on its own server. */
export const usesAnyOf = (
  app: Application,
  region: RegionName,
  databases: readonly DatabaseScope[],
): boolean => triedDatabases(app, region).some((used) => databases.some((other) => sharesSchema(used, other)))
