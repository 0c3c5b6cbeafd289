import type { RequestHead } from "../http/request-head.ts"
import type { ResponseHead } from "../http/response-head.ts"
import { RecordedBody } from "../proxy/recorded-body.ts"
import type { Affinity, Member, Route } from "../proxy/route.ts"
import { bindsClient, browserKey } from "./binding-rules.ts"
import { type PollingRequest, pollingRequest, sidOfHandshake } from "./polling-sessions.ts"
import type { Binding, SessionCookie } from "./session-cookie.ts"

/** Engine.IO's default limit for a message is 1 MB. */
const maxPollingBytes = 2 ** 20
/** Limits the work that an invented session ID causes. */
const maxSearched = 32

/** The session of one request, on a route with `sticky: sessions`. */
export class Session {
  /** Undefined for a client without a session cookie. */
  readonly binding: Binding | undefined
  readonly affinity: Affinity | undefined
  /** Present if the request may have to be sent to several instances. */
  readonly recordedBody: RecordedBody | undefined
  readonly #route: Route
  readonly #cookie: SessionCookie
  readonly #request: RequestHead
  readonly #polling: PollingRequest | undefined
  /** The instance that is known to hold the Engine.IO session. */
  readonly #holder: string | undefined
  /** The instances that did not know the Engine.IO session; undefined unless it is searched for. */
  readonly #searched: string[] | undefined

  constructor(route: Route, cookie: SessionCookie, request: RequestHead, address: string | undefined) {
    this.#route = route
    this.#cookie = cookie
    this.#request = request
    this.binding = cookie.read(request)
    this.#polling = pollingRequest(request)
    const { sid } = this
    this.#holder = sid && route.pollingSessions.instanceOf(sid)
    this.#searched = sid !== undefined && this.#holder === undefined ? [] : undefined
    this.recordedBody = this.#searched && new RecordedBody(maxPollingBytes)
    const key = this.binding ? String(this.binding.id) : browserKey(request, address)
    this.affinity =
      key === undefined
        ? undefined
        : { key, instance: this.binding?.member?.instance.id, yieldsToLoad: !this.binding }
  }

  /** The Engine.IO session that the request continues. */
  get sid(): string | undefined {
    return this.#polling?.sid
  }

  /** Undefined for a client without a session cookie. */
  get point(): number | undefined {
    return this.binding && this.#cookie.pointOf(this.binding.id)
  }

  /** The same before and after the client at this point has received its cookie. */
  clientAt(point: number): string {
    return String(this.binding?.id ?? this.#cookie.idAt(point))
  }

  /** The session's pool if no newer one has traffic. A session never returns to an older release by weight or pin. */
  get finalPool(): string | undefined {
    const pool = this.binding?.member?.pool
    return pool === this.#route.newestPool ? pool : undefined
  }

  /** The next instance that may hold the Engine.IO session, in a pool with traffic or that of the request's page. */
  pollingMember(pinnedPool: string | undefined, tried: readonly Member[], tick: number): Member | undefined {
    if (this.sid === undefined) return undefined
    const members = this.#route.reachableMembers(pinnedPool, tried, tick)
    const searched = this.#searched
    if (!searched) return members.find(({ instance }) => instance.id === this.#holder)
    const remaining = members.filter(({ instance }) => !searched.includes(instance.id))
    return remaining.find(({ instance }) => instance.id === this.affinity?.instance) ?? remaining[0]
  }

  /** Notes a response. Returns true if the instance did not know the Engine.IO session and another may be tried. */
  isMiss({ status }: ResponseHead, { instance }: Member): boolean {
    const { sid } = this
    if (sid === undefined) return false
    if (status < 300) this.#route.pollingSessions.remember(sid, instance.id)
    if (status !== 400 || !this.#searched || !this.recordedBody?.isReplayable) return false
    return this.#searched.push(instance.id) < maxSearched
  }

  /** Learns a new Engine.IO session from the body of its handshake. */
  observeContent(content: Buffer, { instance }: Member): void {
    const sid = this.#polling && this.sid === undefined ? sidOfHandshake(content) : undefined
    if (sid !== undefined) this.#route.pollingSessions.remember(sid, instance.id)
  }

  /** The Set-Cookie lines for a response from this instance. */
  cookies(response: ResponseHead, member: Member, point: number, isSecure: boolean): string {
    const { binding } = this
    if (this.sid !== undefined || member.instance.id === binding?.member?.instance.id) return ""
    if (!bindsClient(this.#request, response, binding !== undefined)) return ""
    return this.#cookie.write(binding?.id ?? this.#cookie.idAt(point), member, this.#request, isSecure)
  }
}
