import { type GrpcStatus, grpcStatusOf } from "../../core/model/grpc-status.ts"
import type { InterventionCause } from "../../core/model/interventions.ts"
import { CountedRequest } from "../endpoints/counted-request.ts"
import type { Template } from "../endpoints/path-templates.ts"
import type { RequestEndpoints } from "../endpoints/request-endpoints.ts"
import { WebSocketOutcome } from "../endpoints/websocket-outcome.ts"
import { type Header, headerValue } from "../http/headers.ts"
import type { RequestHead } from "../http/request-head.ts"
import type { ResponseHead } from "../http/response-head.ts"
import type { Origin } from "../http/write-head.ts"
import { grpcStatus, hasExpired, isGrpc } from "../http2/grpc.ts"
import type { BodyCapture } from "../samples/body-capture.ts"
import { FollowedRequest } from "../usage/followed-request.ts"
import type { AccessEntry } from "./access-log.ts"
import type { Assignment } from "./assignment.ts"
import type { Failure } from "./counters.ts"
import { visitorOf } from "./https-redirect.ts"
import type { MirrorPair } from "./mirror-counters.ts"
import type { ProxyContext } from "./proxy-context.ts"
import type { Member, Route } from "./route.ts"

type Unit = Pick<Assignment, "client" | "randomized" | "clientIds">

const noResponse: Omit<ResponseHead, "status"> = {
  reason: "",
  minor: 1,
  headers: [],
  framing: { kind: "none" },
  length: undefined,
  connection: [],
  keepAlive: true,
  upgrade: undefined,
  size: 0,
}

/** By the reason of the router's response. Other reasons are faults of the instance or the client, or intended. */
const causes: Readonly<Record<string, InterventionCause>> = {
  full: "overloaded",
  exhausted: "no-connections",
  paused: "queue-full",
  timeout: "response-timeout",
}

/** Records the outcome of one request: in the counters of its instance and endpoint, and in the access log. */
export class RequestRecord implements AccessEntry {
  readonly route: Route
  readonly request: RequestHead
  readonly origin: Origin
  readonly startedAt: number
  readonly isGrpc: boolean
  member: Member | undefined
  /** Undefined unless the request is counted by endpoint or followed. */
  endpoints: RequestEndpoints | undefined
  /** Until there is a response: the conventional status for a client that left. */
  status = 499
  grpc: GrpcStatus | undefined
  error: string | undefined
  bytes = 0
  mirrored: MirrorPair | undefined
  readonly #context: ProxyContext
  /** The current attempt; undefined unless the traffic is split. */
  #counted: CountedRequest | undefined
  /** The current attempt; undefined unless it may be reported as a use. */
  #followed: FollowedRequest | undefined
  /** A gRPC response, which is counted once its status arrives. */
  #deferred: ResponseHead | undefined
  /** Undefined unless the response is sampled, for the comparison of pools or for its use. */
  #captures: readonly BodyCapture[] | undefined
  #attemptAt = 0
  #latency = 0

  constructor(context: ProxyContext, route: Route, request: RequestHead, origin: Origin) {
    this.#context = context
    this.route = route
    this.request = request
    this.origin = origin
    this.startedAt = context.now()
    this.isGrpc = request.isHttp2 === true && isGrpc(request.headers)
  }

  get template(): Template | undefined {
    return this.endpoints?.template
  }

  attempt(member: Member, unit: Unit, now: number): void {
    this.member = member
    this.#attemptAt = now
    this.#counted = this.#countOn(member, unit)
    this.#followed = this.#followOn(member, unit)
  }

  #followOn({ pool, instance }: Member, unit: Unit): FollowedRequest | undefined {
    const { request } = this
    const tracker = this.route.counters.endpoints
    const startedAt = this.#attemptAt
    if (!tracker.usage?.follows(startedAt) || request.method === "HEAD" || request.method === "OPTIONS")
      return undefined
    this.endpoints ??= tracker.endpointsOf(request)
    const { endpoints, origin } = this
    const ids = unit.clientIds(request)
    const attempt = { request, origin, endpoints, ids, pool, instance: instance.id, startedAt }
    return new FollowedRequest(tracker.usage, attempt)
  }

  #countOn(member: Member, unit: Unit): CountedRequest | undefined {
    const { endpoints } = this.route.counters
    if (!endpoints.split) return undefined
    this.endpoints ??= endpoints.endpointsOf(this.request)
    return new CountedRequest(endpoints.split, this.endpoints, this.request, member, unit, this.#attemptAt)
  }

  /** Returns whether the response has no defined end, in which case it is counted now. */
  responded(head: ResponseHead): boolean {
    this.status = head.status
    this.#latency = this.#context.now() - this.#attemptAt
    if (this.isGrpc && head.status === 200) this.#deferred = head
    else this.#count(head)
    if (head.status > 300 && head.status < 309) this.#redirected(headerValue(head.headers, "location") ?? "")
    const isEndless = isEventStream(head)
    if (isEndless) this.#counted?.succeeded(false)
    if (isEndless) this.#followed?.succeeded(undefined)
    if ((this.#counted || this.#followed) && !this.isGrpc) this.#inspect(head)
    return isEndless
  }

  #redirected(location: string): void {
    const { route, request, origin } = this
    route.counters.redirected(request, origin, location)
    if (route.rules?.causesLoop(request, location))
      route.counters.interventions.add("redirect-conflict", visitorOf(request, origin))
  }

  /** Undefined unless the tunnel is a WebSocket that is counted by endpoint. */
  upgraded(head: ResponseHead): WebSocketOutcome | undefined {
    this.responded(head)
    const { after, limits } = this.#context
    if (this.#counted && head.upgrade?.toLowerCase() === "websocket")
      return new WebSocketOutcome(this.#counted, after(limits.patience))
    this.#counted?.succeeded(false)
    return undefined
  }

  #inspect(head: ResponseHead): void {
    const { inspector, coarse } = this.#context
    const isRamping = this.route.isRamping(coarse())
    this.#counted?.countVisit(head.status, !isRamping)
    const compared = isRamping || head.status === 101 ? undefined : this.#counted?.sample(head, inspector)
    const used = this.#followed?.sample(inspector)
    if (compared || used) this.#captures = [compared, used].filter((capture) => capture !== undefined)
  }

  content(content: Buffer): void {
    this.bytes += content.length
    if (this.#captures) for (const capture of this.#captures) capture.add(content)
  }

  /** A stream may never end, so only its start is examined. */
  endStreamSample(): void {
    if (this.#captures?.[0]?.isStream) this.#finishSamples()
  }

  #finishSamples(): void {
    if (this.#captures) for (const capture of this.#captures) capture.finish()
    this.#captures = undefined
  }

  #count(head: ResponseHead): void {
    const { limits, coarse } = this.#context
    const { endpoints } = this.route.counters
    const { status } = head
    const ms = this.#latency
    this.member?.counters.responded(status, ms)
    this.member?.instance.passive.responded(status >= 500, coarse(), limits)
    if (status >= 500 && this.#countIfIsolated(ms)) return
    this.#counted?.responded(head, ms, this.origin.isSecure === true, this.grpc?.feature)
    this.mirrored?.primary({ bad: status >= 500, ms })
    endpoints.learn(this.request, this.origin, status, ms > limits.patience, this.#attemptAt, this.isGrpc)
    this.#followed?.responded(head, ms, this.origin.isSecure === true, this.grpc?.feature)
    endpoints.popular?.see(this.request, this.origin, head, ms, Date.now())
    if (status >= 500) this.#countFailure()
  }

  /** An isolated failure is the fault of its client, so releases are compared as if it had been rejected. */
  #countIfIsolated(ms: number | undefined): boolean {
    if (!this.member || !this.route.counters.endpoints.isIsolatedFailure(this.request, this.origin))
      return false
    this.member.counters.isolated += 1
    this.#counted?.rejected(ms)
    this.#followed = undefined
    this.mirrored?.primary("gone")
    return true
  }

  #countFailure(): void {
    if (this.member) this.route.counters.endpoints.failed(this.request, this.template)
  }

  /** Without trailers, the call ended early and counts like an HTTP response that did. */
  #countDeferred(trailers?: readonly Header[]): void {
    const head = this.#deferred
    if (!head) return
    this.#deferred = undefined
    this.grpc = trailers && grpcStatus([...trailers, ...head.headers])
    this.#count({ ...head, status: this.grpc?.httpStatus ?? head.status })
  }

  completed(trailers: readonly Header[]): void {
    this.#countDeferred(trailers)
    if (this.#counted) this.#counted.bytes = this.bytes
    this.#counted?.succeeded(true)
    this.#followed?.succeeded(this.bytes)
    this.#finishSamples()
  }

  /** The attempt failed before the head of a response. */
  failed(failure: Failure): void {
    this.member?.counters.failed(failure)
    if (failure !== "connect" && this.#countIfIsolated(undefined)) return
    this.#countFailure()
    // A refused connection depends on neither the endpoint nor the client.
    if (failure === "connect") return
    this.#counted?.failed()
    this.#followed?.failed("failed")
  }

  /** The response broke off after its head. */
  broke(failure: Failure): void {
    this.error = failure
    this.#countDeferred()
    if (this.status >= 500) return
    this.member?.counters.broke(failure)
    this.#countFailure()
    this.#counted?.failed()
    this.#followed?.failed("failed")
  }

  missedBuildOutput(): void {
    this.#counted?.missedBuildOutput()
  }

  hanging(): void {
    this.#counted?.hanging()
    this.#followed?.failed("hanging")
  }

  /** The request ended without a response, through no fault of the instance. */
  aborted(): void {
    if (this.member) this.member.counters.aborted += 1
    this.mirrored?.primary("gone")
  }

  /** That is an error only after a long wait at an endpoint that always responded promptly. */
  clientLeft(when: "early" | "after-long-wait" | "during-response"): void {
    this.error = "client-closed"
    if (this.#countExpiry()) return
    if (
      when === "after-long-wait" &&
      this.route.counters.endpoints.expectsPromptResponse(this.request.target)
    )
      this.failed("timeout")
    else if (when !== "during-response") this.aborted()
    this.mirrored?.primary("gone")
    this.#counted?.abandoned()
  }

  /** At its deadline, a gRPC client cancels the call and makes up the status itself, so none passes the router. */
  #countExpiry(): boolean {
    const now = this.#context.now()
    const isUncounted = this.#deferred !== undefined || this.status === 499
    if (!this.isGrpc || !isUncounted || !hasExpired(this.request.headers, now - this.startedAt)) return false
    this.grpc = grpcStatusOf("DEADLINE_EXCEEDED")
    this.#deferred = undefined
    this.#latency = now - this.#attemptAt
    this.#count({ ...noResponse, status: this.grpc.httpStatus })
    return true
  }

  /** Logs only one of many such responses. */
  invalidResponse({ instance, pool, release }: Member, because: string): void {
    if (!instance.couldNotBeRead(because, this.#context.coarse())) return
    const about = { route: this.route.name, pool, release, instance: instance.id, because }
    this.#context.log("warn", "an instance sent an invalid HTTP response", about)
  }

  routerResponded(status: number, reason: string): void {
    this.status = status
    this.error = reason
    this.route.counters.routerResponded(reason)
    this.mirrored?.primary({ bad: true, ms: undefined })
    const cause = causes[reason]
    if (cause) this.intervened(cause)
  }

  intervened(cause: InterventionCause): void {
    const { forwarded, address = "" } = this.origin
    this.route.counters.interventions.add(cause, forwarded?.client ?? address)
  }

  close(now: number): void {
    this.#countDeferred()
    this.endStreamSample()
    if (this.#captures) for (const capture of this.#captures) capture.discard()
    this.#context.accessLog?.add(this, now)
  }
}

const isEventStream = ({ framing, headers }: ResponseHead): boolean =>
  (framing.kind === "chunked" || framing.kind === "close") &&
  headerValue(headers, "content-type")?.startsWith("text/event-stream") === true
