import type { Socket } from "node:net"
import type { InterventionCause } from "../../core/model/interventions.ts"
import type { Header } from "../http/headers.ts"
import type { RequestHead } from "../http/request-head.ts"
import type { ResponseHead } from "../http/response-head.ts"
import type { Origin } from "../http/write-head.ts"
import { Fallback } from "../skew/fallback.ts"
import { servesPage } from "../skew/server-action.ts"
import { Assignment } from "./assignment.ts"
import type { ClientSide } from "./client-side.ts"
import type { Slot } from "./dense-set.ts"
import type { InFlight } from "./instance.ts"
import { type InstanceSide, isConnectFailure, type Receiver, type UpstreamFailure } from "./instance-side.ts"
import { bypassesMaintenance } from "./maintenance.ts"
import { passwordRequired } from "./password.ts"
import type { ProxyContext, Ticking } from "./proxy-context.ts"
import { RecordedBody } from "./recorded-body.ts"
import { RequestRecord } from "./request-record.ts"
import { isSafeToRetry, mayTryAgain } from "./retry.ts"
import type { Member, Route } from "./route.ts"
import { openTunnel } from "./tunnel.ts"

/** How long another release may take to respond with an asset, in milliseconds. */
const assetFallbackTimeout = 5_000
/** Bytes of a body that are kept in case an HTTP/2 instance refuses the stream. */
const maxResent = 64 * 1024

/** Takes one request through its attempts to a response, whichever protocols the two sides use. */
export class Exchange implements Receiver, Ticking {
  kind: "request" | "stream" | "streamed-response" = "request"
  readonly #context: ProxyContext
  readonly #route: Route
  readonly #client: ClientSide
  readonly #record: RequestRecord
  /** The hash of the route's password when the request was admitted. */
  readonly #passwordHash: string | undefined
  /** Instances that could not be reached. */
  readonly #tried: Member[] = []
  #attempts = 0
  /** Set by `go`, before the first attempt: the table can change while a request is held. */
  #assignment!: Assignment
  #fallback: Fallback | undefined
  #member: Member | undefined
  #onInstance: Slot<InFlight> | undefined
  #inAll: Slot<Ticking> | undefined
  /** The pool that was chosen first, to which failures are attributed. */
  #firstPool: string | undefined
  #upstream: InstanceSide | undefined
  #phase: "held" | "connecting" | "waiting" | "responding" | "over" = "connecting"
  /** After this time, a request without a response is hanging. */
  #patientUntil = 0
  #deadline = 0
  #isReplay = false
  #bodyStarted = false
  #bodyDone: boolean
  #recorded: RecordedBody | undefined
  #requestTrailers: readonly Header[] | undefined
  #blocked = false

  constructor(context: ProxyContext, route: Route, client: ClientSide, head: RequestHead, origin: Origin) {
    this.#context = context
    this.#route = route
    this.#passwordHash = route.table.passwordHash
    this.#client = client
    this.#record = new RequestRecord(context, route, head, origin)
    this.#bodyDone = head.framing.kind === "none"
  }

  begin(): void {
    this.#inAll = this.#context.underWay.enter(this)
    const heldUntil = this.#route.heldUntil(this.#context.lived())
    if (heldUntil === undefined) this.go(this.#record.startedAt)
    else if (this.#route.wait(this)) {
      this.#phase = "held"
      this.#deadline = heldUntil
    } else this.#fail(503, "paused", "too many requests are queued during a deployment; try again shortly")
  }

  /** Called once the request may be sent to an instance, whose latency counts from `now`. */
  go(now: number = this.#context.now()): void {
    const route = this.#route
    const { maintenance, customMaintenancePage, mirror } = route.table
    const { request, origin } = this.#record
    if (maintenance !== undefined && !bypassesMaintenance(route.table, request))
      return this.#fail(503, "maintenance", customMaintenancePage ?? maintenance)
    const address = origin.forwarded?.client ?? origin.address
    this.#assignment = new Assignment(route, request, address, this.#context.userId, this.#context.coarse())
    this.#recorded = this.#assignment.recordedBody
    this.#attempt(now)
    if (mirror && this.#member) this.#record.mirrored = this.#context.copy(route, request, origin)
  }

  #attempt(now: number): void {
    const chosen = this.#assignment.choose(this.#tried, this.#context.coarse())
    if (chosen.kind === "member") this.#sendTo(chosen.member, now)
    else if (this.#tried.length > 0) this.#fail(502, "connect", "no instance could be reached")
    else if (chosen.full) this.#fail(503, "full", "all instances are overloaded; try again shortly")
    else this.#fail(503, "no-instance", "no instance is available to handle this request")
  }

  #sendTo(member: Member, now: number): void {
    // A request that was held or is sent again may reach a release that came with a new password.
    const { passwordHash } = this.#route.table
    if (passwordHash !== undefined && passwordHash !== this.#passwordHash)
      return this.#fail(passwordRequired.status, passwordRequired.reason, passwordRequired.message)
    const { limits, after } = this.#context
    const { request } = this.#record
    this.#member = member
    this.#firstPool ??= member.pool
    this.#record.attempt(member, this.#assignment, now)
    member.counters.inFlight += 1
    this.#onInstance = member.instance.underWay.enter(this)
    this.#phase = "connecting"
    this.#deadline = after(limits.connect)
    this.#patientUntil = after(limits.patience)
    if (member.instance.isHttp2) this.#recorded ??= new RecordedBody(maxResent)
    const reuse = this.#attempts > 0 ? "none" : isSafeToRetry(request) ? "any" : "recent"
    this.#attempts += 1
    this.#upstream = member.instance.users.acquire(reuse, now)
    this.#upstream.use(this, request.method)
  }

  connected(): void {
    const request = this.#upstream?.request
    if (!request) return
    this.#member?.instance.passive.reached()
    this.#phase = "waiting"
    request.begin(this.#assignment.request, this.#record.origin)
    this.#recorded?.replay(request)
    if (this.#requestTrailers) request.end(this.#requestTrailers)
    this.#bodyStarted ||= !this.#bodyDone
    // The head waits for a body that has already arrived, so that both are sent in one write.
    if (!this.wantsBody || !this.#client.takeBody()) this.flushRequest()
  }

  /** gRPC calls have their own deadlines and may be idle streams, so by default they time out like tunnels. */
  #extendDeadline(): void {
    const { limits, after } = this.#context
    const { answerMs, betweenMs } = this.#route.table
    const { isGrpc } = this.#record
    if (this.#bodyDone && this.#phase === "waiting") {
      const limit = answerMs ?? (isGrpc ? limits.tunnel : limits.answer)
      this.#deadline = after(this.#isAssetFallback ? Math.min(limit, assetFallbackTimeout) : limit)
    } else this.#deadline = after(betweenMs ?? (isGrpc ? limits.tunnel : limits.between))
  }

  get #isAssetFallback(): boolean {
    return this.#fallback?.kind === "asset" && this.#assignment.isFallback
  }

  get awaitsResponse(): boolean {
    return this.#phase === "connecting" || this.#phase === "waiting"
  }

  /** Whether the instance accepts more of the request's body now. */
  get wantsBody(): boolean {
    return !this.#bodyDone && this.#phase !== "connecting" && this.#upstream?.isFull === false
  }

  requestContent(content: Buffer): void {
    this.#recorded?.record(content)
    this.#record.endpoints?.requestContent(content)
    this.#upstream?.request.content(content)
  }

  requestEnded(trailers: readonly Header[]): void {
    this.#bodyDone = true
    this.#requestTrailers = trailers
    this.#record.endpoints?.requestEnded()
    this.#upstream?.request.end(trailers)
  }

  flushRequest(): void {
    this.#extendDeadline()
    this.#upstream?.flush()
    if (!this.#bodyDone && this.#upstream?.isFull) this.#client.holdBody()
  }

  drained(): void {
    if (this.wantsBody) this.#client.takeBody()
  }

  interim(head: ResponseHead): void {
    this.#client.interim(head)
  }

  head(head: ResponseHead): void {
    if (this.#searchesOn(head) || this.#fallsBack(head)) return
    this.#phase = "responding"
    this.#recorded = undefined
    if (this.#record.responded(head))
      this.kind = this.#record.request.method === "GET" ? "stream" : "streamed-response"
    const member = this.#member
    const pool = member?.pool ?? ""
    const isSecure = this.#record.origin.isSecure === true
    this.#assignment.observe(head)
    const cookies = (this.#record.origin.cookies ?? "") + this.#assignment.cookies(head, pool, isSecure)
    const exposed = this.#route.table.expose ? `x-immunity-pool: ${pool}\r\n` : ""
    const response = this.#assignment.withCacheControl(head, pool, cookies)
    const session = member ? this.#assignment.sessionCookies(response, member, isSecure) : ""
    this.#client.respond(response, exposed + cookies + session)
  }

  /** Returns true if the response is discarded, uncounted, because the request goes to another instance. */
  #searchesOn(head: ResponseHead): boolean {
    const member = this.#member
    if (!member || !this.#assignment.searchesOn(head, member, this.#tried, this.#context.coarse()))
      return false
    this.#endAttempt()
    this.#attempt(this.#context.now())
    return true
  }

  /** Returns true if the response is discarded, uncounted, because the request goes to another release. */
  #fallsBack(head: ResponseHead): boolean {
    const assignment = this.#assignment
    if (!this.#fallback) {
      this.#fallback = this.#member && Fallback.after(head, this.#member, assignment, this.#route)
      if (this.#fallback?.kind === "asset") this.#record.missedBuildOutput()
      return this.#tryNextRelease()
    }
    return assignment.isFallback && !this.#fallback.accepts(head, assignment) && this.#tryNextRelease()
  }

  /** After the last release, the request returns to its own pool. Returns false if it never left that pool. */
  #tryNextRelease(): boolean {
    if (!this.#fallback) return false
    const member = this.#fallback.next(this.#route, this.#context.coarse())
    if (!member && !this.#assignment.isFallback) return false
    this.#endAttempt()
    this.#assignment.isFallback = member !== undefined
    if (!member) this.#attempt(this.#context.now())
    else if (this.#fallback.kind === "asset") this.#sendTo(member, this.#context.now())
    else void this.#replayAction(member)
    return true
  }

  async #replayAction(member: Member): Promise<void> {
    this.#phase = "connecting"
    const { request, origin } = this.#record
    const isPage = await servesPage(member.instance.address, request, origin.isSecure === true)
    if (!this.awaitsResponse) return
    if (isPage && this.#route.pins?.isReachable(member.pool, Date.now()))
      this.#sendTo(member, this.#context.now())
    else this.#tryNextRelease()
  }

  content(content: Buffer): void {
    this.#record.content(content)
    if (this.#member && this.#record.bytes === content.length)
      this.#assignment.session?.observeContent(content, this.#member)
    this.#client.content(content)
  }

  flush(): void {
    if (this.#phase === "over") return
    if (this.#phase === "responding") this.#extendDeadline()
    if (this.#client.flush()) return
    this.#blocked = true
    this.#upstream?.pause()
  }

  /** The client accepts more of the response. */
  clientDrained(): void {
    if (!this.#blocked) return
    this.#blocked = false
    this.#extendDeadline()
    this.#upstream?.resume()
  }

  ended(trailers: readonly Header[]): void {
    const now = this.#context.now()
    this.#record.completed(trailers)
    if (this.#bodyDone) {
      this.#upstream?.recycle(now)
      this.#upstream = undefined
    }
    this.#close(now)
    this.#client.finish(trailers)
  }

  upgraded(head: ResponseHead, socket: Socket, early: Buffer): void {
    if (this.#record.request.upgrade === undefined || !this.#member || !this.#client.detach) {
      socket.on("error", () => undefined)
      this.failed("bad-response", "the instance switched protocols without an upgrade request")
      return
    }
    const outcome = this.#record.upgraded(head)
    this.#client.interim(head)
    this.#client.flush()
    const client = this.#client.detach()
    openTunnel(this.#context, this.#member, client.socket, socket, outcome)
    this.#upstream = undefined
    this.#close()
    if (client.unread) outcome?.data("client", client.unread)
    outcome?.data("instance", early)
    if (early.length > 0) client.socket.write(early)
    if (client.unread) socket.write(client.unread)
  }

  failed(failure: UpstreamFailure, because: string): void {
    const upstream = this.#upstream
    const member = this.#member
    if (!upstream || !member) return
    if (failure === "exhausted")
      return this.#abort(503, failure, `this router cannot open another connection: ${because}`)
    if (isConnectFailure(failure)) {
      const isSilent = failure !== "connect-refused"
      member.instance.passive.unreachable(this.#context.coarse(), this.#context.limits, isSilent)
    }
    if (isConnectFailure(failure) || failure === "silent") this.#tried.push(member)
    if (failure === "bad-response") this.#record.invalidResponse(member, because)
    if (this.#phase === "responding") {
      this.#record.broke("reset")
      this.#breakOff()
    }
    // A server action that was sent may have run, so it is never sent again.
    else if (this.#isAssetFallback || (this.#assignment.isFallback && isConnectFailure(failure)))
      this.#tryNextRelease()
    else if (!this.#retry(failure, upstream, member))
      this.#fail(
        502,
        isConnectFailure(failure) ? "connect" : failure,
        `the instance did not respond: ${because}`,
      )
  }

  /** Starts another attempt if that is safe. The failed one is an error unless it is excused and another starts. */
  #retry(failure: UpstreamFailure, upstream: InstanceSide, member: Member): boolean {
    const again = mayTryAgain({
      failure,
      attempts: this.#attempts,
      wasReused: upstream.reused,
      sawBytes: upstream.sawBytes,
      isSafe: isSafeToRetry(this.#record.request),
      bodyStarted: this.#bodyStarted && !this.#recorded?.isReplayable,
      replays: this.#context.replays.active,
      underWay: this.#context.underWay.size,
    })
    const error = isConnectFailure(failure) ? "connect" : "reset"
    // Routes have health checks if their instances run on other machines, which can be lost.
    const isExcused =
      !isConnectFailure(failure) ||
      (this.#route.table.health !== undefined && failure === "connect-no-response")
    if (!again || !isExcused) this.#record.failed(error)
    if (!again) return false
    this.#endAttempt()
    this.#isReplay = failure === "reset"
    if (this.#isReplay) this.#context.replays.active += 1
    this.#attempt(this.#context.now())
    if (isExcused && this.#member) member.counters.replayed += 1
    else if (isExcused) this.#record.failed(error)
    return true
  }

  fellSilent(): void {
    if (this.awaitsResponse && !this.#upstream?.sawBytes && isSafeToRetry(this.#record.request))
      this.failed("silent", "it has stopped responding to all requests")
  }

  tick(now: number): void {
    if (this.#member && now > this.#patientUntil) {
      if (this.#phase === "waiting" && this.#bodyDone) this.#record.hanging()
      else if (this.#record.isGrpc) this.kind = "stream"
      else this.#record.endStreamSample()
    }
    if (now > this.#deadline && this.#phase !== "over") this.#timedOut()
  }

  #timedOut(): void {
    const isResponding = this.#phase === "responding"
    if (this.#phase === "held") {
      this.#route.leaveQueue(this)
      this.go()
    } else if (this.#phase === "connecting")
      this.failed("connect-no-response", "it did not accept the connection in time")
    else if (isResponding && !this.#blocked && this.#bodyDone) {
      this.#record.broke("timeout")
      this.#record.intervened("idle-timeout")
      this.#breakOff()
    } else if (isResponding || this.wantsBody)
      this.rejectRequest(408, "slow-request", "the request did not arrive in time")
    else if (this.#isAssetFallback) this.#tryNextRelease()
    else {
      this.#record.failed("timeout")
      this.#fail(504, "timeout", "the instance did not respond in time")
    }
  }

  clientGone(): void {
    if (this.#phase === "over") return
    const waited = this.#bodyDone && this.#context.lived() > this.#patientUntil
    if (this.#phase === "responding") this.#record.clientLeft("during-response")
    else this.#record.clientLeft(waited ? "after-long-wait" : "early")
    this.#close()
  }

  cut(because: string, cause?: InterventionCause): void {
    const reconnects = this.kind === "stream" && !this.#record.isGrpc
    if (cause && !reconnects && this.#phase !== "over") this.#record.intervened(cause)
    this.#abort(503, "drained", because)
  }

  /** Ends the request because of the client's own error. */
  rejectRequest(status: number, reason: string, message: string): void {
    if (this.#phase === "responding") this.#record.clientLeft("during-response")
    this.#abort(status, reason, message)
  }

  /** Ends the request through no fault of the instance. */
  #abort(status: number, reason: string, message: string): void {
    if (this.#phase === "over") return
    this.#record.error = reason
    if (this.#phase === "responding") return this.#breakOff()
    this.#record.aborted()
    this.#fail(status, reason, message)
  }

  #breakOff(): void {
    this.#close()
    this.#client.broken()
  }

  #fail(status: number, reason: string, message: string): void {
    this.#record.routerResponded(status, reason)
    this.#close()
    this.#client.respondWithError({ status, reason, message, pool: this.#firstPool })
  }

  /** Releases the instance, and closes its connection unless that was recycled. */
  #endAttempt(): void {
    const member = this.#member
    this.#upstream?.destroy()
    this.#upstream = undefined
    this.#member = undefined
    if (this.#isReplay) this.#context.replays.active -= 1
    this.#isReplay = false
    if (!member) return
    member.counters.inFlight -= 1
    member.instance.underWay.leave(this.#onInstance)
  }

  #close(now: number = this.#context.now()): void {
    this.#endAttempt()
    if (this.#phase === "held") this.#route.leaveQueue(this)
    this.#phase = "over"
    this.#context.underWay.leave(this.#inAll)
    this.#record.close(now)
  }
}
