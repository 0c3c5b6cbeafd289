import { headerValue } from "../http/headers.ts"
import type { RequestHead } from "../http/request-head.ts"
import type { ResponseHead } from "../http/response-head.ts"
import type { Counters } from "../proxy/counters.ts"
import type { BodyCapture } from "../samples/body-capture.ts"
import type { Inspector } from "../samples/inspector.ts"
import { requestKind } from "../skew/request-kind.ts"
import { type FeatureCounts, increment } from "./feature-counts.ts"
import type { Template } from "./path-templates.ts"
import type { RequestEndpoints } from "./request-endpoints.ts"
import {
  isRedirectLoop,
  latencyFeature,
  redirectTarget,
  sizeFeature,
  statusFeature,
  typeFeature,
} from "./response-features.ts"
import { hashOf } from "./sightings.ts"
import type { SplitCounters } from "./split-counters.ts"

type Target = { readonly pool: string; readonly counters: Counters }

/** `client`: undefined if split per request. `randomized`: the weights of this rollout chose the pool. */
type Unit = { readonly client: string | undefined; readonly randomized: boolean }

/** Per endpoint, a sticky client counts once in each of these. */
const outcomes = { success: 0, slow: 1, redirect: 2, rejected: 3, failed: 4, abandoned: 5, hanging: 6 }
/** The same for the samples of `content` and `protection`. */
const samples = { response: 7, access: 8 }
const slowMs = 1_024

/** Counts one attempt of a request for the comparison of releases: by endpoint, and once per sticky client. */
export class CountedRequest {
  bytes = 0
  readonly #split: SplitCounters
  readonly #request: RequestHead
  readonly #target: Target
  readonly #client: number | undefined
  readonly #isRandomized: boolean
  readonly #startedAt: number
  readonly #endpoints: RequestEndpoints
  #isCounted = false
  #response: ResponseHead | undefined
  #ms = 0
  #isHanging = false

  constructor(
    split: SplitCounters,
    endpoints: RequestEndpoints,
    request: RequestHead,
    target: Target,
    unit: Unit,
    now: number,
  ) {
    this.#split = split
    this.#endpoints = endpoints
    this.#request = request
    this.#target = target
    this.#client = unit.client === undefined ? undefined : hashOf(unit.client)
    this.#isRandomized = unit.randomized
    this.#startedAt = now
  }

  /**
   * The head of the response arrived. Anything but a success is counted immediately, since its body is not
   * compared.
   */
  responded(response: ResponseHead, ms: number, isSecure: boolean, grpcFeature?: string): void {
    const { status } = response
    this.#response = response
    this.#ms = ms
    this.#discountRepeats(status, ms)
    this.#split.countRedirectTarget(this.#target.pool, this.#request.target, status)
    if (status === 200 && this.#client !== undefined && loadsDocument(this.#request))
      this.#split.clients.loadedPage(this.#client, this.#target.pool, this.#request.target, this.#startedAt)
    if (status >= 500) this.#count(outcomes.failed, grpcFeature ?? status)
    else if (status >= 400) this.#count(outcomes.rejected, grpcFeature ?? status)
    else if (status >= 300 && status !== 304)
      this.#countRedirect(response, redirectTarget(this.#request, response, isSecure))
  }

  #countRedirect(response: ResponseHead, to: string | undefined): void {
    const isLoop = isRedirectLoop(this.#request, response, to)
    const feature = isLoop ? "loop" : this.#isMove(response, to) ? "moved" : response.status
    const counts = this.#count(outcomes.redirect, feature)
    if (!counts) return
    if (to !== undefined) this.#split.addRedirect(this.#target.pool, to, counts)
    // Form posts succeed with a redirect.
    if (this.#request.method !== "GET") increment(counts, latencyFeature(this.#ms))
  }

  /** A page that now has another address. Programs may not follow a redirect, so only browsers count. */
  #isMove({ status }: ResponseHead, to: string | undefined): boolean {
    const from = this.#template
    if (!from || to === undefined || (status !== 301 && status !== 308)) return false
    return (
      requestKind(this.#request) === "navigation" &&
      this.#split.isNewAddress(from, this.#endpoints.templateOf(to))
    )
  }

  /**
   * The release lacks this build output, and another one may serve it. That is expected of an older tab's request,
   * but if the release's own page needs the file, the page will break once the other release is gone.
   */
  missedBuildOutput(): void {
    const page = /^https?:\/\/[^/]+(.*)$/.exec(headerValue(this.#request.headers, "referer") ?? "")?.[1]
    if (page === undefined || this.#client === undefined) return
    if (this.#split.clients.isLoadingPage(this.#client, this.#target.pool, page, this.#startedAt))
      this.#count(outcomes.rejected, "missing-file")
  }

  /** `hasBody`: false for streams and tunnels, which count before they end. Only the first outcome counts. */
  succeeded(hasBody: boolean): void {
    const response = this.#response
    const counts =
      response && this.#count(this.#ms < slowMs ? outcomes.success : outcomes.slow, response.status)
    if (!counts) return
    increment(counts, latencyFeature(this.#ms))
    if (response.status !== 200 || !hasBody || this.#request.method === "HEAD") return
    increment(counts, sizeFeature(response, this.bytes))
    if (this.bytes > 0) increment(counts, typeFeature(response))
  }

  /** `mayBegin`: whether this request may be the first of a visit. */
  countVisit(status: number, mayBegin: boolean): void {
    const client = this.#client
    if (client === undefined || !this.#isRandomized) return
    const seen = { client, pool: this.#target.pool, request: this.#request, status, at: this.#startedAt }
    this.#split.visits?.observe(seen, this.#endpoints.calls, mayBegin)
  }

  /** Undefined unless the response is sampled. */
  sample(response: ResponseHead, inspector: Inspector): BodyCapture | undefined {
    const split = this.#split
    const { template, calls, isGraphql, isTrpcBatch } = this.#endpoints
    const request = this.#request
    if (!split.sampler || !template || !this.#isRandomized) return undefined
    const endpoint = split.countsByPool(template, request.method)
    if (!endpoint || !split.sampler.isDue(endpoint, this.#startedAt)) return undefined
    return split.sampler.sample(
      {
        request,
        response,
        pool: split.indexOf(this.#target.pool),
        at: this.#startedAt,
        endpoint,
        isGraphql,
        isTrpcBatch,
        results: () =>
          isTrpcBatch
            ? calls.map((call) => call.template && split.countsByPool(call.template, request.method))
            : [endpoint],
        isIndependent: (sample) => this.#isFirst(template, samples[sample]),
      },
      inspector,
    )
  }

  /** The instance's counters recorded a failure: a timeout, or a connection that broke. */
  failed(): void {
    if (!this.#response) this.#discountRepeats(502, undefined)
    else if (this.#isSticky && !this.#countsFailure(0)) this.#target.counters.repeated.bad += 1
    this.#count(outcomes.failed, "failed")
  }

  /** The instance closed a WebSocket with an error code. One that had lasted has also been counted as a success. */
  closedWithError(): void {
    this.#isCounted = false
    this.#count(outcomes.failed, "websocket-error")
  }

  /** The instance dropped a WebSocket. That does not count once the connection has been counted as a success. */
  dropped(): void {
    this.#count(outcomes.failed, "failed")
  }

  /** Counts the attempt as a bad request, whatever the instance made of it. */
  rejected(ms: number | undefined): void {
    this.#discountRepeats(400, ms)
    this.#count(outcomes.rejected, 400)
  }

  abandoned(): void {
    this.#count(outcomes.abandoned, "abandoned")
  }

  /** There is still no response. Counted now, because the timeout may come after the analysis. */
  hanging(): void {
    if (this.#isHanging) return
    this.#isHanging = true
    const counts = this.#countsFor(outcomes.hanging)
    if (counts) increment(counts, "hanging")
  }

  #count(outcome: number, feature: string | number): FeatureCounts | undefined {
    const counts = this.#countsFor(outcome)
    this.#isCounted = true
    if (!counts) return undefined
    increment(counts, typeof feature === "number" ? statusFeature(feature) : feature)
    if (!this.#isHanging) increment(counts, "prompt")
    return counts
  }

  #countsFor(outcome: number): FeatureCounts | undefined {
    const template = this.#template
    return template && this.#isFirst(template, outcome)
      ? this.#split.countsOf(template, this.#request.method, this.#target.pool)
      : undefined
  }

  /** False if a sticky client has had this outcome at the endpoint before. */
  #isFirst(template: Template, outcome: number): boolean {
    if (this.#client === undefined) return true
    const endpoint = hashOf(this.#request.method, template.hash)
    return this.#split.clients.isFirstOutcome(this.#client, endpoint, outcome, this.#startedAt)
  }

  /** Undefined once its outcome is counted, and for requests that are not counted by endpoint. */
  get #template(): Template | undefined {
    return this.#isRandomized && !this.#isCounted ? this.#endpoints.template : undefined
  }

  get #isSticky(): boolean {
    return this.#client !== undefined || !this.#isRandomized
  }

  /** Records how much of what the instance's counters just added is not independent evidence. */
  #discountRepeats(status: number, ms: number | undefined): void {
    if (!this.#isSticky) return
    const { clients } = this.#split
    const { repeated } = this.#target.counters
    const client = this.#client
    const url = hashOf(this.#request.target, hashOf(this.#request.method))
    if (client === undefined || !this.#isRandomized || !clients.isNew(client)) repeated.pinned += 1
    if (ms !== undefined && (client === undefined || !clients.countsLatency(client, ms, this.#startedAt)))
      repeated.latency.add(ms)
    if (status < 400) clients.succeeded(client ?? 0, url, this.#target.pool)
    else if (status < 500 && client !== undefined && !clients.countsRejection(client)) repeated.rejected += 1
    // Tabs from before the rollout are on the baseline only, so the canary has nothing comparable.
    if (client !== undefined && (status < 500 || this.#countsFailure(url))) return
    repeated.requests += 1
    if (status >= 500) repeated.bad += 1
  }

  #countsFailure(url: number): boolean {
    const { method, target } = this.#request
    const workedBefore = method === "GET" && this.#template?.name === target && this.#template.worksAsWritten
    return (
      this.#client !== undefined &&
      this.#split.clients.countsFailure(this.#client, url, this.#target.pool, workedBefore)
    )
  }
}

/** A service worker that forwards a navigation may show an older page from its cache instead. */
const loadsDocument = (request: RequestHead): boolean =>
  requestKind(request) === "navigation" && headerValue(request.headers, "sec-fetch-dest") !== "empty"
