import { randomUUID } from "node:crypto"
import { mkdirSync } from "node:fs"
import type { GroupId } from "../../core/model/ids.ts"
import type { Duration, Instant } from "../../core/model/time.ts"
import type { RouteSpec } from "../../core/state/effects.ts"
import { errorText } from "../../lib/error-text.ts"
import { KeyedQueue } from "../../lib/serial-queue.ts"
import type { RouterCounters } from "../../ports/counters.ts"
import type {
  Applied,
  Fence,
  Released,
  RouterCapabilities,
  RouterConnection,
  RouterState,
} from "../../ports/router.ts"
import {
  allRoutes,
  emptyTables,
  fenced,
  followed,
  type RoutingTables,
  refusalOf,
  replaced,
  staleFence,
  weightOf,
  withoutReleased,
} from "../router/routing-tables.ts"
import { loadRoutingState, StateWriter } from "../router/state-file.ts"
import type { Account } from "./account.ts"
import { ListenerRules } from "./listener-rules.ts"
import { readMemberId, settingsOf } from "./names.ts"
import { RouteCounters } from "./route-counters.ts"

/** Routes traffic through weighted target groups of an Application Load Balancer, which serves without the agent. */
export class LoadBalancer implements RouterConnection {
  readonly can: RouterCapabilities = {
    evenShares: false,
    keepsCounters: false,
    mirrors: "after",
    selections: ["sha256"],
    holdsRequests: false,
  }
  readonly rules: ListenerRules
  readonly #account: Account
  readonly #counters: RouteCounters
  readonly #writer: StateWriter
  readonly #queue = new KeyedQueue()
  readonly #boot = randomUUID()
  readonly #pollTimer: NodeJS.Timeout
  /** Saved before AWS is called, so that a new agent never restores older weights. */
  #tables: RoutingTables
  /** The routes that AWS has accepted, by application. */
  readonly #accepted = new Map<string, readonly RouteSpec[]>()
  /** Since when groups that are being released have had no weight. */
  readonly #idleSince = new Map<GroupId, Instant>()
  readonly #problems = new Map<string, string>()
  #lostState: string | undefined

  constructor(account: Account, dir: string) {
    mkdirSync(dir, { recursive: true, mode: 0o700 })
    const { routing, degraded } = loadRoutingState(dir, emptyTables)
    this.#tables = routing
    this.#lostState = degraded
    this.#account = account
    this.#writer = new StateWriter(dir)
    this.#counters = new RouteCounters(account)
    this.rules = new ListenerRules(account, () => allRoutes(this.#tables))
    this.#pollTimer = setInterval(() => this.#poll(), account.options.pollInterval).unref()
  }

  /** The group that has most of a route's traffic. */
  servingGroup(name: string): GroupId | undefined {
    const pools = allRoutes(this.#tables).find(({ route }) => route === name)?.pools ?? []
    return pools.toSorted((a, b) => b.weight - a.weight)[0]?.group
  }

  async fence(app: string, epoch: number): Promise<Applied> {
    const next = fenced(this.#tables, app, epoch)
    if ("kind" in next) return next
    if (next !== this.#tables) await this.#save(next)
    return { kind: "applied" }
  }

  setRoutes(fence: Fence, routes: readonly RouteSpec[]): Promise<Applied> {
    return this.#queue.run(fence.app, async () => {
      const refusal = refusalOf(this.#tables, fence, routes, routeProblem)
      if (refusal) return refusal
      for (const { route, platform } of routes) await this.rules.checkAllowed(ruleOf(platform), route)
      await this.#save(replaced(this.#tables, fence, routes))
      this.#lostState = undefined
      await this.#follow(fence.app)
      return { kind: "applied" }
    })
  }

  /**
   * Auto Scaling drains a single instance when it terminates it; deregistering it here would count as a failed
   * health check. A group is deleted without draining, so its members wait here after it has lost its weight.
   */
  async release(fence: Fence, id: string, drain: Duration): Promise<Released> {
    const late = staleFence(this.#tables, fence)
    if (late) throw new Error(`the router refused: ${late.because}`)
    if (this.#tables.released.includes(id)) return { kind: "released" }
    const weight = weightOf(this.#tables, id)
    const group = readMemberId(id)?.group
    if (weight > 0 || (group !== undefined && !this.#isDrained(fence.app, group, drain)))
      return { kind: "busy", weight, inFlight: 0 }
    await this.#save(withoutReleased(this.#tables, id))
    return { kind: "released" }
  }

  async state(): Promise<RouterState> {
    const apps = Object.entries(followed(this.#tables)).map(([app, table]) => [
      app,
      this.#isAccepted(app) ? table : { ...table, routes: this.#accepted.get(app) ?? [] },
    ])
    const hosts = [...this.#accepted.values()].flat().map(({ route, hosts = [] }) => [route, hosts[0]])
    const problems = [this.#lostState, this.#writer.problem, ...this.#problems.values()]
    return {
      pid: undefined,
      apps: Object.fromEntries(apps),
      listeners: Object.fromEntries(hosts.filter(([, host]) => host !== undefined)),
      inFlight: {},
      released: this.#tables.released,
      degraded: problems.filter((one) => one !== undefined).join("; ") || undefined,
    }
  }

  async counters(): Promise<RouterCounters> {
    const routes = this.#counters.read(allRoutes(this.#tables))
    return { boot: this.#boot, at: this.#account.options.clock.now(), routes }
  }

  async close(): Promise<void> {
    clearInterval(this.#pollTimer)
    await this.#queue.idle()
  }

  #isDrained(app: string, group: GroupId, drain: Duration): boolean {
    const { inventory, options } = this.#account
    if (!inventory.get(group)?.targetGroup || hasWeight(allRoutes(this.#tables), group)) return true
    if (!this.#isAccepted(app)) return false
    const since = this.#idleSince.get(group) ?? options.clock.now()
    this.#idleSince.set(group, since)
    // The nodes of a load balancer need a few seconds to follow a rule.
    return options.clock.now() - since >= drain + 2 * options.pollInterval
  }

  #isAccepted(app: string): boolean {
    const weights = (routes: readonly RouteSpec[] = []): string =>
      JSON.stringify(
        routes.map(({ route, pools }) => [route, pools.map(({ group, weight }) => [group, weight])]),
      )
    return weights(this.#accepted.get(app)) === weights(this.#tables.apps[app]?.routes)
  }

  async #follow(app: string): Promise<void> {
    const routes = this.#tables.apps[app]?.routes ?? []
    // An outage of one Region must not delay a rollback in another.
    const results = await Promise.allSettled(routes.map(({ platform }) => this.rules.sync(ruleOf(platform))))
    const failure = results.find((result) => result.status === "rejected")
    if (failure) throw failure.reason
    this.#accepted.set(app, routes)
    this.#problems.delete(app)
  }

  #poll(): void {
    for (const app of Object.keys(this.#tables.apps))
      if (!this.#queue.isBusy(app))
        this.#queue
          .run(app, () => this.#follow(app))
          .catch((error: unknown) => this.#problems.set(app, errorText(error)))
  }

  #save(tables: RoutingTables): Promise<void> {
    this.#tables = tables
    for (const group of this.#idleSince.keys())
      if (hasWeight(allRoutes(tables), group) || !this.#account.inventory.get(group))
        this.#idleSince.delete(group)
    return this.#writer.save(tables)
  }
}

const hasWeight = (routes: readonly RouteSpec[], id: GroupId): boolean =>
  routes.some(({ pools }) => pools.some(({ group, weight }) => group === id && weight > 0))

const ruleOf = (platform: RouteSpec["platform"]): string => settingsOf(platform)?.rule ?? ""

function routeProblem({ platform, pools }: RouteSpec): string | undefined {
  if (ruleOf(platform) === "")
    return "router: alb needs the ARN of a listener rule; set aws.rule in the region"
  const ungrouped = pools.find(({ group, weight }) => group === undefined && weight > 0)
  return ungrouped && `the pool ${ungrouped.pool} does not run on AWS; start the server with --compute aws`
}
