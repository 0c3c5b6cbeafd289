import { hasSucceeded, isRefused } from "../../core/judge/usage/behaviour.ts"
import type { AppName, RegionName } from "../../core/model/ids.ts"
import type { Duration, Instant } from "../../core/model/time.ts"
import type { ReportedUse } from "../../core/responses/use.ts"
import { routeName } from "../../core/state/input.ts"
import type { RouterCounters } from "../../ports/counters.ts"

/** Far longer than a router lists a use, and than an application waits for its turn. */
const forgetAfter: Duration = 10 * 60_000
const maxWaiting = 1_000

/** Picks the new uses from each reading of the routers, and holds them until their application's next turn. */
export class UseInbox {
  /** By router start and route. */
  readonly #listed = new Map<string, { readonly ids: ReadonlySet<number>; readonly at: Instant }>()
  /** By route. */
  readonly #waiting = new Map<string, readonly ReportedUse[]>()
  readonly #compared = new Map<string, readonly string[]>()
  #firstReadAt: Instant | undefined

  /** Returns the routes on which a use has failed at an endpoint that is compared with its record. */
  read(routers: readonly RouterCounters[], now: Instant): ReadonlySet<string> {
    // Earlier uses may have been recorded before a restart.
    this.#firstReadAt ??= now
    const since = Math.max(this.#firstReadAt, now - forgetAfter)
    const failing = new Set<string>()
    for (const { boot, at: routerNow, routes } of routers)
      for (const [route, { uses }] of Object.entries(routes)) {
        if (!uses) continue
        const before = this.#listed.get(`${boot} ${route}`)?.ids
        this.#listed.set(`${boot} ${route}`, { ids: new Set(uses.map(({ id }) => id)), at: now })
        const fresh = uses
          .flatMap(({ id, ...use }) => (before?.has(id) ? [] : { ...use, at: use.at + now - routerNow }))
          .filter(({ at }) => at > since)
        this.#waiting.set(route, [...(this.#waiting.get(route) ?? []), ...fresh].slice(-maxWaiting))
        const failed = fresh.filter((use) => !hasSucceeded(use) || isRefused(use))
        if (failed.some(({ endpoint }) => this.#compared.get(route)?.includes(endpoint))) failing.add(route)
      }
    for (const [key, { at }] of this.#listed) if (at < since) this.#listed.delete(key)
    for (const [route, uses] of this.#waiting) if ((uses.at(-1)?.at ?? 0) < since) this.#waiting.delete(route)
    return failing
  }

  /** The uses of a region since the last call, oldest first, and by the control plane's clock. */
  take(app: AppName, region: RegionName): readonly ReportedUse[] {
    const route = routeName(app, region)
    const uses = this.#waiting.get(route) ?? []
    this.#waiting.delete(route)
    return uses.toSorted((a, b) => a.at - b.at)
  }

  /** The endpoints at which a region's latest release is still compared with its record. */
  comparedIn(app: AppName, region: RegionName): readonly string[] {
    return this.#compared.get(routeName(app, region)) ?? []
  }

  setCompared(app: AppName, region: RegionName, endpoints: readonly string[]): void {
    if (endpoints.length > 0) this.#compared.set(routeName(app, region), endpoints)
    else this.#compared.delete(routeName(app, region))
  }
}
