import { setTimeout as sleep } from "node:timers/promises"
import { errorText } from "../../lib/error-text.ts"
import { SerialQueue } from "../../lib/serial-queue.ts"
import { RpcError } from "../../protocol/errors.ts"
import type { Fence, GroupMembers, RouteTable, TableUpdate } from "../../protocol/route-table.ts"
import type { ReleaseResult, RouterSnapshot } from "../../protocol/router.ts"
import type { Log } from "../log.ts"
import type { DataPlane } from "../workers/data-plane.ts"
import { portOf } from "../workers/entrypoints.ts"
import type { WantedListener } from "../workers/listeners.ts"
import type { CertificateKeeper, CertificateProblem, ServedCertificate } from "./certificate-keeper.ts"
import { Discovery } from "./discovery.ts"
import type { HealthChecks } from "./health-checks.ts"
import {
  addTombstone,
  allRoutes,
  checkFence,
  emptyRoutingState,
  isReleased,
  type RoutingState,
  raiseFence,
  replaceTable,
  withPorts,
} from "./routing-state.ts"
import { mergeSnapshot } from "./snapshot.ts"
import type { StateFile } from "./state-file.ts"
import { allToStable, formerListenerOf, weightOf } from "./table.ts"

export type ControllerOptions = {
  readonly file: StateFile
  readonly dataPlane: DataPlane
  readonly health: HealthChecks
  readonly log: Log
  /** Milliseconds without a command until all weight goes to the stable pools; absent: never. */
  readonly deadMan?: number | undefined
  /** No instance is released in the first so many milliseconds. */
  readonly releasesAfter?: number
  /** The addresses of all routes with host names. */
  readonly shared?: SharedAddresses | undefined
  readonly certificates?: CertificateKeeper
}

/** The shared listen addresses for host-based routing; undefined disables one. */
export type SharedAddresses = {
  readonly http: string | undefined
  readonly https: string | undefined
  /** The listeners that also use their port on all IPv6 interfaces, where the machine allows that. */
  readonly ipv6?: readonly string[]
}

/** Milliseconds without a command until every ready member of a group receives traffic. */
const unattendedAfter = 10_000

/** Executes commands one after the other; each is acknowledged only once it is applied and stored on disk. */
export class Controller {
  readonly #file: StateFile
  readonly #dataPlane: DataPlane
  readonly #health: HealthChecks
  readonly #log: Log
  #routingState: RoutingState = emptyRoutingState
  #saved: RoutingState = emptyRoutingState
  #degraded: string | undefined
  #unsaved: string | undefined
  #listenProblem: string | undefined
  readonly #queue = new SerialQueue()
  readonly #deadMan: number | undefined
  readonly #releasesFrom: number
  readonly #shared: SharedAddresses
  readonly #certificates: CertificateKeeper | undefined
  #lastContactAt = performance.now()
  #isSilent = false
  /** Shared routes stay on their stable pools until their next table: they may have been rolled back meanwhile. */
  #outdated = new Set<string>()
  readonly #discovery = new Discovery()
  /** The routes that discovery had corrected when the routes in effect were last computed, as JSON. */
  #corrections = "[]"

  constructor(options: ControllerOptions) {
    this.#deadMan = options.deadMan
    this.#releasesFrom = performance.now() + (options.releasesAfter ?? 0)
    this.#shared = options.shared ?? { http: undefined, https: undefined }
    this.#certificates = options.certificates
    this.#file = options.file
    this.#dataPlane = options.dataPlane
    this.#health = options.health
    this.#log = options.log
  }

  get routingState(): RoutingState {
    return this.#routingState
  }

  /** All current problems; undefined without any. */
  get degraded(): string | undefined {
    const silent = this.#isSilent
      ? "lost contact with the control plane; all traffic is routed to the stable pools"
      : undefined
    const certificates = this.#certificates?.problems ?? []
    const all = [this.#degraded, this.#unsaved, this.#listenProblem, silent, ...certificates].filter(
      (one) => one !== undefined,
    )
    return all.length > 0 ? all.join("; ") : undefined
  }

  get certificates(): readonly ServedCertificate[] {
    return this.#certificates?.served ?? []
  }

  get certificateTroubles(): readonly CertificateProblem[] {
    return this.#certificates?.certificateProblems ?? []
  }

  /** Applies the stored state, without an agent or a control plane. */
  async boot(): Promise<void> {
    const { routingState: book, degraded } = await this.#file.load()
    this.#degraded = degraded
    this.#routingState = book
    this.#saved = book
    if (degraded) this.#log("error", "started without the latest routing state", { degraded })
    await this.#health.setRoutes(allRoutes(book), true)
    await this.#dataPlane.apply(allRoutes(book))
    await this.#certificates?.refresh(hostsOf(book), replicated(book).length > 0)
    await this.listen()
  }

  /** Opens all listeners that can be opened; called again while some cannot. */
  listen(): Promise<void> {
    return this.#queue.run(() => this.#openListeners())
  }

  async #openListeners(): Promise<void> {
    const wanted = this.#wanted(this.#routingState)
    const { prepared, problems } = await this.#prepareWhatIsPossible(wanted)
    await prepared.commit(this.#effective())
    this.#routingState = withPorts(this.#routingState, prepared.addresses)
    this.#noteListenProblems([...problems, ...prepared.failed.values()])
  }

  /** Catches up with another router. Tables that are newer here stay. */
  restore(snapshot: RouterSnapshot): Promise<void> {
    return this.#queue.run(async () => {
      const before = allRoutes(this.#routingState)
      this.#routingState = mergeSnapshot(this.#routingState, snapshot)
      if (snapshot.certificates) await this.#certificates?.import(snapshot.certificates)
      await this.#certificates?.refresh(hostsOf(this.#routingState), true)
      await this.#health.setRoutes(this.#effective(), before.length === 0)
      await this.#openListeners()
      this.#logShares(before)
      await this.#save()
    })
  }

  setMembers(members: GroupMembers): void {
    this.#discovery.members = members
    void this.#followMembers().catch(() => undefined)
  }

  #followMembers(): Promise<void> {
    return this.#queue.run(async () => {
      const before = this.#corrections
      const routes = this.#effective()
      if (this.#corrections === before) return
      // Members have passed the platform's check, and one may be all that is left of its pool.
      await this.#health.setRoutes(routes, true)
      await this.#dataPlane.apply(routes)
    })
  }

  /** Logs each pool's weight changes, so that a rollout can be traced. */
  #logShares(before: readonly RouteTable[]): void {
    for (const { route, pools } of allRoutes(this.#routingState)) {
      const known = before.find((one) => one.route === route)?.pools
      for (const { pool, release, weight, instances } of pools) {
        if (weight === (known?.find((one) => one.pool === pool)?.weight ?? 0)) continue
        const ids = instances.map(({ id }) => id)
        this.#log("info", "a pool's weight changed", { release, route, pool, weight, instances: ids })
      }
    }
  }

  #noteListenProblems(problems: readonly string[]): void {
    const problem = problems.length > 0 ? problems.join("; ") : undefined
    if (problem !== undefined && problem !== this.#listenProblem)
      this.#log("error", "cannot listen", { because: problem })
    this.#listenProblem = problem
  }

  /**
   * Runs every second: retries listeners that failed, and removes canaries' weight after a long time without
   * commands.
   */
  async checkEverySecond(): Promise<void> {
    const hosts = hostsOf(this.#routingState)
    await this.#certificates?.refresh(hosts, replicated(this.#routingState).length > 0)
    const isFirst = this.#hasHttps(hosts) && !this.#dataPlane.addresses.has("https")
    if (this.#listenProblem !== undefined || isFirst) await this.listen()
    if (this.#discovery.members) await this.#followMembers()
    if (this.#deadMan === undefined || this.#isSilent) return
    const deadMan = this.#deadMan
    await this.#queue.run(async () => {
      if (performance.now() - this.#lastContactAt < deadMan) return
      this.#isSilent = true
      this.#outdated = new Set(replicated(this.#routingState))
      await this.#dataPlane.apply(this.#effective())
      this.#log("error", "lost contact with the control plane: routing all traffic to the stable pools", {})
    })
  }

  /** Notes a command. After a long silence, this makes the last table effective again. */
  noteContact(): void {
    this.#lastContactAt = performance.now()
    if (!this.#isSilent) return
    this.#isSilent = false
    this.#log("info", "the control plane is reachable again: restored the latest routing table", {})
    void this.#queue.run(() => this.#dataPlane.apply(this.#effective())).catch(() => undefined)
  }

  /** Sets the table of a standalone router. */
  async setOwnTable(table: (generation: number) => TableUpdate): Promise<void> {
    const generation = Math.max(0, ...Object.values(this.#routingState.apps).map((one) => one.generation)) + 1
    await this.setTable(table(generation))
  }

  fence(app: string, epoch: number): Promise<void> {
    return this.#queue.run(async () => {
      this.#routingState = raiseFence(this.#routingState, app, epoch)
      await this.#save()
    })
  }

  setTable(command: TableUpdate): Promise<void> {
    return this.#queue.run(async () => {
      const before = allRoutes(this.#routingState)
      const next = replaceTable(this.#routingState, command)
      const prepared = await this.#dataPlane.prepare(this.#wanted(next))
      this.#routingState = withPorts(next, prepared.addresses)
      for (const { route } of command.routes) this.#outdated.delete(route)
      // Health checks come before the table: a new instance gets no requests until it has passed.
      await this.#health.setRoutes(this.#effective())
      await this.#health.awaitFirstChecks(command.routes)
      await this.#pause(command, before)
      // Traffic moves while the state is being saved, so that a full disk cannot delay it.
      const saved = this.#save().then(
        () => undefined,
        (error: unknown) => error,
      )
      await prepared.commit(this.#effective())
      this.#degraded = undefined
      this.#logShares(before)
      this.#noteListenProblems([...prepared.failed.values()])
      const problem = await saved
      if (problem !== undefined) throw problem
    })
  }

  release(command: Fence, instance: string, deadlineMs: number | undefined): Promise<ReleaseResult> {
    return this.#queue.run(async () => {
      checkFence(this.#routingState, command)
      if (!isReleased(this.#routingState, instance)) {
        const weight = weightOf(instance, allRoutes(this.#routingState))
        const isOver =
          deadlineMs !== undefined && (await this.#dataPlane.weightlessFor(instance)) >= deadlineMs
        if (weight === 0 && isOver) await this.#dataPlane.cut(instance)
        const inFlight = await this.#dataPlane.inFlight(instance)
        const isEarly = performance.now() < this.#releasesFrom
        if (weight > 0 || inFlight > 0 || isEarly) return { released: false, weight, inFlight }
        this.#routingState = addTombstone(this.#routingState, command.app, instance)
        await this.#dataPlane.apply(this.#effective())
      }
      await this.#save()
      return { released: true }
    })
  }

  async #prepareWhatIsPossible(wanted: readonly WantedListener[]) {
    try {
      return { prepared: await this.#dataPlane.prepare(wanted), problems: [] }
    } catch {
      // At boot, each listener is opened separately, so that one busy address does not block the others.
    }
    const problems: string[] = []
    const possible: WantedListener[] = []
    for (const one of wanted) {
      try {
        const prepared = await this.#dataPlane.prepare([...possible, one])
        await prepared.abandon()
        possible.push(one)
      } catch (error) {
        problems.push(errorText(error))
      }
    }
    return { prepared: await this.#dataPlane.prepare(possible), problems }
  }

  /** The routes in effect: with discovered instances, and after too long without commands, without canaries. */
  #effective(): readonly RouteTable[] {
    const listed = allRoutes(this.#routingState)
    const now = performance.now()
    const routes = this.#discovery.resolve(listed, {
      now,
      isUnattended: now - this.#lastContactAt > unattendedAfter,
      isReleased: (app, id) => this.#routingState.tombstones[app]?.includes(id) ?? false,
    })
    this.#corrections = JSON.stringify(routes.filter((route, at) => route !== listed[at]))
    return routes.map((one) => (this.#isSilent || this.#outdated.has(one.route) ? allToStable(one) : one))
  }

  /** Holds new requests until instances that lose all weight have finished theirs. */
  async #pause({ routes, pauseMs }: TableUpdate, before: readonly RouteTable[]): Promise<void> {
    const after = allRoutes(this.#routingState)
    const pauses = new Map(routes.map((one) => [one.route, one.pauseMs ?? pauseMs ?? 0]))
    const losing = (route: string) => losers(route, before, after)
    const held = [...pauses].filter(([route, forMs]) => forMs > 0 && losing(route).length > 0)
    // In parallel, so that a route with a short pause does not wait for one with a long pause.
    await Promise.all(held.map(([route, forMs]) => this.#hold(route, losing(route), forMs)))
  }

  async #hold(route: string, losing: readonly string[], forMs: number): Promise<void> {
    await this.#dataPlane.hold([route], forMs + 1_000)
    const deadline = performance.now() + forMs
    while (performance.now() < deadline && (await this.#dataPlane.requestsOn(losing)) > 0) await sleep(5)
  }

  #wanted(routingState: RoutingState): readonly WantedListener[] {
    const routes = allRoutes(routingState)
    const own = routes.map(({ route, listen, plain }) => ({
      route,
      listen,
      port: routingState.ports[route],
      ...(plain ? { plain } : {}),
    }))
    const former = routes.flatMap(({ route, formerListen: listen }) =>
      listen === undefined || own.some((one) => portOf(one.listen) === portOf(listen))
        ? []
        : [{ route: formerListenerOf(route), listen, port: undefined, isOptional: true }],
    )
    const { http, https, ipv6 = [] } = this.#shared
    const hosts = hostsOf(routingState)
    const ofHosts = { port: undefined, shared: true }
    const shared = [
      ...(http !== undefined && hosts.length > 0
        ? [{ ...ofHosts, route: "http", listen: http, plain: true }]
        : []),
      ...(https !== undefined && this.#hasHttps(hosts)
        ? [{ ...ofHosts, route: "https", listen: https }]
        : []),
    ]
    const overIpv6 = shared
      .filter(({ route }) => ipv6.includes(route))
      .map((one) => ({
        ...one,
        route: `${one.route}6`,
        listen: `[::]:${portOf(one.listen)}`,
        isOptional: true,
        ipv6Only: true,
      }))
    return [...own, ...shared, ...overIpv6, ...former]
  }

  #hasHttps(hosts: readonly string[]): boolean {
    return this.#shared.https !== undefined && this.#certificates?.covers(hosts) === true
  }

  async #save(): Promise<void> {
    if (this.#saved === this.#routingState) return
    const routingState = this.#routingState
    try {
      await this.#file.save(routingState)
    } catch (error) {
      const because = errorText(error)
      this.#unsaved = `the state cannot be written: ${because}`
      this.#log("error", "the routing change was applied but could not be saved", { because })
      throw new RpcError(
        "not-saved",
        `the routing change was applied but not saved: ${because}; free disk space and retry`,
      )
    }
    this.#saved = routingState
    this.#unsaved = undefined
  }
}

const replicated = (routingState: RoutingState): readonly string[] =>
  allRoutes(routingState).flatMap(({ route, routers }) => (routers ? [route] : []))

const hostsOf = (routingState: RoutingState): readonly string[] =>
  allRoutes(routingState).flatMap(({ hosts }) => hosts ?? [])

/** Instances of a route that lose their weight on all routes. */
const losers = (
  route: string,
  before: readonly RouteTable[],
  after: readonly RouteTable[],
): readonly string[] =>
  before
    .filter((one) => one.route === route)
    .flatMap(({ pools }) => pools.flatMap(({ instances }) => instances.map(({ id }) => id)))
    .filter((id) => weightOf(id, before) > 0 && weightOf(id, after) === 0)
