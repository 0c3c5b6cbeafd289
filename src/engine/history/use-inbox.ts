import { hasSucceeded, isRefused } from "../../core/judge/usage/behaviour.ts"
import { plusCounts } from "../../core/model/counts.ts"
import type { AppName, RegionName } from "../../core/model/ids.ts"
import type { RepeatResult } from "../../core/model/repeats.ts"
import type { Counts } from "../../core/model/signals.ts"
import type { Duration, Instant } from "../../core/model/time.ts"
import { serverErrors } from "../../core/responses/outcomes.ts"
import { type ReportedUse, unnamedEndpoint } from "../../core/responses/use.ts"
import { routeName } from "../../core/state/input.ts"
import type { RouterCounters } from "../../ports/counters.ts"

/** Far longer than a router lists a use, and than an application waits for its turn. */
const forgetAfter: Duration = 10 * 60_000
const maxWaiting = 1_000

type Reports = {
  readonly uses: readonly ReportedUse[]
  /** All failures by endpoint, of which the uses may be a sample. */
  readonly failed: Counts
  readonly repeated: RepeatResult | undefined
}

type Waiting = Reports & { readonly at: Instant }
type Listed = { readonly ids: ReadonlySet<number>; readonly failedAt: Counts; readonly at: Instant }

const nothing: Reports = { uses: [], failed: {}, repeated: undefined }

const growthOf = (before: Counts, after: Counts): Counts =>
  Object.fromEntries(
    Object.entries(after)
      .map(([endpoint, count]) => [endpoint, count - (before[endpoint] ?? 0)] as const)
      .filter(([, count]) => count > 0),
  )

/** Picks the new uses from each reading of the routers, and holds them until their application's next turn. */
export class UseInbox {
  /** By router start and route. */
  readonly #listed = new Map<string, Listed>()
  /** By route. */
  readonly #waiting = new Map<string, Waiting>()
  readonly #compared = new Map<string, readonly string[]>()
  readonly #experimenting = new Set<string>()
  #firstReadAt: Instant | undefined

  /** Returns the routes that should be read again soon, because a use has failed or an experiment is running. */
  read(routers: readonly RouterCounters[], now: Instant): ReadonlySet<string> {
    // Earlier uses may have been recorded before a restart.
    this.#firstReadAt ??= now
    const since = Math.max(this.#firstReadAt, now - forgetAfter)
    const failing = new Set<string>()
    for (const { boot, at: routerNow, routes } of routers)
      for (const [route, { uses = [], failedAt = {}, repeated }] of Object.entries(routes)) {
        if (this.#experimenting.has(route)) failing.add(route)
        const before = this.#listed.get(`${boot} ${route}`)
        if (uses.length === 0 && !before) continue
        this.#listed.set(`${boot} ${route}`, { ids: new Set(uses.map(({ id }) => id)), failedAt, at: now })
        const fresh = uses
          .flatMap(({ id, ...use }) => (before?.ids.has(id) ? [] : { ...use, at: use.at + now - routerNow }))
          .filter(({ at }) => at > since)
        const known = this.#waiting.get(route) ?? nothing
        this.#waiting.set(route, {
          uses: [...known.uses, ...fresh].slice(-maxWaiting),
          failed: plusCounts(known.failed, growthOf(before?.failedAt ?? failedAt, failedAt)),
          repeated: repeated && repeated.round > (known.repeated?.round ?? 0) ? repeated : known.repeated,
          at: now,
        })
        if (fresh.some((use) => this.#isAlarming(route, use))) failing.add(route)
      }
    for (const all of [this.#listed, this.#waiting])
      for (const [key, { at }] of all) if (at < since) all.delete(key)
    return failing
  }

  /** A server error may open the comparison of any endpoint that has a name. */
  #isAlarming(route: string, use: ReportedUse): boolean {
    if (use.endpoint !== unnamedEndpoint && use.states.some(serverErrors)) return true
    return (
      (!hasSucceeded(use) || isRefused(use)) && this.#compared.get(route)?.includes(use.endpoint) === true
    )
  }

  /** The reports about a region since the last call. Its uses come oldest first, and by the control plane's clock. */
  take(app: AppName, region: RegionName): Reports {
    const route = routeName(app, region)
    const { uses, failed, repeated } = this.#waiting.get(route) ?? nothing
    this.#waiting.delete(route)
    return { uses: uses.toSorted((a, b) => a.at - b.at), failed, repeated }
  }

  setExperimenting(app: AppName, region: RegionName, isExperimenting: boolean): void {
    if (isExperimenting) this.#experimenting.add(routeName(app, region))
    else this.#experimenting.delete(routeName(app, region))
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
