import type { RouteTable } from "../../protocol/route-table.ts"
import { headerValue } from "../http/headers.ts"
import type { RequestHead } from "../http/request-head.ts"
import { pointOf } from "../proxy/hash-point.ts"
import { hostName } from "../proxy/host-names.ts"
import { cookieValue } from "../proxy/pool-selection.ts"
import { domainOf, setCookieLines, sharedDomains } from "../skew/cookie-scope.ts"
import { digest } from "../skew/release-pins.ts"

type Placed = { readonly pool: string; readonly instance: { readonly id: string } }

/** The content of the session cookie. */
export type Binding = {
  /** The client's random ID, which outlasts its sessions. */
  readonly id: number
  /** The instance that holds its session; undefined once that has left the table. */
  readonly member: Placed | undefined
}

const idCount = 2 ** 48
const cookieFormat = /^([\da-f]{12})\.([\da-f]{12})$/
const loopback = /^(?:(?:.+\.)?localhost|127(?:\.\d+){3}|\[::1\])$/
/** The application's cookie or token may outlive the browser's process, so this cookie must too. */
const maxAgeSeconds = 365 * 86_400

/** Reads and writes a route's session cookie. It depends only on the table, so all workers and replicas agree. */
export class SessionCookie {
  readonly #name: string
  readonly #members: ReadonlyMap<string, Placed>
  readonly #domains: ReadonlyMap<string, string>
  /** Rotates the IDs in each rollout, so that other clients are first each time. */
  readonly #offset: number

  constructor({ route, salt, hosts = [] }: RouteTable, members: readonly Placed[]) {
    this.#name = `immunity-session-${digest(route)}`
    this.#members = new Map(members.map((member) => [tokenOf(member), member]))
    this.#domains = sharedDomains(hosts)
    this.#offset = Math.floor(pointOf(salt, route) * idCount)
  }

  /** The client's point in [0, 1) in this rollout. */
  pointOf(id: number): number {
    return ((id + this.#offset) % idCount) / idCount
  }

  /** The ID with this point, so that a new session stays in the pool that was chosen for its first request. */
  idAt(point: number): number {
    return (Math.floor(point * idCount) - this.#offset + idCount) % idCount
  }

  read(request: RequestHead): Binding | undefined {
    const [, token, id] = cookieFormat.exec(this.#valueIn(request) ?? "") ?? []
    return token && id ? { id: Number.parseInt(id, 16), member: this.#members.get(token) } : undefined
  }

  /** The Set-Cookie lines that bind the client to this instance. */
  write(id: number, member: Placed, request: RequestHead, isSecure: boolean): string {
    const host = hostName(request.host ?? "")
    // Sec-Fetch headers reveal a proxy that terminates TLS, but are also sent to loopback over plain HTTP.
    const isBehindTls = headerValue(request.headers, "sec-fetch-site") !== undefined && !loopback.test(host)
    return setCookieLines({
      name: this.#name,
      value: `${tokenOf(member)}.${id.toString(16).padStart(12, "0")}`,
      domain: domainOf(this.#domains, host),
      isSecure: isSecure || isBehindTls,
      isReplacement: this.#valueIn(request) !== undefined,
      maxAgeSeconds,
    })
  }

  #valueIn({ headers }: RequestHead): string | undefined {
    return cookieValue(headerValue(headers, "cookie") ?? "", this.#name)
  }
}

/** Hides the instance's ID, which names the region and the rollout. */
const tokenOf = ({ instance }: Placed): string =>
  Math.floor(pointOf("session", instance.id) * idCount)
    .toString(16)
    .padStart(12, "0")
