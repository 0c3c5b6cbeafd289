import { followAccess } from "../../auth/access-file.ts"
import { userDirectoryIn } from "../../auth/users.ts"
import type { RouteSpec } from "../../core/state/effects.ts"
import { conflictOf, dashboardRoute, routedStatus } from "../../installation/dashboard-domain.ts"
import { dashboardApp } from "../../lib/dashboard-route.ts"
import { errorText } from "../../lib/error-text.ts"
import type { Agent } from "../../ports/agent.ts"
import type { DashboardDomain, DomainStatus } from "../../ports/dashboard-domain.ts"
import type { Router } from "../../ports/router.ts"
import type { UserDirectory } from "../../ports/users.ts"
import { routers } from "../../providers/router/index.ts"
import type { Basics } from "./basics.ts"

const tickMs = 1_000
/** Between two checks of a domain that is served. */
const recheckMs = 10_000
const timeoutMs = 5_000

/**
 * Keeps the router's route for the dashboard as access.json declares it. The router stores the route, so the name
 * stays reserved while the control plane is down.
 */
export class DomainPublisher implements DashboardDomain {
  readonly #basics: Basics
  readonly #token: string
  readonly #access: ReturnType<typeof followAccess>
  readonly #router: Router
  #users: { readonly domain: string | undefined; readonly directory: UserDirectory } | undefined
  #status: DomainStatus | undefined
  /** The setting that the router was last seen to follow; null: it has no route. */
  #applied: string | null | undefined

  constructor(basics: Basics, token: string) {
    this.#basics = basics
    this.#token = token
    this.#access = followAccess(basics.folders.access)
    this.#router = routers.embedded({ dir: basics.folders.router })
  }

  name(): string | undefined {
    return this.#access().domain ?? undefined
  }

  isRouted(): boolean {
    const { domain } = this.#access()
    return (
      typeof domain === "string" || (this.#applied !== null && (domain === null || Boolean(this.#applied)))
    )
  }

  status(): DomainStatus | undefined {
    return this.#status
  }

  users(): UserDirectory {
    const domain = this.name()
    if (!this.#users || this.#users.domain !== domain) {
      const directory = userDirectoryIn(this.#basics.folders.access, `${this.#token} ${domain}`)
      this.#users = { domain, directory }
    }
    return this.#users.directory
  }

  /** Runs until the control plane stops. `address`: where it listens. */
  async run(address: string, agent: Pick<Agent, "observe">): Promise<void> {
    const { clock, stopping } = this.#basics
    let checkedAt = Number.NEGATIVE_INFINITY
    while (!stopping.aborted) {
      const domain = this.name()
      const isChanged = this.#applied !== (domain ?? null)
      const pause = this.#status?.state === "served" ? recheckMs : 0
      if (this.isRouted() && (isChanged || clock.mono() - checkedAt >= pause)) {
        checkedAt = clock.mono()
        const isNew = domain === undefined || this.#status?.domain !== domain
        // Every call resets the router's dead-man timer, which must run out while its agent is gone.
        if (isNew || (await this.#responds(agent))) await this.#check(domain, address)
      }
      if (domain === undefined) this.#status = undefined
      await clock.sleep(tickMs, stopping)
    }
  }

  #responds(agent: Pick<Agent, "observe">): Promise<boolean> {
    return agent.observe([], this.#deadline()).then(
      () => true,
      () => false,
    )
  }

  async #check(domain: string | undefined, address: string): Promise<void> {
    const status = await this.#publish(domain, address).catch((error: unknown) =>
      unavailable(domain, `the router does not respond: ${errorText(error)}`),
    )
    if (status?.state === "unavailable" && JSON.stringify(status) !== JSON.stringify(this.#status))
      this.#basics.log.warn({ part: "dashboard" }, `its domain is unavailable: ${status.problem}`)
    this.#status = status
  }

  async #publish(domain: string | undefined, address: string): Promise<DomainStatus | undefined> {
    const state = await this.#router.state(this.#deadline())
    const conflict = domain === undefined ? undefined : conflictOf(domain, state)
    const routes = domain === undefined || conflict !== undefined ? [] : [dashboardRoute(domain, address)]
    const { epoch = 1, generation = 0, routes: present = [] } = state.apps[dashboardApp] ?? {}
    // Control planes that share a router would otherwise take the route from each other all the time.
    const isMoved = this.#applied === undefined && targetOf(present) !== targetOf(routes)
    const isOutdated = isMoved || present[0]?.hosts?.[0] !== routes[0]?.hosts?.[0]
    if (isOutdated) {
      const fence = { app: dashboardApp, epoch, generation: generation + 1 }
      const applied = await this.#router.setRoutes(fence, routes, this.#deadline())
      if (applied.kind === "refused") return unavailable(domain, applied.because)
    }
    this.#applied = domain ?? null
    if (conflict !== undefined) return unavailable(domain, conflict)
    return domain === undefined ? undefined : routedStatus(domain, state, this.#basics.clock.now())
  }

  #deadline(): AbortSignal {
    return AbortSignal.any([this.#basics.stopping, AbortSignal.timeout(timeoutMs)])
  }
}

const unavailable = (domain: string | undefined, problem: string): DomainStatus | undefined =>
  domain === undefined ? undefined : { domain, state: "unavailable", problem }

const targetOf = (routes: readonly RouteSpec[]): string | undefined =>
  routes[0]?.pools[0]?.instances[0]?.address
