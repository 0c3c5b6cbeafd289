import { RecentMap } from "../endpoints/recent-map.ts"
import { hashOf } from "../endpoints/sightings.ts"
import type { RequestHead } from "../http/request-head.ts"
import type { Origin } from "../http/write-head.ts"
import { hostName } from "./host-names.ts"
import { claimedScheme, visitorOf } from "./https-redirect.ts"

/** Browsers follow 16 or 20 redirects without a pause. Monitors and scanners do not repeat a request so quickly. */
const loop = { redirects: 6, withinMs: 4_000 }
const rememberedRequests = 500

type Request = Pick<RequestHead, "host" | "target" | "headers">

/** Recognizes visitors who use HTTPS at a proxy, and are redirected to HTTPS again because it forwards plain HTTP. */
export class RedirectLoops {
  #streaks: RecentMap<{ readonly since: number; count: number }> | undefined

  /** Records a redirect, and returns whether it is the one that shows a loop. */
  completesLoop(request: Request, origin: Origin, location: string, now: number): boolean {
    if (origin.isSecure || !mayHaveUsedHttps(request) || !isOwnHttpsUrl(request, location)) return false
    this.#streaks ??= new RecentMap(rememberedRequests)
    const key = hashOf(request.target, hashOf(visitorOf(request, origin)))
    const known = this.#streaks.get(key)
    const streak =
      known && now - known.since < loop.withinMs ? known : this.#streaks.set(key, { since: now, count: 0 })
    streak.count += 1
    return streak.count === loop.redirects
  }
}

/** Browsers send Sec-Fetch-Mode only over HTTPS. */
function mayHaveUsedHttps(request: Request): boolean {
  const scheme = claimedScheme(request)
  if (scheme !== undefined) return scheme === "https"
  return request.headers.some(({ lower }) => lower === "x-forwarded-for" || lower === "sec-fetch-mode")
}

function isOwnHttpsUrl({ host = "", target }: Request, location: string): boolean {
  const url = URL.parse(location)
  return url?.protocol === "https:" && url.hostname === hostName(host) && url.pathname + url.search === target
}
