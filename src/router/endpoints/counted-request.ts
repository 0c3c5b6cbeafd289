import type { RequestHead } from "../http/request-head.ts"
import type { ResponseHead } from "../http/response-head.ts"
import type { Counters } from "../proxy/counters.ts"
import type { Template } from "./path-templates.ts"
import {
  isRedirectLoop,
  latencyFeature,
  redirectTarget,
  sizeFeature,
  statusFeature,
  typeFeature,
} from "./response-features.ts"
import { hashOf } from "./sightings.ts"
import { type FeatureCounts, increment, type SplitCounters } from "./split-counters.ts"

type Target = { readonly pool: string; readonly counters: Counters }

/** `client`: undefined if split per request. `randomized`: the weights of this rollout chose the pool. */
type Unit = { readonly client: string | undefined; readonly randomized: boolean }

/** Per endpoint, a sticky client counts once in each of these. */
const outcomes = { success: 0, slow: 1, redirect: 2, rejected: 3, failed: 4, abandoned: 5, hanging: 6 }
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
  /** Undefined once its outcome is counted, and for requests that are not counted by endpoint. */
  #template: Template | undefined
  #response: ResponseHead | undefined
  #ms = 0
  #isHanging = false

  constructor(
    split: SplitCounters,
    template: Template | undefined,
    request: RequestHead,
    target: Target,
    unit: Unit,
    now: number,
  ) {
    this.#split = split
    this.#template = unit.randomized ? template : undefined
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
    if (status >= 500) this.#count(outcomes.failed, grpcFeature ?? status)
    else if (status >= 400) this.#count(outcomes.rejected, grpcFeature ?? status)
    else if (status >= 300 && status !== 304)
      this.#countRedirect(response, redirectTarget(this.#request, response, isSecure))
  }

  #countRedirect(response: ResponseHead, to: string | undefined): void {
    const counts = this.#count(
      outcomes.redirect,
      isRedirectLoop(this.#request, response, to) ? "loop" : response.status,
    )
    if (!counts) return
    if (to !== undefined) this.#split.addRedirect(this.#target.pool, to, counts)
    // Form posts succeed with a redirect.
    if (this.#request.method !== "GET") increment(counts, latencyFeature(this.#ms))
  }

  /** `hasBody`: false for streams and tunnels, which count when they open. */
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

  /** The instance's counters recorded a failure: a timeout, or a connection that broke. */
  failed(): void {
    if (!this.#response) this.#discountRepeats(502, undefined)
    else if (this.#isSticky && !this.#countsFailure(0)) this.#target.counters.repeated.bad += 1
    this.#count(outcomes.failed, "failed")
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
    this.#template = undefined
    if (!counts) return undefined
    increment(counts, typeof feature === "number" ? statusFeature(feature) : feature)
    if (!this.#isHanging) increment(counts, "prompt")
    return counts
  }

  #countsFor(outcome: number): FeatureCounts | undefined {
    const template = this.#template
    if (!template) return undefined
    const { method } = this.#request
    const isRepeat =
      this.#client !== undefined &&
      !this.#split.clients.isFirstOutcome(
        this.#client,
        hashOf(method, template.hash),
        outcome,
        this.#startedAt,
      )
    return isRepeat ? undefined : this.#split.countsOf(template, method, this.#target.pool)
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
