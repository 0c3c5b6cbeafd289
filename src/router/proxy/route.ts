import type { PoolTable, RouteTable } from "../../protocol/route-table.ts"
import { PollingSessions } from "../sessions/polling-sessions.ts"
import { SessionCookie } from "../sessions/session-cookie.ts"
import { PageLoads } from "../skew/page-loads.ts"
import { ReleasePins } from "../skew/release-pins.ts"
import { Diversion } from "../usage/diversion.ts"
import type { Counters, RouteCounters } from "./counters.ts"
import { FirstUser } from "./first-user.ts"
import { pointOf } from "./hash-point.ts"
import type { Instance } from "./instance.ts"
import type { Limits } from "./limits.ts"
import { cutOrder, evenPoints, poolAt } from "./pool-selection.ts"
import { RequestRules } from "./request-rules.ts"
import { type SelectionFunction, selections } from "./selection-functions.ts"
import { SlowStart } from "./slow-start.ts"
import { TrustedProxies } from "./trusted-proxies.ts"
import { usableMembers } from "./usable-instances.ts"

/** An instance as a member of one pool of one route. */
export type Member = {
  readonly pool: string
  readonly release: string | undefined
  readonly instance: Instance
  readonly counters: Counters
  /** It takes only its own sessions while the pool has another usable instance. */
  readonly sessionsOnly: boolean
}

/** Keeps a client on one instance of a pool. */
export type Affinity = {
  /** Ranks the instances. */
  readonly key: string
  /** The instance that holds the client's session, which takes precedence in its pool. */
  readonly instance?: string | undefined
  /** The key may stand for many clients, so a much less busy instance takes precedence. */
  readonly yieldsToLoad?: boolean
}

type Pool = PoolTable & { readonly members: readonly Member[] }

/** A request that waits for a swap. */
export type Held = { go(): void }

export type Chosen =
  | { readonly kind: "member"; readonly member: Member }
  /** No instance can take the request. `full`: one could, but has too many requests. */
  | { readonly kind: "nobody"; readonly full: boolean }

/** A route in use: the last applied table with its instances. */
export class Route {
  readonly name: string
  readonly app: string
  readonly counters: RouteCounters
  /** Undefined while version-skew protection is off. */
  pins: ReleasePins | undefined
  readonly pageLoads = new PageLoads()
  /** Undefined without `sticky: sessions`. */
  sessionCookie: SessionCookie | undefined
  readonly pollingSessions = new PollingSessions()
  /** The canary while it has traffic, or else the stable pool. */
  newestPool: string | undefined
  /** Undefined unless a canary shares the traffic. */
  firstUser: FirstUser | undefined
  /** Undefined outside of such an experiment. */
  diversion: Diversion | undefined
  /** Undefined unless the route names any. */
  proxies: TrustedProxies | undefined
  rules: RequestRules | undefined
  readonly #limits: Limits
  readonly #random: () => number
  readonly #nextPoint: () => number
  readonly #slowStart = new SlowStart()
  #table: RouteTable
  #ordered: readonly Pool[] = []
  #stable: Pool | undefined
  #always: ReadonlyMap<string, string> | undefined
  #selection: SelectionFunction = selections.hash
  #heldUntil = 0
  readonly #held = new Set<Held>()

  constructor(table: RouteTable, counters: RouteCounters, limits: Limits, random: () => number) {
    this.name = table.route
    this.app = table.route.split("/", 1)[0] ?? ""
    this.counters = counters
    this.#table = table
    this.#limits = limits
    this.#random = random
    this.#nextPoint = evenPoints(random())
  }

  get table(): RouteTable {
    return this.#table
  }

  /** Applies a table to all further requests. */
  apply(table: RouteTable, instanceOf: (id: string) => Instance, now: number): void {
    this.#table = table
    this.#slowStart.apply(table, now)
    this.pins = table.skew && new ReleasePins(table)
    this.diversion = Diversion.of(table)
    this.rules = RequestRules.of(table)
    this.firstUser = FirstUser.of(table, this.firstUser)
    this.pageLoads.setHosts(table.hosts ?? [])
    this.proxies = table.trustedProxies && new TrustedProxies(table.trustedProxies)
    if (table.sticky.by !== "address") this.counters.sawAddress(undefined)
    const pools = table.pools.map((pool): Pool => {
      const members = pool.instances.map(({ id, sessionsOnly }) => ({
        pool: pool.pool,
        release: pool.release,
        instance: instanceOf(id),
        counters: this.counters.of(pool.pool, id),
        sessionsOnly: sessionsOnly === true,
      }))
      return { ...pool, members }
    })
    this.#always =
      table.always && new Map(table.always.flatMap(({ pool, keys }) => keys.map((key) => [key, pool])))
    this.#selection = selections[table.selection ?? "hash"]
    this.counters.endpoints.apply(table, this.#limits.maxEndpoints)
    this.#ordered = cutOrder(pools, table.stable)
    this.#stable = pools.find((pool) => pool.pool === table.stable)
    this.newestPool = this.#ordered.find(({ weight }) => weight > 0)?.pool
    const members = pools.flatMap((pool) => pool.members)
    this.sessionCookie = table.sessions && new SessionCookie(table, members)
  }

  /** Holds new requests until `letGo`, or at the latest until this time. */
  hold(until: number): void {
    this.#heldUntil = until
  }

  /** The latest end of a new request's wait; undefined: it may go immediately. */
  heldUntil(now: number): number | undefined {
    if (this.#awaitsPool) return now + (this.#table.waitForPool ?? 0)
    return now < this.#heldUntil ? this.#heldUntil : undefined
  }

  get #awaitsPool(): boolean {
    const { pools, waitForPool, maintenance } = this.#table
    return pools.length === 0 && Boolean(waitForPool) && maintenance === undefined
  }

  /** Returns false when too many requests wait already. */
  wait(request: Held): boolean {
    if (this.#held.size >= this.#limits.mostHeld) return false
    this.#held.add(request)
    return true
  }

  leaveQueue(request: Held): void {
    this.#held.delete(request)
  }

  letGo(): void {
    this.#heldUntil = 0
    if (this.#awaitsPool) return
    const waiting = [...this.#held]
    this.#held.clear()
    for (const request of waiting) request.go()
  }

  /** The pool that is fixed for this user, regardless of weights. */
  forcedPool(key: string): string | undefined {
    return this.#always?.get(key)
  }

  /** The user's point in [0, 1), by the salt of the table. */
  pointOf(key: string): number {
    return this.#selection(this.#table.salt, key)
  }

  /** A point for a request without a user's key. */
  nextPoint(): number {
    return this.#nextPoint()
  }

  /**
   * Chooses an instance for a point in [0, 1). `tried`: instances that could not be reached; `rescue`:
   * prefers the stable pool over the rest of the chosen one. The stable pool's own users stay in it.
   */
  choose(
    point: number,
    tried: readonly Member[],
    rescue: boolean,
    now: number,
    forced?: string | undefined,
    affinity?: Affinity | undefined,
  ): Chosen {
    const pool =
      (forced === undefined ? undefined : this.#ordered.find((one) => one.pool === forced)) ??
      poolAt(this.#weighted(now), point)
    const order = rescue ? [this.#stable, pool] : [pool, this.#stable]
    let full = false
    for (const candidate of order) {
      if (!candidate) continue
      const isLast = candidate === this.#stable || this.#stable === undefined
      const chosen = this.#among(candidate, tried, isLast, now, affinity)
      if (chosen === "full") full = true
      else if (chosen) {
        if (pool && candidate !== pool && tried.length === 0) this.counters.fellBack(pool.pool)
        return { kind: "member", member: chosen }
      }
    }
    // Without a usable stable instance, a canary instance that looks unhealthy is better than none.
    const rest =
      !full && pool && pool !== this.#stable ? this.#among(pool, tried, true, now, affinity) : undefined
    if (rest && rest !== "full") return { kind: "member", member: rest }
    return { kind: "nobody", full }
  }

  /** The pool that the weights give to a point in [0, 1). */
  poolAt(point: number, now: number): string | undefined {
    return poolAt(this.#weighted(now), point)?.pool
  }

  /** Whether new instances, and with them perhaps a pool, still get less than their share of the traffic. */
  isRamping(now: number): boolean {
    return this.#slowStart.isActive(now)
  }

  /** The stable pool comes last, so it takes what a starting canary leaves. A full switch is not ramped. */
  #weighted(now: number): readonly Pool[] {
    const isRamping = this.#slowStart.isActive(now) && this.#stable !== undefined && this.#stable.weight > 0
    return isRamping ? this.#slowStart.ramp(this.#ordered, now) : this.#ordered
  }

  /** A usable instance of exactly this pool. */
  memberOf(name: string, now: number, affinity?: Affinity): Member | undefined {
    const pool = this.#ordered.find((one) => one.pool === name)
    const member = pool && this.#among(pool, [], false, now, affinity)
    return member === "full" ? undefined : member
  }

  /** The usable instances of the pools with traffic, and of a pool that open tabs still reach. */
  reachableMembers(pinnedPool: string | undefined, tried: readonly Member[], now: number): readonly Member[] {
    const isPinned = (pool: string) => pool === pinnedPool && this.pins?.isReachable(pool, Date.now())
    return this.#ordered.flatMap(({ pool, weight, members }) =>
      weight > 0 || isPinned(pool) ? usableMembers(members, untried(members, tried), true, now) : [],
    )
  }

  /** Of two random usable members, the one with fewer in-flight requests, unless the client has its own. */
  #among(
    pool: Pool,
    tried: readonly Member[],
    isLast: boolean,
    now: number,
    affinity?: Affinity,
  ): Member | "full" | undefined {
    const all = usableMembers(pool.members, untried(pool.members, tried), isLast, now)
    if (all.length === 0) return undefined
    const holder = affinity?.instance && all.find(({ instance }) => instance.id === affinity.instance)
    // Another instance would replace the session, so an overloaded one refuses the request instead.
    if (holder) return holder.instance.inFlight < this.#limits.mostInFlight ? holder : "full"
    const usable = this.#table.sessions ? openToNewClients(all) : all
    const own = affinity && highestRanked(usable, affinity.key)
    if (own && own.instance.inFlight < this.#limits.mostInFlight)
      if (!affinity.yieldsToLoad || !isMuchBusier(own, usable)) return own
    const at = Math.floor(this.#random() * usable.length)
    const other = (at + 1 + Math.floor(this.#random() * (usable.length - 1))) % usable.length
    const [first, second] = [usable[at], usable[other]]
    if (!first || !second) throw new Error("cannot choose from an empty list of instances")
    const less = this.#load(first, now) <= this.#load(second, now) ? first : second
    if (less.instance.inFlight < this.#limits.mostInFlight) return less
    return usable.find((member) => member.instance.inFlight < this.#limits.mostInFlight) ?? "full"
  }

  /** A starting instance often counts as busier than it is, but still relieves one that is much busier. */
  #load({ instance }: Member, now: number): number {
    const yields =
      this.#slowStart.isActive(now) && this.#random() > this.#slowStart.fractionOf(instance.id, now)
    return yields ? 2 * instance.inFlight + startingLoad : instance.inFlight
  }
}

/** The in-flight requests that a warm instance takes before an idle, starting one gets more than its fraction. */
const startingLoad = 4

/** Rendezvous hashing: all routers agree, and the loss of an instance moves only its own clients. */
const highestRanked = (members: readonly Member[], key: string): Member =>
  members.reduce((best, one) => (pointOf(one.instance.id, key) > pointOf(best.instance.id, key) ? one : best))

const untried = (members: readonly Member[], tried: readonly Member[]): readonly Member[] =>
  tried.length === 0
    ? members
    : members.filter((member) => !tried.some((one) => one.instance === member.instance))

function openToNewClients(members: readonly Member[]): readonly Member[] {
  const open = members.filter(({ sessionsOnly }) => !sessionsOnly)
  return open.length > 0 ? open : members
}

/** The parallel requests of one page, which do not make an instance busy. */
const pageLoad = 16

const isMuchBusier = ({ instance }: Member, members: readonly Member[]): boolean =>
  members.some((other) => instance.inFlight > 2 * other.instance.inFlight + pageLoad)
