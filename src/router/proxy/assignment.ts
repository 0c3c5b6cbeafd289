import { headerValue } from "../http/headers.ts"
import type { RequestHead } from "../http/request-head.ts"
import type { ResponseHead } from "../http/response-head.ts"
import { Session } from "../sessions/session.ts"
import { isAsset } from "../skew/assets.ts"
import { asPrivate, isFingerprinted, mayBeStored, withoutValidators } from "../skew/caching.ts"
import type { Pin, ReleasePins } from "../skew/release-pins.ts"
import { isHtml, isPage, type RequestKind, requestKind } from "../skew/request-kind.ts"
import { isServerAction, maxActionBytes } from "../skew/server-action.ts"
import { type ClientIds, clientIdsOf } from "../usage/client-ids.ts"
import { stickyKey } from "./pool-selection.ts"
import { RecordedBody } from "./recorded-body.ts"
import type { Affinity, Chosen, Member, Route } from "./route.ts"
import { maySetStickyCookie } from "./sticky-cookie.ts"

/** A slower response to a tab without a cookie sets none, since another tab may have received one meanwhile. */
const maxAdoptionMs = 1_000

/** How one request is assigned to a pool, and the cookies that make the assignment last. */
export class Assignment {
  /** The unit of assignment: the sticky key or the browser's id in this rollout. Undefined: split per request. */
  readonly client: string | undefined
  /** The pool that served the page from which this request comes. */
  readonly pinnedPool: string | undefined
  readonly kind: RequestKind
  /** The request as it is forwarded. */
  readonly request: RequestHead
  /** Present for a request that may have to be sent to another release or instance. */
  readonly recordedBody: RecordedBody | undefined
  /** Undefined without `sticky: sessions`. */
  readonly session: Session | undefined
  /** Whether the current attempt goes to another release after a miss. */
  isFallback = false
  readonly #route: Route
  /** Undefined while only one release is reachable. */
  readonly #pins: ReleasePins | undefined
  readonly #pin: Pin | undefined
  readonly #at: number
  readonly #id: string | undefined
  readonly #key: string | undefined
  readonly #stickyCookie: string | undefined
  readonly #affinity: Affinity | undefined
  readonly #point: number
  readonly #redirectingPool: string | undefined
  readonly #isByWeight: boolean
  readonly #address: string | undefined
  readonly #divertedPool: string | undefined

  constructor(
    route: Route,
    head: RequestHead,
    address: string | undefined,
    newId: () => string,
    tick: number,
  ) {
    const { table } = route
    this.#at = route.pins ? Date.now() : 0
    const pins = route.pins?.isActive(this.#at) ? route.pins : undefined
    const { key, assign } = stickyKey(table.sticky, (name) => headerValue(head.headers, name), address, newId)
    if (table.sticky.by === "address") route.counters.sawAddress(address)
    this.#route = route
    this.#pins = pins
    this.#key = key
    this.#stickyCookie = assign
    this.#pin = pins && honouredPin(pins, route, head, this.#at)
    this.kind = route.pins ? requestKind(head) : "other"
    this.pinnedPool = this.#poolOfPage(head)
    this.#id = this.#browserId(newId)
    const session = route.sessionCookie && new Session(route, route.sessionCookie, head, address)
    this.session = session
    this.#affinity = key !== undefined && table.affinity ? { key } : session?.affinity
    const unit = key ?? this.#id
    const point = session?.point ?? (unit === undefined ? route.nextPoint() : route.pointOf(unit))
    if (unit === undefined && !this.#affinity)
      this.#redirectingPool = route.counters.endpoints.split?.redirectingPool(head.target)
    this.#address = address
    // The canary's share begins at 0.
    this.#point = this.#isFirstUser(head, point, tick) ? 0 : point
    const ownPool = session?.binding?.member?.pool ?? this.#pin?.pool
    const { diversion } = route
    this.#divertedPool = diversion?.takes(this.clientIds(head), ownPool) ? diversion.pool : undefined
    this.#isByWeight = this.#followsWeights()
    // A key that was generated for a request other than a page may never be sent back.
    const client = assign !== undefined && this.kind === "other" ? this.#id : unit
    this.client = session ? this.#clientWith(session) : client
    this.request = this.#mayHaveOtherPage() ? withoutValidators(head) : head
    const mayReplay = pins && table.pools.length > 1 && isServerAction(head)
    this.recordedBody = session?.recordedBody ?? (mayReplay ? new RecordedBody(maxActionBytes) : undefined)
  }

  /** Whether the weights of this rollout chose the pool of the current attempt. */
  get randomized(): boolean {
    return this.#isByWeight && !this.isFallback
  }

  /** A key that the router has just generated identifies nobody yet. */
  clientIds(head: RequestHead): ClientIds {
    const sentKey = this.#stickyCookie === undefined ? this.#key : undefined
    return clientIdsOf(head, this.#address, this.session?.binding?.id.toString() ?? sentKey)
  }

  /** Chooses an instance from the current table, so that a retry cannot reach a release that was rolled back. */
  choose(tried: readonly Member[], tick: number): Chosen {
    const route = this.#route
    const rescue = tried.length > 1
    const member = this.session?.pollingMember(this.pinnedPool, tried, tick)
    if (member) return { kind: "member", member }
    const finalPool = (route.diversion && this.#divertedPool) ?? this.session?.finalPool
    if (finalPool !== undefined)
      return route.choose(this.#point, tried, rescue, tick, finalPool, this.#affinity)
    if (this.pinnedPool !== undefined && route.pins?.isReachable(this.pinnedPool, Date.now())) {
      const chosen = route.choose(this.#point, tried, rescue, tick, this.pinnedPool, this.#affinity)
      if (chosen.kind === "member" || chosen.full) return chosen
    }
    return route.choose(this.#point, tried, rescue, tick, this.#forcedPool(), this.#affinity)
  }

  /** Whether the response is discarded, because another instance may hold the request's session. */
  searchesOn(response: ResponseHead, member: Member, tried: readonly Member[], tick: number): boolean {
    const { session } = this
    if (!session?.isMiss(response, member)) return false
    return session.pollingMember(this.pinnedPool, tried, tick) !== undefined
  }

  /** Lets the route learn where its pages are, and whether a cache may serve them. */
  observe(response: ResponseHead): void {
    if (this.#showsPage(response)) this.#route.pageLoads.observe(this.request, response)
  }

  /** The Set-Cookie lines for a response from this pool. */
  cookies(response: ResponseHead, pool: string, isSecure: boolean): string {
    const { sticky } = this.#route.table
    const line = this.#stickyCookie
    const own =
      line && sticky.by === "cookie" && maySetStickyCookie(sticky.name, this.request, response) ? line : ""
    if (!this.#pins || !this.#setsPin(response, pool, this.#pins)) return own
    return (
      own +
      this.#pins.write({ pool, id: this.#id, isProof: !isBehindCache(this.#route) }, this.request, isSecure)
    )
  }

  /** The Set-Cookie lines that keep a session on this instance. `response`: as the client will receive it. */
  sessionCookies(response: ResponseHead, member: Member, isSecure: boolean): string {
    return this.session && !this.isFallback
      ? this.session.cookies(response, member, this.#point, isSecure)
      : ""
  }

  /** Shared caches must store neither the router's cookies nor a response that depends on the release. */
  withCacheControl(response: ResponseHead, pool: string, cookies: string): ResponseHead {
    // During maintenance, only operators get a response from an instance.
    if (cookies !== "" || this.#route.table.maintenance !== undefined) return asPrivate(response)
    const pins = this.#pins
    if (!pins) return response
    const dependsOnRelease =
      pins.isSplit || !pins.hasTraffic(pool) || (pins.marksPages && this.#showsPage(response))
    return dependsOnRelease && mayBeStored(this.request, response) && !isFingerprinted(this.request, response)
      ? asPrivate(response)
      : response
  }

  #isFirstUser(head: RequestHead, point: number, tick: number): boolean {
    const route = this.#route
    const { firstUser } = route
    // Only a pin keeps the requests of that page on the canary.
    if (!firstUser?.isNeeded || !this.#pins || this.kind !== "navigation") return false
    const key = this.#key
    const browser = this.session?.binding?.id.toString() ?? key ?? this.#id
    if (browser === undefined || !this.clientIds(head).isBrowser) return false
    const pool = (key === undefined ? undefined : route.forcedPool(key)) ?? route.poolAt(point, tick)
    return firstUser.takes(browser, pool)
  }

  #setsPin(response: ResponseHead, pool: string, pins: ReleasePins): boolean {
    if (this.pinnedPool !== undefined) {
      const isAdopted = !this.#pin && pool === this.pinnedPool
      return isAdopted && Date.now() - this.#at < maxAdoptionMs && !isFingerprinted(this.request, response)
    }
    // The target of a redirect may exist in this release only.
    if (this.#isRedirectedWithoutId(response)) return true
    if (this.kind !== "service-worker" && !this.#showsPage(response)) return false
    if (pins.marksPages) return true
    const held = pins.read(this.request)
    return held?.isProof === true && held.pool !== pool && pins.isReachable(held.pool, this.#at)
  }

  #isRedirectedWithoutId({ status, headers }: ResponseHead): boolean {
    if (this.#id === undefined || this.#pin?.id !== undefined || status < 300 || status >= 400) return false
    const location = headerValue(headers, "location")
    const host = location && /^(?:https?:)?\/\/([^/?]*)/.exec(location)?.[1]
    return location !== undefined && (host === undefined || host === this.request.host)
  }

  #showsPage(response: ResponseHead): boolean {
    return this.kind !== "other" && isPage(response) && (isHtml(response) || !isAsset(this.request))
  }

  /** While traffic is split, a page without a cookie was loaded before, so it came from the stable pool. */
  #poolOfPage(head: RequestHead): string | undefined {
    if (!this.#pins || this.kind === "navigation" || this.kind === "service-worker") return undefined
    const { table, pageLoads } = this.#route
    // Navigations cannot carry a custom header, so a pin that took precedence would disable this setting.
    if (
      table.sticky.by === "header" &&
      headerValue(head.headers, table.sticky.name.toLowerCase()) !== undefined
    )
      return undefined
    if (this.#pin) return this.#pin.pool
    const isOldTab = this.#pins.isSplit && pageLoads.sent(head, this.kind === "dependent-page")
    return isOldTab ? (table.stable ?? undefined) : undefined
  }

  #browserId(newId: () => string): string | undefined {
    if (!this.#pins?.isSplit) return undefined
    return this.#pin?.id ?? (this.kind !== "other" && this.pinnedPool === undefined ? newId() : undefined)
  }

  #forcedPool(): string | undefined {
    if (this.#key !== undefined) return this.#route.forcedPool(this.#key)
    // A retry must not follow the redirect of a release that has lost its traffic since.
    return this.#route.counters.endpoints.split && this.#redirectingPool
  }

  /** As without sessions, a tab from before the rollout is no client, so that it is left out of the comparison. */
  #clientWith(session: Session): string | undefined {
    if (session.sid !== undefined) return session.sid
    const isSticky = session.binding !== undefined || this.#id !== undefined
    return isSticky && this.#isByWeight ? session.clientAt(this.#point) : undefined
  }

  #followsWeights(): boolean {
    // An Engine.IO session was assigned, and counted, at its handshake.
    if (this.session?.sid !== undefined || this.#divertedPool !== undefined) return false
    if (this.session?.finalPool !== undefined) return true
    return this.#forcedPool() === undefined && (this.pinnedPool === undefined || this.#id !== undefined)
  }

  /** Whether the browser may have cached this page from a release other than the one that serves it now. */
  #mayHaveOtherPage(): boolean {
    if (!this.#pins || (this.kind !== "navigation" && this.kind !== "service-worker")) return false
    return this.#pins.alternativesTo(this.#pin?.pool, this.#at).length > 0
  }
}

/** Behind a cache, a pin must end with its pool's traffic: the router would not see the page that ends it. */
const isBehindCache = ({ pageLoads, table }: Route): boolean => pageLoads.isCached && !table.pinsAtRest

function honouredPin(pins: ReleasePins, route: Route, head: RequestHead, now: number): Pin | undefined {
  const pin = pins.read(head)
  if (!pin || !pins.isReachable(pin.pool, now)) return undefined
  return pins.hasTraffic(pin.pool) || (pin.isProof && !isBehindCache(route)) ? pin : undefined
}
