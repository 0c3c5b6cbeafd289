import { type AnonymousRequest, assetExtension, isRepeatable } from "../../core/responses/repeatable.ts"
import { headerValue } from "../http/headers.ts"
import type { RequestHead } from "../http/request-head.ts"
import type { Origin } from "../http/write-head.ts"
import { isAnonymous } from "../samples/anonymous-access.ts"
import { copyOf } from "./path-segments.ts"
import { hashOf } from "./sightings.ts"

type Entry = {
  readonly clients: Set<number>
  /** The latest distinct targets. */
  targets: readonly string[]
  readonly headers: AnonymousRequest["headers"]
  requests: number
  at: number
}

const limits = {
  /** A link that was mailed to one user is opened by that user, and perhaps by a mail scanner. */
  clients: 3,
  targets: 10,
  popular: 200,
  others: 1_000,
  reported: 300,
  perSecond: 100,
  ageMs: 24 * 3_600_000,
  /** A long poll or an expensive report is no request to repeat. */
  responseMs: 2_000,
}

/** Remembers the anonymous GET requests that several clients have made, for rehearsals. They stay in memory. */
export class PopularRequests {
  readonly #popular = new Map<string, Entry>()
  readonly #others = new Map<string, Entry>()
  #second = 0
  #seen = 0

  see(request: RequestHead, origin: Origin, status: number, ms: number, now: number): void {
    const isServed = (status >= 200 && status < 400) || status === 401 || status === 403
    if (request.method !== "GET" || !isServed || ms > limits.responseMs || !this.#isDue(now)) return
    const { target } = request
    if (origin.isMirrored || assetExtension(target) || !isAnonymous(request) || !isRepeatable(target)) return
    // Short numbers name the items of a list, such as products, and can be guessed anyway.
    const key = `${target.replace(/\d+/g, "0")} ${request.host} ${headerValue(request.headers, "origin") === undefined}`
    const entry = this.#popular.get(key) ?? this.#others.get(key) ?? this.#add(key, request, origin)
    entry.requests += 1
    entry.at = now
    if (!entry.targets.includes(target))
      entry.targets = [...entry.targets.slice(1 - limits.targets), copyOf(target)]
    if (entry.clients.size >= limits.clients) return
    entry.clients.add(clientOf(request, origin))
    if (entry.clients.size >= limits.clients) this.#promote(key, entry, now)
  }

  /** The most frequent first. */
  list(now: number): readonly AnonymousRequest[] {
    return [...this.#popular.values()]
      .filter(({ at }) => now - at < limits.ageMs)
      .sort((a, b) => b.requests - a.requests)
      .flatMap(({ targets, headers }) =>
        targets.map((target, rank) => ({ request: { target, headers }, rank })),
      )
      .sort((a, b) => a.rank - b.rank)
      .slice(0, limits.reported)
      .map(({ request }) => request)
  }

  #isDue(now: number): boolean {
    const second = Math.floor(now / 1_000)
    this.#seen = second === this.#second ? this.#seen + 1 : 1
    this.#second = second
    return this.#seen <= limits.perSecond
  }

  #add(key: string, request: RequestHead, origin: Origin): Entry {
    if (this.#others.size >= limits.others) this.#others.clear()
    const entry = {
      clients: new Set<number>(),
      targets: [],
      headers: headersOf(request, origin),
      requests: 0,
      at: 0,
    }
    this.#others.set(copyOf(key), entry)
    return entry
  }

  /** A full list gives up an entry that has expired, or else its rarest one. */
  #promote(key: string, entry: Entry, now: number): void {
    this.#others.delete(key)
    if (this.#popular.size >= limits.popular) {
      const worth = ([, { at, requests }]: readonly [string, Entry]): number =>
        now - at < limits.ageMs ? requests : 0
      const [rarest] = [...this.#popular].reduce((a, b) => (worth(b) < worth(a) ? b : a))
      this.#popular.delete(rarest)
    }
    this.#popular.set(copyOf(key), entry)
  }
}

/** Behind a proxy that is not trusted, all clients have one address. */
const clientOf = ({ headers }: RequestHead, { address }: Origin): number =>
  hashOf(`${address} ${headerValue(headers, "x-forwarded-for")} ${headerValue(headers, "user-agent")}`)

/** Only headers that choose a site or a format; none of them describes the client. */
function headersOf(
  { host, headers }: RequestHead,
  { listener, isSecure }: Origin,
): AnonymousRequest["headers"] {
  const kept = {
    host: host ?? listener,
    accept: headerValue(headers, "accept"),
    origin: headerValue(headers, "origin"),
    "x-forwarded-proto": isSecure ? "https" : "http",
  }
  return Object.fromEntries(
    Object.entries(kept).flatMap(([name, value]) =>
      value !== undefined && value.length <= 300 ? [[name, copyOf(value)]] : [],
    ),
  )
}
