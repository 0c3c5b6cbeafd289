import { once } from "node:events"
import { rm } from "node:fs/promises"
import { join } from "node:path"
import { errorText } from "../../lib/error-text.ts"
import { appendLines, readLines } from "../../lib/segmented-log.ts"
import { SerialQueue } from "../../lib/serial-queue.ts"
import type { Clock } from "../../ports/clock.ts"
import type { RouterCounters } from "../../ports/counters.ts"
import type { Released, RouterConnection, RouterState } from "../../ports/router.ts"
import type { RouterSnapshot } from "../../protocol/router.ts"
import type { EmbeddedRouter } from "./embedded.ts"
import type { Replicas } from "./replicas.ts"

export type ReplicatedRouterParts = {
  /** Runs beside the agent. It validates tables, renews certificates and serves tests, but no public traffic. */
  readonly primary: EmbeddedRouter
  readonly replicas: Replicas
  /** Storage that outlives the agent's disk, and from which a replica can start without the agent. */
  readonly snapshots: {
    readonly load: (signal: AbortSignal) => Promise<RouterSnapshot | undefined>
    readonly save: (snapshot: RouterSnapshot, signal: AbortSignal) => Promise<void>
  }
  readonly sum: (readings: readonly RouterCounters[]) => RouterCounters
  /** A folder for access logs that were read from the replicas. */
  readonly logDir: string
  readonly clock: Clock
}

const syncInterval = 500
const storageTimeout = 10_000
const maxLogBytes = 32 * 1024 ** 2

/** Presents a primary router and its replicas as one router. */
export function replicatedRouter(parts: ReplicatedRouterParts): RouterConnection {
  const { primary, replicas, snapshots, clock } = parts
  const ending = new AbortController()
  let restoring: Promise<void> | undefined
  let saving: Promise<void> | undefined
  let savedVersion: string | undefined
  let storageProblem: string | undefined
  const collecting = new SerialQueue()
  void collecting.run(() => rm(parts.logDir, { recursive: true, force: true }))

  /** A primary on an empty disk gets its tables back before it is used. Its certificates are files of the agent. */
  const restored = (): Promise<void> => {
    restoring ??= (async () => {
      const signal = AbortSignal.timeout(storageTimeout)
      await Promise.race([replicas.known, once(signal, "abort")])
      if (signal.aborted) throw new Error("the router pods cannot be listed; see the agent's log")
      if (Object.keys((await primary.snapshot(signal)).apps).length > 0) return
      const stored = await snapshots.load(signal)
      if (stored) await primary.restore({ ...stored, certificates: undefined }, signal)
    })().catch((error: unknown) => {
      restoring = undefined
      throw error
    })
    return restoring
  }

  const save = async (snapshot: RouterSnapshot, version: string): Promise<void> => {
    try {
      await snapshots.save(snapshot, AbortSignal.timeout(storageTimeout))
      savedVersion = version
      storageProblem = undefined
    } catch (error) {
      storageProblem = `cannot store the routing tables for routers that restart: ${errorText(error)}`
      await clock.sleep(5_000, ending.signal)
    }
    saving = undefined
  }

  const synchronize = async (): Promise<void> => {
    await restored()
    const snapshot = await primary.snapshot(AbortSignal.timeout(storageTimeout))
    const version = versionOf(snapshot)
    replicas.synchronize(snapshot, version)
    if (version !== savedVersion) saving ??= save(snapshot, version)
  }

  const following = (async () => {
    // A primary that is down is reported by `state`.
    for (; !ending.signal.aborted; await clock.sleep(syncInterval, ending.signal))
      await synchronize().catch(() => undefined)
  })()

  return {
    ...primary,
    async fence(app, epoch, signal) {
      await restored()
      return primary.fence(app, epoch, signal)
    },
    async setRoutes(fence, routes, signal) {
      await restored()
      const applied = await primary.setRoutes(fence, routes, signal)
      if (applied.kind === "refused") return applied
      const pause = Math.max(0, ...routes.map(({ holdRequests = 0 }) => holdRequests))
      const responses = await replicas.call((router, limit) => router.setRoutes(fence, routes, limit), pause)
      // A replica may already have a newer table, from a snapshot.
      return responses.find((one) => one.kind === "refused" && one.code !== "stale") ?? applied
    },
    async release(fence, instance, drain, signal): Promise<Released> {
      await restored()
      const responses = await replicas.call((router, limit) => router.release(fence, instance, drain, limit))
      const busy = responses.find(({ kind }) => kind === "busy")
      if (busy) return busy
      if (replicas.unreachable().length > 0) return { kind: "busy", weight: 0, inFlight: 0 }
      // The primary comes last, so that its list of released instances holds for all routers.
      return primary.release(fence, instance, drain, signal)
    },
    async state(signal) {
      await restored()
      const [own, others] = await Promise.all([
        primary.state(signal),
        replicas.call((router, limit) => router.state(limit)),
      ])
      const unreachable = replicas.unreachable()
      if (others.length === 0 && unreachable.length > 0) throw new Error(unreachable.join("; "))
      const absent = others.length === 0 ? "no router pod is running, so no traffic is served" : undefined
      return mergeStates(own, others, [...unreachable, absent, storageProblem])
    },
    async counters(signal, apps) {
      const [own, others] = await Promise.all([
        primary.counters(signal, apps),
        replicas.call((router, limit) => router.counters(limit, apps)),
      ])
      return parts.sum([own, ...others])
    },
    async accessLog(app, from) {
      const dir = join(parts.logDir, app)
      const collect = async (): Promise<void> => {
        const lines = (await replicas.newLogLines(app)).flatMap((text) => text.match(/.*\n/g) ?? [])
        // Each line starts with its time.
        if (lines.length > 0) await appendLines(dir, Buffer.from(lines.sort().join("")), maxLogBytes)
      }
      await collecting.run(collect)
      return readLines(dir, from)
    },
    async close() {
      ending.abort()
      await following
      await saving
      await synchronize().catch(() => undefined)
      await saving
      replicas.close()
    },
  }
}

/** Ignores epochs and generations, which also change when the same table is sent again. */
const versionOf = ({ apps, tombstones, certificates }: RouterSnapshot): string =>
  JSON.stringify([
    Object.entries(apps).map(([app, { digest }]) => [app, digest]),
    Object.values(tombstones).map((ids) => ids.at(-1)),
    certificates,
  ])

/** Reports the oldest table of each application, so that a step counts as reached only when all routers agree. */
function mergeStates(
  own: RouterState,
  others: readonly RouterState[],
  problems: readonly (string | undefined)[],
): RouterState {
  const apps = { ...own.apps }
  const inFlight = { ...own.inFlight }
  for (const other of others) {
    for (const [app, table] of Object.entries(other.apps)) {
      const known = apps[app]
      if (known && (table.epoch - known.epoch || table.generation - known.generation) < 0) apps[app] = table
    }
    for (const [id, count] of Object.entries(other.inFlight)) inFlight[id] = (inFlight[id] ?? 0) + count
  }
  const degraded = new Set([own.degraded, ...others.map((other) => other.degraded), ...problems])
  return {
    ...own,
    version: others.find(({ version }) => version !== own.version)?.version ?? own.version,
    apps,
    inFlight,
    refusing: [...new Set(others.flatMap(({ refusing = [] }) => refusing))],
    unreadable: Object.assign({}, own.unreadable, ...others.map(({ unreadable }) => unreadable)),
    degraded: [...degraded].filter((problem) => problem !== undefined).join("; ") || undefined,
  }
}
