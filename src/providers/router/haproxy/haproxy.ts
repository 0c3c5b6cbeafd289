import { randomUUID } from "node:crypto"
import { mkdirSync } from "node:fs"
import { join, resolve } from "node:path"
import type { RouteSpec } from "../../../core/state/effects.ts"
import { errorText } from "../../../lib/error-text.ts"
import { SerialQueue } from "../../../lib/serial-queue.ts"
import type { Counters, MirrorCounters, RouterCounters } from "../../../ports/counters.ts"
import type {
  Applied,
  Fence,
  Released,
  RouterCapabilities,
  RouterConnection,
  RouterState,
} from "../../../ports/router.ts"
import { allRoutes, fenced, followed, refusalOf, staleFence, weightOf } from "../routing-tables.ts"
import { loadRoutingState, StateWriter } from "../state-file.ts"
import { addressesFor } from "./addresses.ts"
import { logSocket } from "./configuration.ts"
import { HaproxyProcess } from "./haproxy-process.ts"
import { holdsBetween } from "./holding.ts"
import type { LogLine } from "./log-line.ts"
import { LogReceiver } from "./log-receiver.ts"
import { RequestMirror } from "./mirror.ts"
import { haproxyProgram, knowsLua } from "./program.ts"
import {
  emptyRoutingState,
  type Placement,
  type RoutingState,
  routeProblem,
  withoutInstance,
  withoutPlacements,
  withReady,
  withTable,
} from "./routing-state.ts"
import { readSettings } from "./settings.ts"
import { Tallies } from "./tally.ts"
import { Tls } from "./tls.ts"

/** The interval between polls at HAProxy, its new instances and its draining ones, in ms. */
const pollIntervalMs = 500
/** Paths of unix sockets are limited, and HAProxy extends them. */
const longestDir = 70

/**
 * Controls HAProxy through its runtime socket and measures through its log; HAProxy outlives this process.
 */
export class Haproxy implements RouterConnection {
  readonly can: RouterCapabilities
  readonly #dir: string
  readonly #writer: StateWriter
  readonly #tls: Tls
  readonly #running: HaproxyProcess
  readonly #log: LogReceiver
  readonly #tallies = new Tallies()
  readonly #mirror: RequestMirror
  readonly #boot = randomUUID()
  readonly #weightless = new Map<string, number>()
  #routing = emptyRoutingState
  #degraded: string | undefined
  /** A new certificate that HAProxy does not have yet. */
  #certificate: string | undefined
  #uncertified: string | undefined
  /** Whether HAProxy has the complete current state. */
  #isSettled = false
  readonly #queue = new SerialQueue()
  #pollTimer: NodeJS.Timeout | undefined

  private constructor(dir: string, routing: RoutingState, degraded: string | undefined, lua: boolean) {
    this.#dir = dir
    this.#writer = new StateWriter(dir)
    this.can = {
      evenShares: false,
      keepsCounters: false,
      mirrors: "after",
      selections: ["sha256"],
      holdsRequests: lua,
    }
    const { tls, limits } = readSettings(join(dir, "settings.json"))
    this.#tls = Tls.open(dir, tls)
    this.#degraded = degraded
    this.#mirror = new RequestMirror(routing.secret)
    this.#running = new HaproxyProcess({ dir, secure: this.#tls.isOn, lua, limits })
    this.#log = new LogReceiver(logSocket(dir), (line) => this.#read(line))
    this.#become(routing)
  }

  /** Takes over the HAProxy of a folder, or starts one. Throws when it is not installed or does not start. */
  static async open(this: void, options: { readonly dir: string }): Promise<Haproxy> {
    const dir = resolve(options.dir)
    if (dir.length > longestDir || !/^[\w./+-]+$/.test(dir))
      throw new Error(
        `HAProxy cannot use the folder ${dir}; choose a path of at most ${longestDir} letters, digits, dots and dashes`,
      )
    const lua = await knowsLua(haproxyProgram())
    mkdirSync(dir, { recursive: true, mode: 0o700 })
    const { routing, degraded } = loadRoutingState(dir, emptyRoutingState)
    const secret = routing.secret || randomUUID()
    const router = new Haproxy(dir, { ...routing, secret }, degraded, lua)
    await router.#log.listen()
    try {
      await router.#queue.run(() => router.#poll())
    } catch (error) {
      await router.close()
      throw error
    }
    router.#pollTimer = setInterval(() => {
      // A failed step is repeated at the next poll; until then, every command reports the problem.
      void router.#queue.run(() => router.#poll()).catch(() => undefined)
    }, pollIntervalMs)
    // The timer does not keep the process alive.
    router.#pollTimer.unref()
    return router
  }

  fence(app: string, epoch: number): Promise<Applied> {
    return this.#queue.run(async () => {
      const next = fenced(this.#routing, app, epoch)
      if ("kind" in next) return next
      if (next !== this.#routing) await this.#writer.save(next)
      this.#routing = next
      return applied
    })
  }

  setRoutes(fence: Fence, routes: readonly RouteSpec[]): Promise<Applied> {
    return this.#queue.run(async () => {
      const refusal = refusalOf(this.#routing, fence, routes, routeProblem)
      if (refusal) return refusal
      const found = await addressesFor(this.#routing, fence.app, routes)
      if (found.kind === "in-use") return { kind: "refused", code: "address-in-use", because: found.because }
      const before = this.#routing
      this.#become(withTable(before, fence, routes, found.addresses))
      // In parallel: with a full disk, users can still be moved, but the command is not acknowledged.
      await allOf([this.#follow(before), this.#writer.save(this.#routing)])
      this.#degraded = undefined
      return applied
    })
  }

  release(fence: Fence, instance: string, drain: number): Promise<Released> {
    return this.#queue.run(async () => {
      const late = staleFence(this.#routing, fence)
      if (late) throw new Error(`the router refused: ${late.because}`)
      if (this.#routing.released.includes(instance)) return { kind: "released" }
      const places = this.#routing.placements.filter((one) => one.id === instance)
      const weight = weightOf(this.#routing, instance)
      if (weight > 0) return { kind: "busy", weight, inFlight: await this.#inFlight(places) }
      if (places.length > 0) {
        const inFlight = await this.#empty(instance, places, drain)
        if (inFlight > 0) return { kind: "busy", weight, inFlight }
      }
      this.#become(withoutInstance(this.#routing, instance))
      await allOf([this.#follow(), this.#writer.save(this.#routing)])
      return { kind: "released" }
    })
  }

  async state(): Promise<RouterState> {
    const routing = this.#routing
    const pid = this.#hasRoutes ? await this.#running.pid() : await this.#running.pid().catch(() => undefined)
    const underWay = pid === undefined ? new Map() : await this.#running.underWay(routing.placements)
    const down = pid === undefined ? new Set() : await this.#running.refusing()
    const refusing = routing.placements.filter(
      ({ number, ready, leaving }) => ready && !leaving && down.has(number),
    )
    const inFlight: Record<string, number> = {}
    for (const { id, number } of routing.placements)
      inFlight[id] = (inFlight[id] ?? 0) + (underWay.get(number) ?? 0)
    const problems = [this.#degraded, this.#writer.problem, this.#uncertified].filter(
      (one) => one !== undefined,
    )
    return {
      pid,
      apps: followed(routing),
      listeners: Object.fromEntries(
        Object.entries(routing.doors).map(([route, { address }]) => [route, address]),
      ),
      inFlight,
      refusing: [...new Set(refusing.map(({ id }) => id))],
      released: routing.released,
      degraded: problems.length > 0 ? problems.join("; ") : undefined,
    }
  }

  async counters(): Promise<RouterCounters> {
    // Without log lines, the number of requests is unknown, not zero.
    if (this.#hasRoutes && !this.#log.isConnected)
      throw new Error(
        "request metrics are unavailable because HAProxy is not connected to its log socket, feed.sock",
      )
    const pools = this.#tallies.read()
    const mirrors = new Map(
      allRoutes(this.#routing).flatMap(({ route, mirror }) =>
        mirror ? [[route, this.#mirror.read(route, mirror.to)] as const] : [],
      ),
    )
    const names = new Set([...Object.keys(pools), ...Object.keys(this.#routing.doors)])
    const routes: Record<string, CountedRoute> = {}
    for (const name of names) routes[name] = { pools: pools[name] ?? {}, mirror: mirrors.get(name) }
    return { boot: this.#boot, at: Date.now(), routes }
  }

  /** HAProxy keeps running; only its log is no longer read. */
  async close(): Promise<void> {
    clearInterval(this.#pollTimer)
    await this.#queue.idle()
    this.#mirror.close()
    await this.#log.close()
  }

  /** Disables an instance without requests; otherwise returns their number. */
  async #empty(instance: string, places: readonly Placement[], drain: number): Promise<number> {
    const now = performance.now()
    if (now - (this.#weightless.get(instance) ?? now) >= drain) await this.#running.disconnect(places)
    const before = await this.#inFlight(places)
    if (before > 0) return before
    // A request may have just arrived, so the count is repeated after disabling the server.
    await this.#running.shut(places)
    const after = await this.#inFlight(places)
    if (after > 0) await this.#running.open(places)
    return after
  }

  async #poll(): Promise<void> {
    await this.#renewCertificate()
    const leaving = this.#routing.placements.filter((one) => one.leaving)
    if (leaving.length === 0 && this.#isSettled && (await this.#running.responds())) return
    await this.#follow()
    const gone = await this.#running.remove(await this.#idle(leaving))
    if (gone.size === 0) return
    this.#become(withoutPlacements(this.#routing, gone))
    await this.#writer.save(this.#routing)
  }

  /** Applies a new certificate. A failure blocks nothing else, and the old certificate stays in use. */
  async #renewCertificate(): Promise<void> {
    this.#certificate = this.#tls.renewed() ?? this.#certificate
    // A HAProxy that is not running will read the new file at its start.
    if (this.#certificate === undefined || !(await this.#running.responds())) return
    try {
      await this.#running.certify(this.#certificate)
      this.#certificate = undefined
      this.#uncertified = undefined
    } catch (error) {
      this.#uncertified = errorText(error)
    }
  }

  /** `before`: the previous state, from which requests may have to be held. */
  async #follow(before: RoutingState = this.#routing): Promise<void> {
    this.#isSettled = false
    if (!this.#hasRoutes && !(await this.#running.responds())) return
    const fresh = await this.#running.apply(this.#routing, holdsBetween(before, this.#routing))
    if (fresh.size > 0) {
      this.#become(withReady(this.#routing, fresh))
      this.#running.writeFiles(this.#routing)
      await this.#writer.save(this.#routing)
    }
    this.#isSettled = this.#routing.placements.every((one) => one.ready || one.leaving)
  }

  /** Without routes, HAProxy need not run. */
  get #hasRoutes(): boolean {
    return Object.keys(this.#routing.doors).length > 0
  }

  async #idle(placements: readonly Placement[]): Promise<readonly Placement[]> {
    const underWay = await this.#running.underWay(placements)
    return placements.filter((one) => underWay.get(one.number) === 0)
  }

  async #inFlight(placements: readonly Placement[]): Promise<number> {
    const underWay = await this.#running.underWay(placements)
    return [...underWay.values()].reduce((sum, one) => sum + one, 0)
  }

  #become(routing: RoutingState): void {
    this.#routing = routing
    this.#tallies.keep(routing.placements, performance.now())
    const there = new Set(routing.placements.map((one) => one.id))
    for (const id of this.#weightless.keys()) if (!there.has(id)) this.#weightless.delete(id)
    for (const id of there) {
      if (weightOf(routing, id) > 0) this.#weightless.delete(id)
      else if (!this.#weightless.has(id)) this.#weightless.set(id, performance.now())
    }
  }

  #read(line: LogLine): void {
    const { placement, outcome } = line
    if (line.id !== undefined) this.#mirror.ended(line.id, outcome, placement !== undefined)
    if (outcome === "gone" || placement === undefined) return
    // The log does not name the instance of failed attempts; cohorts are judged by pool.
    for (let n = 0; n < line.failedBefore; n++) this.#tallies.add(placement, { bad: true, ms: undefined })
    this.#tallies.add(placement, outcome)
    if (!line.copy) return
    const route = allRoutes(this.#routing).find((one) => this.#routing.doors[one.route]?.number === line.door)
    if (!route?.mirror) return
    const { to, timeout, deny, tell } = route.mirror
    const address = this.#routing.doors[to]?.address
    this.#mirror.make(line.copy, line.at, outcome, { from: route.route, to, timeout, deny, tell, address })
  }
}

type CountedRoute = {
  readonly pools: Readonly<Record<string, Readonly<Record<string, Counters>>>>
  readonly mirror: MirrorCounters | undefined
}

const applied: Applied = { kind: "applied" }

/** Waits for all promises, then throws the first error. */
async function allOf(parts: readonly Promise<unknown>[]): Promise<void> {
  for (const part of await Promise.allSettled(parts)) if (part.status === "rejected") throw part.reason
}
