import { endpointOf } from "../../core/responses/endpoint-name.ts"
import {
  type AnonymousRequest,
  assetExtension,
  isPlain,
  isRepeatable,
} from "../../core/responses/repeatable.ts"
import { headerValue } from "../http/headers.ts"
import type { RequestHead } from "../http/request-head.ts"
import type { ResponseHead } from "../http/response-head.ts"
import type { Origin } from "../http/write-head.ts"
import { isAnonymous } from "../samples/anonymous-access.ts"
import { copyOf } from "./copy-of.ts"
import { typeFeature } from "./response-features.ts"
import { hashOf } from "./sightings.ts"

type Entry = AnonymousRequest & {
  /** The user agents that have sent it; a scheduler with many addresses has one. */
  readonly clients: Set<number>
  /** The clients whose request did not look like the opening of a personal link. */
  readonly witnesses: Set<number>
  requests: number
  at: number
}

const limits = {
  /** A personal link is opened by its owner's devices, and by mail scanners and link previews. */
  clients: 10,
  witnesses: 3,
  perEndpoint: 10,
  popular: 300,
  others: 2_000,
  perSecond: 100,
  ageMs: 24 * 3_600_000,
  /** A long poll or an expensive report is no request to repeat. */
  responseMs: 2_000,
}

/** Remembers the anonymous GET requests that their clients show to be public, for rehearsals. They stay in memory. */
export class PopularRequests {
  readonly #popular = new Map<string, Entry & { readonly endpoint: string }>()
  readonly #others = new Map<string, Entry>()
  /** The witnesses of all items of a list, such as `/products/17`. */
  readonly #lists = new Map<string, Set<number>>()
  #second = 0
  #seen = 0

  see(request: RequestHead, origin: Origin, response: ResponseHead, ms: number, now: number): void {
    const { status } = response
    const isServed = (status >= 200 && status < 400) || status === 401 || status === 403
    if (request.method !== "GET" || !isServed || ms > limits.responseMs || !this.#isDue(now)) return
    const { target } = request
    if (origin.isMirrored || assetExtension(target) || !isAnonymous(request) || !isRepeatable(target)) return
    const key = `${target} ${request.host} ${origin.isSecure} ${headerValue(request.headers, "origin") === undefined}`
    const entry = this.#popular.get(key) ?? this.#others.get(key) ?? this.#add(key, request, origin)
    entry.requests += 1
    entry.at = now
    if (this.#popular.has(key)) return
    const client = hashOf(headerValue(request.headers, "user-agent") ?? "")
    entry.clients.add(client)
    const isWitness = looksPublic(request, response)
    if (isWitness) entry.witnesses.add(client)
    const needed = isFromSite(request) && isJson(response) ? limits.witnesses : limits.clients
    const isListed = isWitness && this.#seeItem(request, client) >= needed
    if (isListed || entry.clients.size >= limits.clients || entry.witnesses.size >= limits.witnesses)
      this.#promote(key, entry, now)
  }

  /** The most frequent first. */
  list(now: number): readonly AnonymousRequest[] {
    return [...this.#popular.values()]
      .filter(({ at }) => now - at < limits.ageMs)
      .sort((a, b) => b.requests - a.requests)
      .map(({ target, headers }) => ({ target, headers }))
  }

  /** Returns the number of witnesses of the list, or 0 unless the path ends in a number that anyone can guess. */
  #seeItem({ target, host }: RequestHead, client: number): number {
    const list = /^([^?]*\/)\d+\/?$/.exec(target)?.[1]
    if (list === undefined || !isPlain(target)) return 0
    if (this.#lists.size >= limits.others) this.#lists.clear()
    const key = copyOf(`${list} ${host}`)
    const witnesses = this.#lists.get(key) ?? new Set()
    if (witnesses.size < limits.clients) this.#lists.set(key, witnesses.add(client))
    return witnesses.size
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
      witnesses: new Set<number>(),
      target: copyOf(request.target),
      headers: headersOf(request, origin),
      requests: 0,
      at: 0,
    }
    this.#others.set(copyOf(key), entry)
    return entry
  }

  /** A full list or endpoint gives up an entry that has expired, or else its rarest one. */
  #promote(key: string, entry: Entry, now: number): void {
    this.#others.delete(key)
    const endpoint = endpointOf("GET", entry.target)
    const same = [...this.#popular].filter(([, other]) => other.endpoint === endpoint)
    const isCrowded = same.length >= limits.perEndpoint
    if (isCrowded || this.#popular.size >= limits.popular) {
      const worth = ([, { at, requests }]: readonly [string, Entry]): number =>
        now - at < limits.ageMs ? requests : 0
      const [rarest] = (isCrowded ? same : [...this.#popular]).reduce((a, b) => (worth(b) < worth(a) ? b : a))
      this.#popular.delete(rarest)
    }
    this.#popular.set(copyOf(key), { ...entry, endpoint })
  }
}

/** A personal link comes from outside the site, and opens a page or a file, or has a code in it. */
const looksPublic = (request: RequestHead, response: ResponseHead): boolean =>
  request.target === "/" ||
  isFromSite(request) ||
  ((response.status >= 400 || isJson(response)) && isPlain(request.target))

const isFromSite = ({ host, headers }: RequestHead): boolean =>
  headerValue(headers, "sec-fetch-site") === "same-origin" ||
  (host !== undefined && headerValue(headers, "referer")?.split("/")[2] === host)

const isJson = (response: ResponseHead): boolean => typeFeature(response) === "type:JSON"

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
