import { createHash } from "node:crypto"
import type { RouteTable } from "../../protocol/route-table.ts"
import { headerValue } from "../http/headers.ts"
import type { RequestHead } from "../http/request-head.ts"
import { cookieValue } from "../proxy/pool-selection.ts"
import { domainOf, setCookieLines, sharedDomains } from "./cookie-scope.ts"

/** The content of the release cookie. */
export type Pin = {
  /** The pool that served the browser's last page. */
  readonly pool: string
  /** The browser's random id; undefined unless the current rollout issued it. */
  readonly id: string | undefined
  /** Whether it proves that the browser used the pool. Any other pin holds only while the pool has traffic. */
  readonly isProof: boolean
}

export const digest = (text: string, length = 8): string =>
  createHash("sha256").update(text).digest("hex").slice(0, length)
const cookieFormat = /^([\da-f]{8}|[\da-f]{32})(?:\.([\da-f]{8})\.([\w-]{1,36}))?$/

/** Reads and writes a route's release cookie. It depends only on the table, so all workers agree. */
export class ReleasePins {
  /** Whether several pools share the traffic. */
  readonly isSplit: boolean
  /** Whether every page gets the cookie; otherwise a page only corrects the one that the browser has. */
  readonly marksPages: boolean
  readonly #name: string
  readonly #rollout: string
  readonly #withTraffic: ReadonlySet<string>
  readonly #proofs: ReadonlyMap<string, string>
  readonly #tokens: ReadonlyMap<string, Omit<Pin, "id">>
  readonly #until: ReadonlyMap<string, number>
  readonly #activeUntil: number
  readonly #domains: ReadonlyMap<string, string>

  constructor({ route, salt, pools, hosts = [], skew = [], pinsAtRest }: RouteTable) {
    this.#withTraffic = new Set(pools.flatMap(({ pool, weight }) => (weight > 0 ? [pool] : [])))
    this.isSplit = this.#withTraffic.size > 1
    this.marksPages = this.isSplit || pinsAtRest === true
    // Browsers share cookies between the ports of a host, so each route needs its own name.
    this.#name = `immunity-${digest(route)}`
    this.#rollout = digest(salt)
    // A pool without a key predates them, and its open tabs have nothing but the digest of its name.
    this.#proofs = new Map(
      skew.map(({ pool, key }) => [
        pool,
        key === undefined ? digest(pool) : digest(`${route} ${pool} ${key}`, 32),
      ]),
    )
    this.#tokens = new Map<string, Omit<Pin, "id">>([
      ...skew.map(({ pool }) => [digest(pool), { pool, isProof: false }] as const),
      ...[...this.#proofs].map(([pool, token]) => [token, { pool, isProof: true }] as const),
    ])
    this.#until = new Map(skew.map(({ pool, until }) => [pool, until ?? Number.POSITIVE_INFINITY]))
    const [, secondLast = 0] = [...this.#until.values()].sort((a, b) => Math.sign(b - a) || 0)
    this.#activeUntil = pinsAtRest ? Number.POSITIVE_INFINITY : secondLast
    this.#domains = sharedDomains(hosts)
  }

  /** False while only one release is reachable; the router then changes nothing. */
  isActive(now: number): boolean {
    return now < this.#activeUntil
  }

  isReachable(pool: string, now: number): boolean {
    return now < (this.#until.get(pool) ?? 0)
  }

  hasTraffic(pool: string): boolean {
    return this.#withTraffic.has(pool)
  }

  /** The reachable pools except this one, in the order of the table. */
  alternativesTo(pool: string | undefined, now: number): readonly string[] {
    return [...this.#until.keys()].filter((other) => other !== pool && this.isReachable(other, now))
  }

  /** Undefined if the request has no valid pin to a pool of this route. */
  read({ headers }: RequestHead): Pin | undefined {
    const header = headerValue(headers, "cookie")
    const match = header === undefined ? null : cookieFormat.exec(cookieValue(header, this.#name) ?? "")
    const known = match && this.#tokens.get(match[1] ?? "")
    if (!known) return undefined
    return { pool: known.pool, isProof: known.isProof, id: match[2] === this.#rollout ? match[3] : undefined }
  }

  /** The Set-Cookie lines that give the browser this pin; empty if it has it already. */
  write({ pool, id, isProof }: Pin, { host, headers }: RequestHead, isSecure: boolean): string {
    const token = (isProof ? this.#proofs.get(pool) : undefined) ?? digest(pool)
    const value = id === undefined ? token : `${token}.${this.#rollout}.${id}`
    const current = cookieValue(headerValue(headers, "cookie") ?? "", this.#name)
    if (value === current) return ""
    return setCookieLines({
      name: this.#name,
      value,
      domain: domainOf(this.#domains, host),
      // Browsers send Sec-Fetch headers only where they accept Secure, which reveals a proxy that terminates TLS.
      isSecure: isSecure || headerValue(headers, "sec-fetch-site") !== undefined,
      isReplacement: current !== undefined,
    })
  }
}
