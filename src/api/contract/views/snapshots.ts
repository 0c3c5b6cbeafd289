import { type Static, Type } from "typebox"
import { maybe } from "./common.ts"

/** It names the snapshots, whose content never leaves their servers. */
export const SnapshotsView = Type.Object({
  snapshots: Type.Array(
    Type.Object({
      id: Type.String(),
      region: Type.String(),
      server: Type.String(),
      takenAt: Type.Number(),
      expiresAt: Type.Number(),
      bytes: Type.Number(),
      databases: Type.Array(Type.String()),
      /** The same with their servers and schemas, such as "shop on db.example:5432 (schema public)". */
      covers: maybe(Type.Array(Type.String())),
      /** When it was taken, such as "before the migration of rollout 7". */
      occasion: Type.String(),
      /** The effects of restoring it in place now. */
      consequences: Type.Array(Type.String()),
    }),
  ),
  /** The latest restore. `job` names its log. */
  restore: maybe(
    Type.Object({
      job: Type.String(),
      state: Type.Enum(["running", "succeeded", "failed"]),
      sentence: Type.String(),
    }),
  ),
})
export type SnapshotsView = Static<typeof SnapshotsView>
