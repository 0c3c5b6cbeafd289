import { type Static, Type } from "typebox"
import { maybe } from "./common.ts"

const VersionMismatch = Type.Object({
  /** `patch`: only Node's patch version differs, which is no problem. */
  kind: Type.Union([Type.Literal("older"), Type.Literal("newer"), Type.Literal("patch")]),
  says: Type.String(),
  next: Type.String(),
})

/** A server's reachability, instances and drain state. */
export const ServerView = Type.Object({
  server: Type.String(),
  /** Absent for the control plane's own machine. */
  address: maybe(Type.String()),
  answers: Type.Boolean(),
  /** Why the server is unreachable or degraded. */
  problem: maybe(Type.String()),
  /** The version of the agent. */
  version: maybe(Type.String()),
  /** Set where the agent's version differs from the control plane's: how, and the remedy. */
  outdated: maybe(VersionMismatch),
  /** The version of the built-in router, where one runs and the agent reports it. */
  routerVersion: maybe(Type.String()),
  /** The same as `outdated`, for the router. */
  routerOutdated: maybe(VersionMismatch),
  /** The server's free capacity; absent while it is unknown. */
  room: maybe(Type.String()),
  /** Whether a router on this server accepts users' requests. */
  routes: Type.Boolean(),
  drained: maybe(Type.Object({ at: Type.Number(), by: Type.String(), because: Type.String() })),
  /** The expiry of the server's certificate, unless it is renewed before. */
  certificateUntil: maybe(Type.Number()),
  /** Instances by application. Read from the journal, so also available for an unreachable server. */
  instances: Type.Array(
    Type.Object({
      app: Type.String(),
      commit: Type.String(),
      subject: maybe(Type.String()),
      count: Type.Number(),
      ready: Type.Number(),
    }),
  ),
})
export type ServerView = Static<typeof ServerView>

/** A one-time token, and where it is to be shown. */
export const InvitationView = Type.Object({
  token: Type.String(),
  to: Type.String(),
  expiresAt: Type.Number(),
})
export type InvitationView = Static<typeof InvitationView>

/** The switch that stops every change of every application. */
export const KillSwitchView = Type.Object({
  set: Type.Boolean(),
  /** By whom, when and why, and what to do; in sentences. */
  because: Type.Array(Type.String()),
})
export type KillSwitchView = Static<typeof KillSwitchView>
