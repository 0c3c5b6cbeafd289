import { type Static, Type } from "typebox"

export const RollbackPlan = Type.Object({
  /** The release that will serve; absent if a first release is removed. */
  release: Type.Optional(Type.String()),
  /** The value of `to` that carries out this plan. It differs from `release` if present values are kept. */
  to: Type.Optional(Type.String()),
  /** Present if the rollback only ends this rollout, which is in progress. */
  rollout: Type.Optional(Type.Number()),
  regions: Type.Array(Type.String()),
  commits: Type.Array(
    Type.Object({
      commit: Type.String(),
      subject: Type.String(),
      change: Type.Union([Type.Literal("removed"), Type.Literal("added")]),
    }),
  ),
  /** The names of the configuration keys that change, never their values. */
  keys: Type.Array(Type.String()),
  consequences: Type.Array(Type.String()),
})
export type RollbackPlan = Static<typeof RollbackPlan>
