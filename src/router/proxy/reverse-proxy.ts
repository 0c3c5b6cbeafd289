import { randomBytes, randomUUID } from "node:crypto"
import type { Socket } from "node:net"
import { performance } from "node:perf_hooks"
import { setTimeout as sleep } from "node:timers/promises"
import { GuessLimiter } from "../../lib/guess-limiter.ts"
import type { RouteTable } from "../../protocol/route-table.ts"
import type { Stats } from "../../protocol/router.ts"
import type { HealthMarks } from "../control/health-checks.ts"
import { formerListenerOf, ownHosts, reachableUntil, weightOf } from "../control/table.ts"
import { writeErrorResponse } from "../http/error-response.ts"
import { ClientSession } from "../http2/client-session.ts"
import type { Log } from "../log.ts"
import { ThreadInspector } from "../samples/inspector.ts"
import type { AccessLog } from "./access-log.ts"
import { ClientConnection } from "./client-connection.ts"
import type { Client } from "./client-side.ts"
import { RouteCounters } from "./counters.ts"
import { DenseSet } from "./dense-set.ts"
import type { Entrypoint } from "./dispatch.ts"
import { byHost } from "./host-names.ts"
import { type HealthMark, type InFlightKind, Instance, type InstanceStatus } from "./instance.ts"
import type { Limits } from "./limits.ts"
import { sendCopy } from "./mirror.ts"
import { MirrorCounters } from "./mirror-counters.ts"
import { mayCopy, RecentMirroredRequests, withoutUserHeaders } from "./mirror-filter.ts"
import { evenPoints } from "./pool-selection.ts"
import type { ProxyContext, Ticking } from "./proxy-context.ts"
import { followRepeats } from "./repeats.ts"
import { isCopyable } from "./retry.ts"
import { Route } from "./route.ts"
import { RunningClock } from "./running-clock.ts"
import { StreamDeadlines } from "./stream-deadlines.ts"

const countersKept = 60_000

type Mirroring = {
  readonly counters: MirrorCounters
  readonly nextPoint: () => number
  readonly recent: RecentMirroredRequests
}

/**
 * Carries all requests by the tables that it is given, and counts them; it makes no decisions about releases.
 */
export class ReverseProxy {
  readonly #limits: Limits
  readonly #routes = new Map<string, Route>()
  /** Routes by host name. */
  #hosts: ReadonlyMap<string, Route> = new Map()
  #formerListeners: ReadonlyMap<string, Route> = new Map()
  readonly #instances = new Map<string, Instance>()
  /** When each instance without weight starts to drain; in the future while open tabs can reach it. */
  readonly #idleSince = new Map<string, number>()
  readonly #streams = new StreamDeadlines()
  readonly #counters = new Map<string, RouteCounters>()
  readonly #mirrors = new Map<string, Mirroring>()
  readonly #clients = new Set<Client>()
  readonly #underWay = new DenseSet<Ticking>()
  readonly #inspector: ThreadInspector
  readonly #context: ProxyContext
  readonly #timer: NodeJS.Timeout
  readonly #boot = randomUUID()
  readonly #perAddress = new Map<string, number>()
  #marks: ReadonlyMap<string, HealthMark> = new Map()
  #silent: ReadonlySet<string> = new Set()
  /**
   * How long idle clients may still send a request, in ms; undefined while the router is not about to exit.
   */
  #goodbye: number | undefined
  #isOver = false
  readonly #time: RunningClock

  constructor(limits: Limits, log: Log, accessLog?: AccessLog) {
    this.#limits = limits
    this.#time = new RunningClock(limits.tick)
    let requests = 0
    const prefix = randomBytes(6).toString("hex")
    this.#inspector = new ThreadInspector(log)
    this.#context = {
      limits,
      log,
      accessLog,
      inspector: this.#inspector,
      now: () => performance.now(),
      coarse: () => this.#time.ticked,
      lived: () => this.#time.lived,
      after: (ms) => this.#time.lived + limits.tick + ms,
      underWay: this.#underWay,
      replays: { active: 0 },
      passwordGuesses: new GuessLimiter(limits.maxPasswordAttempts),
      routeOf: (name) => this.#routes.get(name),
      requestId: () => {
        requests += 1
        return `${prefix}-${requests.toString(36)}`
      },
      userId: () => randomUUID(),
      copy: (route, head, origin) => {
        const { mirror } = route.table
        if (!mirror || !isCopyable(head) || !mayCopy(mirror, head.target)) return undefined
        const { counters, nextPoint, recent } = this.#mirroring(route.name, mirror.to)
        if (nextPoint() >= mirror.sample) return undefined
        const copy = withoutUserHeaders(mirror, head)
        if (mirror.tell) recent.see(copy, head.host ?? origin.listener)
        return sendCopy(this.#context, this.#routes.get(mirror.to), counters, mirror.timeoutMs, copy, origin)
      },
    }
    this.#timer = setInterval(() => this.#tick(), limits.tick)
  }

  /** The route of a listener. */
  routeOf(name: string): Route | undefined {
    return this.#routes.get(name) ?? this.#formerListeners.get(name)
  }

  /** The route for a Host header, on addresses that several routes share. */
  routeOfHost(host: string | undefined): Route | undefined {
    return host === undefined ? undefined : (this.#hosts.get(host) ?? byHost(this.#hosts, host))
  }

  /** Applies new routes to all further requests. In-flight requests finish on their instances. */
  apply(tables: readonly RouteTable[]): void {
    const now = this.#context.after(0)
    const wanted = new Map(
      tables
        .flatMap(({ pools }) => pools)
        .flatMap(({ instances, protocol }) =>
          instances.map(({ id, address }) => [id, { address, isHttp2: protocol !== undefined }] as const),
        ),
    )
    for (const [id, { address, isHttp2 }] of wanted) {
      const known = this.#instances.get(id)
      if (known?.address === address && known.isHttp2 === isHttp2) {
        known.reopen()
        continue
      }
      known?.close()
      const fresh = new Instance(id, address, this.#limits, isHttp2)
      fresh.mark = this.#marks.get(id)
      this.#instances.set(id, fresh)
    }
    for (const [id, instance] of this.#instances) {
      const reachableFor = reachableUntil(id, tables) - Date.now()
      if (weightOf(id, tables) > 0) this.#idleSince.delete(id)
      else if (reachableFor > 0) this.#idleSince.set(id, now + reachableFor)
      else this.#idleSince.set(id, Math.min(now, this.#idleSince.get(id) ?? now))
      if (!wanted.has(id)) instance.close()
    }
    this.#streams.apply(tables, now)
    const named = new Set(tables.map((table) => table.route))
    for (const [name, route] of this.#routes) {
      if (named.has(name)) continue
      this.#routes.delete(name)
      route.apply(
        { ...route.table, pools: [], waitForPool: 0 },
        (id) => this.#instance(id),
        this.#time.ticked,
      )
      route.letGo()
    }
    for (const table of tables) this.#route(table).apply(table, (id) => this.#instance(id), this.#time.ticked)
    const entries = (namesOf: (table: RouteTable) => readonly string[] | undefined) =>
      tables.flatMap((table) => (namesOf(table) ?? []).map((name) => [name, this.#route(table)] as const))
    this.#hosts = new Map([...entries(({ formerHosts }) => formerHosts), ...entries(ownHosts)])
    this.#formerListeners = new Map(
      entries(({ route, formerListen }) => (formerListen ? [formerListenerOf(route)] : [])),
    )
    for (const route of this.#routes.values()) {
      route.letGo()
      followRepeats(this.#context, route)
    }
    this.#forgetInstances(wanted)
  }

  /** Sets the results of health checks; instances without a mark are healthy. */
  mark({ failing, unproven, silent = [] }: HealthMarks): void {
    const before = this.#silent
    this.#silent = new Set(silent)
    this.#marks = new Map([
      ...failing.map((id) => [id, "failing"] as const),
      ...unproven.map((id) => [id, "unproven"] as const),
    ])
    for (const instance of this.#instances.values()) instance.mark = this.#marks.get(instance.id)
    for (const id of this.#silent) if (!before.has(id)) this.#instances.get(id)?.fellSilent()
  }

  accept(socket: Socket, entrypoint: Entrypoint, isHttp2: boolean = negotiatedHttp2(socket)): void {
    if (this.#isOver || socket.destroyed) {
      socket.destroy()
      return
    }
    const from = socket.remoteAddress ?? ""
    const ofAddress = this.#perAddress.get(from) ?? 0
    if (this.#clients.size >= this.#limits.mostClients || ofAddress >= this.#limits.mostClientsPerAddress) {
      socket.on("error", () => undefined)
      const message = "there are too many connections"
      if (!isHttp2)
        socket.write(writeErrorResponse({ status: 503, reason: "too-many-clients", message }, true, false))
      socket.destroySoon()
      return
    }
    const Connection = isHttp2 ? ClientSession : ClientConnection
    const client: Client = new Connection(socket, this.#context, entrypoint, (next?: "http2") => {
      this.#clients.delete(client)
      const left = (this.#perAddress.get(from) ?? 1) - 1
      if (left > 0) this.#perAddress.set(from, left)
      else this.#perAddress.delete(from)
      if (next === "http2") this.accept(socket, entrypoint, true)
    })
    this.#perAddress.set(from, ofAddress + 1)
    this.#clients.add(client)
    if (this.#goodbye !== undefined) client.close(this.#goodbye)
  }

  /** Closes clients of closed listeners after the response in flight. */
  closeOrphans(): void {
    for (const client of this.#clients) if (client.mustClose) client.close(this.#limits.goodbye)
  }

  inFlight(instance: string): number {
    return this.#instances.get(instance)?.inFlight ?? 0
  }

  /** New requests of these routes wait until the next table is applied, at most so many milliseconds. */
  hold(routes: readonly string[], forMs: number): void {
    const until = this.#context.after(forMs)
    for (const name of routes) this.#routes.get(name)?.hold(until)
  }

  /**
   * The number of in-flight requests on these instances, without tunnels and event streams, which may never
   * end.
   */
  requestsOn(instances: readonly string[]): number {
    const kinds = instances.flatMap((id) => [...(this.#instances.get(id)?.underWay ?? [])])
    return kinds.filter(({ kind }) => kind === "request").length
  }

  /** Milliseconds since this instance lost its last weight; 0 while it has some or is unknown. */
  weightlessFor(instance: string): number {
    const since = this.#idleSince.get(instance)
    return since === undefined ? 0 : Math.max(0, this.#time.lived - since)
  }

  /** Aborts all in-flight requests on an instance. */
  cut(instance: string): void {
    for (const one of this.#instances.get(instance)?.underWay ?? [])
      one.cut("this application instance is being taken out of service", "drained")
  }

  /** The current state of each instance. */
  instances(): Readonly<Record<string, InstanceStatus>> {
    const now = this.#time.ticked
    return Object.fromEntries(
      [...this.#instances].map(([id, one]) => [
        id,
        // Silence may be a fault of the network, so it says nothing about the instance.
        {
          inFlight: one.inFlight,
          ejected: one.passive.isRefusing(now),
          failing: one.mark === "failing" && !this.#silent.has(id),
          unreadable: one.unreadable(now),
        },
      ]),
    )
  }

  stats(apps?: readonly string[]): Stats {
    const wanted = apps && new Set(apps)
    const chosen = [...this.#counters].filter(([name]) => !wanted || wanted.has(name.split("/", 1)[0] ?? ""))
    const routes = chosen.map(([name, counters]) => {
      const mirroring = this.#mirrors.get(name)
      const mirror = mirroring && { ...mirroring.counters.toJSON(), recent: mirroring.recent.read() }
      return [name, { ...counters.toJSON(), ...(mirror ? { mirror } : {}) }] as const
    })
    return { boot: this.#boot, at: Date.now(), routes: Object.fromEntries(routes) }
  }

  /**
   * Finishes in-flight requests, then ends; after the limit it breaks the rest off. `retiring`: other workers
   * serve already. `goodbye`: how long idle clients may still send a request, in ms.
   */
  async drain(
    retiring: boolean,
    goodbye = retiring ? this.#limits.retireIdle : this.#limits.goodbye,
  ): Promise<void> {
    this.#goodbye = goodbye
    for (const client of this.#clients) client.close(goodbye)
    const deadline = this.#context.after(retiring ? this.#limits.retire : this.#limits.drain)
    while (this.#clients.size + this.#underWay.size > 0 && this.#time.lived < deadline) await sleep(20)
    this.destroy()
    await Promise.race([this.#context.accessLog?.flush(), sleep(1_000, undefined, { ref: false })])
  }

  /** Aborts all requests immediately. */
  destroy(): void {
    this.#isOver = true
    clearInterval(this.#timer)
    for (const one of this.#underWay) one.cut("the router is shutting down")
    for (const client of [...this.#clients]) client.socket.destroy()
    for (const instance of this.#instances.values()) instance.close()
    this.#inspector.close()
  }

  #route(table: RouteTable): Route {
    let route = this.#routes.get(table.route)
    if (!route) {
      let counters = this.#counters.get(table.route)
      if (!counters) {
        counters = new RouteCounters()
        this.#counters.set(table.route, counters)
      }
      route = new Route(table, counters, this.#limits, Math.random)
      this.#routes.set(table.route, route)
    }
    return route
  }

  #instance(id: string): Instance {
    const instance = this.#instances.get(id)
    if (!instance) throw new Error(`instance ${id} is in a pool but missing from the routing table`)
    return instance
  }

  #mirroring(route: string, to: string): Mirroring {
    let mirroring = this.#mirrors.get(route)
    if (mirroring?.counters.to !== to) {
      mirroring = {
        counters: new MirrorCounters(to),
        nextPoint: evenPoints(Math.random()),
        recent: new RecentMirroredRequests(),
      }
      this.#mirrors.set(route, mirroring)
    }
    return mirroring
  }

  #forgetInstances(wanted: ReadonlyMap<string, unknown>): void {
    for (const [id, instance] of this.#instances) {
      if (wanted.has(id) || instance.inFlight > 0) continue
      this.#instances.delete(id)
      this.#idleSince.delete(id)
    }
  }

  /** Aborts responses on instances without weight after a timeout that depends on the kind of response. */
  #cutOverdue(now: number): void {
    const { drainTunnel, drainStream, drainRequest } = this.#limits
    const limit: Partial<Record<InFlightKind, number>> = { tunnel: drainTunnel, stream: drainStream }
    for (const [id, since] of this.#idleSince)
      for (const one of this.#instances.get(id)?.underWay ?? [])
        if (now - since > (limit[one.kind] ?? drainRequest))
          one.cut("the instance's drain timeout expired", "drain-limit")
    for (const id of this.#streams.takeDue(now))
      for (const one of [...(this.#instances.get(id)?.underWay ?? [])])
        if (one.kind === "stream" || one.kind === "tunnel")
          one.cut("its release no longer receives traffic", "drained")
  }

  #tick(): void {
    const now = this.#time.tick(performance.now())
    for (const one of this.#underWay) one.tick(now)
    for (const client of this.#clients) client.tick(now)
    this.#cutOverdue(now)
    this.#context.accessLog?.tick(now)
    const kept = new Set<string>()
    for (const { table } of this.#routes.values())
      for (const pool of table.pools)
        for (const { id } of pool.instances) kept.add(`${table.route} ${pool.pool} ${id}`)
    for (const instance of this.#instances.values()) {
      // In real time: the instance may have closed the connection while this process was suspended.
      instance.users.prune(this.#time.ticked, this.#limits.upstreamIdle)
      instance.mirrorConnections.prune(this.#time.ticked, this.#limits.upstreamIdle)
    }
    for (const [name, counters] of this.#counters) {
      const isKept = (pool: string, id: string) => kept.has(`${name} ${pool} ${id}`)
      if (counters.prune(isKept, now, countersKept) && !this.#routes.has(name)) {
        this.#counters.delete(name)
        this.#mirrors.delete(name)
      }
    }
  }
}

const negotiatedHttp2 = (socket: Socket): boolean => "alpnProtocol" in socket && socket.alpnProtocol === "h2"
