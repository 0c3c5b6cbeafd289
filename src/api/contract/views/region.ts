import { type Static, Type } from "typebox"
import { maybe } from "./common.ts"
import { RolloutSummary } from "./rollout.ts"

export const InstanceView = Type.Object({
  /** Its process type; absent for instances that receive traffic. */
  process: maybe(Type.String()),
  id: Type.String(),
  region: Type.String(),
  server: Type.String(),
  commit: Type.String(),
  rollout: Type.Number(),
  state: Type.String(),
  address: maybe(Type.String()),
  weight: Type.Number(),
  since: Type.Number(),
  memory: maybe(Type.Number()),
  /** The router sends no requests here: the instance refuses connections or fails the router's own checks. */
  refusing: maybe(Type.Boolean()),
  /** Belongs to a standby pool kept for instant rollback. */
  kept: maybe(Type.Boolean()),
  modified: Type.Array(Type.String()),
  leaving: maybe(Type.String()),
})
export type InstanceView = Static<typeof InstanceView>

/** A region's traffic split, as last reported by its router. */
export const RouteView = Type.Object({
  route: Type.String(),
  region: Type.String(),
  router: Type.String(),
  listen: Type.String(),
  hosts: maybe(Type.Array(Type.String())),
  /** The names among `hosts` that are redirected. */
  redirects: maybe(Type.Array(Type.String())),
  /** Path prefixes, each with the route that serves it. */
  paths: maybe(Type.Array(Type.Object({ prefix: Type.String(), to: Type.String() }))),
  hasPassword: maybe(Type.Boolean()),
  salt: Type.String(),
  sticky: Type.Object({ by: Type.String(), name: maybe(Type.String()) }),
  /** How a user's key selects a pool; absent: the router's default. */
  selection: maybe(Type.String()),
  /** Users who are assigned to a pool regardless of weights; no pool: they are split like all others. */
  first: maybe(Type.Object({ keys: Type.Array(Type.String()), pool: maybe(Type.String()) })),
  /** The page that the router serves instead of the application. */
  maintenance: maybe(Type.String()),
  /** An operator's own page, which takes precedence. */
  customMaintenancePage: maybe(Type.String()),
  /** The SHA-256 of the key that bypasses maintenance. */
  maintenanceKeyHash: maybe(Type.String()),
  /** Milliseconds that new requests may wait for a swap. */
  holdRequests: maybe(Type.Number()),
  stable: maybe(Type.String()),
  pools: Type.Array(
    Type.Object({
      pool: Type.String(),
      weight: Type.Number(),
      instances: Type.Array(Type.Object({ id: Type.String(), address: Type.String() })),
    }),
  ),
})
export type RouteView = Static<typeof RouteView>

/** Planned failures: whether the region survives them, and how fast it returns to full strength. */
const StrengthView = Type.Object({
  /** One sentence; absent where no failure is planned and none happened. */
  sentence: Type.String(),
  /** Set if the region did not recover its full capacity. */
  attention: maybe(Type.String()),
  /** The earliest time of the next planned failure, if no rollout runs then. */
  nextAt: maybe(Type.Number()),
  /** Newest first. */
  failures: Type.Array(
    Type.Object({
      at: Type.Number(),
      kind: Type.Union([Type.Literal("kill"), Type.Literal("age")]),
      instance: Type.String(),
      /**
       * Until the pool was at full strength again; absent where it is not yet, or another release came
       * between.
       */
      tookMs: maybe(Type.Number()),
    }),
  ),
})
export type StrengthView = Static<typeof StrengthView>

/** A disaster-recovery drill on a temporary copy of a region. */
export const DrillView = Type.Object({
  number: Type.Number(),
  region: Type.String(),
  commit: Type.String(),
  by: Type.String(),
  at: Type.Number(),
  /** `under-way`, then `clearing` while the drill's instances are being ended. */
  state: Type.Union([
    Type.Literal("under-way"),
    Type.Literal("clearing"),
    Type.Literal("passed"),
    Type.Literal("failed"),
    Type.Literal("gave-way"),
  ]),
  sentence: Type.String(),
  /** Until every instance was healthy. */
  rebuiltMs: maybe(Type.Number()),
  /** Until the tests had passed, or the drill ended otherwise. */
  tookMs: maybe(Type.Number()),
})
export type DrillView = Static<typeof DrillView>

export const RegionView = Type.Object({
  /** Each process type, including web. `declared`: its size in immunity.yaml, if it was scaled to another. */
  processes: maybe(
    Type.Array(
      Type.Object({
        name: Type.String(),
        ready: Type.Number(),
        size: Type.Number(),
        declared: maybe(Type.Number()),
      }),
    ),
  ),
  /** Describes a process that keeps crashing. */
  crashLoop: maybe(Type.String()),
  /** The usual endpoints that the live release has not yet shown to work, writes first. */
  unverified: maybe(Type.Array(Type.String())),
  /** The release that a rollback in progress returns to. */
  restoring: maybe(Type.String()),
  maintenance: maybe(
    Type.Object({
      by: Type.String(),
      at: Type.Number(),
      reason: Type.String(),
      message: Type.String(),
      /** Its instances, workers and scheduled commands are stopped as well. */
      isStopped: maybe(Type.Boolean()),
    }),
  ),
  name: Type.String(),
  production: Type.Boolean(),
  /** How the region protects its users and why, in one line. */
  treatment: maybe(Type.String()),
  listen: Type.String(),
  /** The region's host names on the shared listeners. */
  hosts: maybe(Type.Array(Type.String())),
  /** Host names that are redirected to the first of `hosts`. */
  redirects: maybe(Type.Array(Type.String())),
  /** Path prefixes that other applications serve. */
  paths: maybe(Type.Array(Type.Object({ prefix: Type.String(), app: Type.String(), region: Type.String() }))),
  serving: maybe(
    Type.Object({
      commit: Type.String(),
      subject: Type.String(),
      rollout: Type.Number(),
      /** The version of Node, if its commands use one that the server provides. */
      node: maybe(Type.String()),
      /** Why the release would not be deployed again: it failed, or its commit was withdrawn. */
      blocked: maybe(Type.String()),
    }),
  ),
  /** Previous releases that open tabs can still reach, newest first. */
  reachable: maybe(Type.Array(Type.Object({ commit: Type.String(), until: Type.Number() }))),
  ready: Type.Number(),
  size: Type.Number(),
  gate: Type.Boolean(),
  mirror: maybe(Type.String()),
  strength: maybe(StrengthView),
  /** The last drill with a result. */
  drill: maybe(DrillView),
  /** The earliest time of the next scheduled drill. */
  nextDrillAt: maybe(Type.Number()),
  active: maybe(RolloutSummary),
  last: maybe(RolloutSummary),
})
export type RegionView = Static<typeof RegionView>
