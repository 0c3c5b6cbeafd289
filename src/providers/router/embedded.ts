import { Agent, request } from "node:https"
import { basename, join } from "node:path"
import { mapValues } from "../../core/model/map-values.ts"
import { poolNumber } from "../../core/state/input.ts"
import { readLines } from "../../lib/segmented-log.ts"
import type { Counters, RouterCounters } from "../../ports/counters.ts"
import type { Applied, Released, RouterConnection } from "../../ports/router.ts"
import { RemoteError } from "../../protocol/errors.ts"
import { fromWire, toWire } from "../../protocol/legacy/route-names.ts"
import {
  type CountersJson,
  controlMethods,
  type RouterSnapshot,
  replicaMethods,
  type SideJson,
  type Stats,
  statsMethods,
} from "../../protocol/router.ts"
import { accessLogFolder } from "../../protocol/router-paths.ts"
import { type Connection, call, overSocket } from "../../protocol/rpc.ts"

export type EmbeddedRouter = RouterConnection &
  Required<Pick<RouterConnection, "accessLog">> & {
    readonly snapshot: (signal: AbortSignal) => Promise<RouterSnapshot>
    /** Applies the tables of a snapshot that are newer than the router's own. */
    readonly restore: (snapshot: RouterSnapshot, signal: AbortSignal) => Promise<void>
  }

/** The built-in router, through the two sockets in its folder: one for control, one for statistics. */
export const embeddedRouter = ({ dir }: { readonly dir: string }): EmbeddedRouter => ({
  ...routerOver(socketIn(dir, "control.sock"), socketIn(dir, "stats.sock")),
  accessLog: (app, from) => readLines(join(dir, accessLogFolder, app), from),
  close: async () => undefined,
})

/** The built-in router on another machine, over mutual TLS. `servername` is the name in its certificate. */
export function remoteRouter(
  address: string,
  tls: Readonly<Record<"key" | "cert" | "ca" | "servername", string>>,
): EmbeddedRouter {
  // Idle connections close here before the router closes them.
  const agent = new Agent({ ...tls, minVersion: "TLSv1.3", keepAlive: true, timeout: 30_000 })
  const connection = connectionTo(address, (options) => request(`https://${address}`, { ...options, agent }))
  return {
    ...routerOver(connection, connection),
    accessLog: (app, from, signal) => call(connection, replicaMethods.accessLog, { app, from }, signal),
    close: async () => agent.destroy(),
  }
}

function routerOver(control: Connection, stats: Connection): Omit<EmbeddedRouter, "accessLog" | "close"> {
  return {
    can: {
      evenShares: true,
      keepsCounters: true,
      mirrors: "beside",
      selections: ["hash", "sha256"],
      holdsRequests: true,
    },
    fence: (app, epoch, signal) => applied(call(control, controlMethods.fence, { app, epoch }, signal)),
    setRoutes: (fence, routes, signal) =>
      applied(call(control, controlMethods.setTable, { ...fence, routes: routes.map(toWire) }, signal)),
    async release(fence, instance, drain, signal): Promise<Released> {
      const request = { ...fence, instance, deadlineMs: drain }
      const response = await call(control, controlMethods.release, request, signal)
      return response.released
        ? { kind: "released" }
        : { kind: "busy", weight: response.weight, inFlight: response.inFlight }
    },
    async state(signal) {
      const state = await call(control, controlMethods.state, undefined, signal)
      return {
        pid: state.pid,
        version: state.version ?? "0.1.0",
        apps: mapValues(state.apps, ({ epoch, generation, routes, unserved }) => ({
          epoch,
          generation,
          routes: routes.map(fromWire),
          ...(unserved && { unserved }),
        })),
        listeners: state.listeners,
        inFlight: mapValues(state.instances, ({ inFlight }) => inFlight),
        refusing: Object.entries(state.instances).flatMap(([id, { ejected, failing }]) =>
          ejected || failing ? [id] : [],
        ),
        unreadable: Object.fromEntries(
          Object.entries(state.instances).flatMap(([id, { unreadable }]) =>
            unreadable === undefined ? [] : [[id, unreadable]],
          ),
        ),
        released: state.tombstones,
        ...(state.certificates ? { certificates: state.certificates } : {}),
        ...(state.certificateTroubles ? { certificateTroubles: state.certificateTroubles } : {}),
        degraded: state.degraded,
      }
    },
    counters: async (signal, apps) =>
      countersOf(await call(stats, statsMethods.stats, apps && { apps }, signal)),
    exportCertificates: (signal) => call(control, controlMethods.exportCertificates, undefined, signal),
    importCertificates: (bundle, signal) => call(control, controlMethods.importCertificates, bundle, signal),
    snapshot: (signal) => call(control, controlMethods.snapshot, undefined, signal),
    restore: (snapshot, signal) => call(control, controlMethods.restore, snapshot, signal),
  }
}

/** A table or fence that the router rejects is an expected outcome. */
async function applied(response: Promise<unknown>): Promise<Applied> {
  try {
    await response
    return { kind: "applied" }
  } catch (error) {
    if (!(error instanceof RemoteError)) throw error
    const { code, reason } = error
    if (code === "stale" || code === "address-in-use") return { kind: "refused", code, because: reason }
    if (code === "invalid" || code === "released")
      return { kind: "refused", code: "invalid", because: reason }
    throw new Error(`the router did not acknowledge: ${reason}`)
  }
}

const connectionTo = (address: string, open: Connection["open"]): Connection => ({
  peer: "router",
  open,
  unreachable: (cause) => new Error(`no response from ${address}: ${cause.message}`),
})

const socketIn = (dir: string, name: string): Connection =>
  connectionTo(join(basename(dir), name), overSocket(join(dir, name)))

export function countersOf({ boot, at, routes }: Stats): RouterCounters {
  return {
    boot,
    at,
    routes: mapValues(
      routes,
      ({ pools, mirror, endpoints, failedAt, onlyClient, popular, uses, repeated, interventions }) => ({
        ...(interventions && { interventions }),
        ...(onlyClient !== undefined && { onlyClient }),
        ...(endpoints && { endpoints }),
        ...(failedAt && { failedAt }),
        ...(popular && { popular }),
        ...(repeated && { repeated }),
        ...(uses && { uses: uses.map((use) => ({ ...use, pool: poolNumber(use.pool) })) }),
        pools: mapValues(pools, (instances) => mapValues(instances, ofInstance)),
        mirror: mirror && {
          to: mirror.to,
          sent: mirror.sent,
          dropped: mirror.dropped,
          recent: mirror.recent,
          primary: ofSide(mirror.primary),
          candidate: ofSide(mirror.candidate),
        },
      }),
    ),
  }
}

const ofInstance = ({ requests, errors, histogram, repeated, isolated = 0 }: CountersJson): Counters => ({
  ...(repeated && { repeated }),
  requests,
  bad: errors.connect + errors.timeout + errors.reset + errors["5xx"] - isolated,
  ...(isolated > 0 && { isolated }),
  latency: histogram,
})

const ofSide = ({ requests, bad, histogram }: SideJson): Counters => ({
  requests,
  bad,
  latency: histogram,
})
