import { type Static, Type } from "typebox"
import { maxima } from "../../core/model/maxima.ts"

export { isReservedVariable } from "../../core/releases/job-variables.ts"

export const configurationLimits = { changes: maxima.changes, valueLength: maxima.variable } as const

export const ConfigurationView = Type.Object({
  /** The configuration of the next release. */
  version: Type.Number(),
  values: Type.Array(
    Type.Object({
      key: Type.String(),
      region: Type.Optional(Type.String()),
      /** Absent for a secret, which no response contains. */
      value: Type.Optional(Type.String()),
      /** Other regions get a stand-in. */
      productionOnly: Type.Optional(Type.Boolean()),
    }),
  ),
  /** The version that each region serves with now. */
  regions: Type.Array(Type.Object({ region: Type.String(), version: Type.Optional(Type.Number()) })),
  /** The regions of the newest release that do not get production's values; absent before the first one. */
  outsideProduction: Type.Optional(
    Type.Array(
      Type.Object({
        region: Type.String(),
        /** The workers and scheduled commands that run there. */
        background: Type.Array(Type.String()),
        /** The keys of secrets that it serves with and that have the same value in production. */
        sharedSecrets: Type.Array(Type.String()),
      }),
    ),
  ),
  /** `run.config: env` and `build.config` of the newest release; absent before the first one. */
  delivery: Type.Optional(
    Type.Object({
      environment: Type.Boolean(),
      buildKeys: Type.Array(Type.String()),
      /** The Compose files decide which container gets a key. */
      compose: Type.Optional(Type.Boolean()),
    }),
  ),
})
export type ConfigurationView = Static<typeof ConfigurationView>
