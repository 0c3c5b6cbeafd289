import { namesSignIn } from "../../core/model/visits.ts"
import { serverErrors } from "../../core/responses/outcomes.ts"
import type { Traits } from "../../core/responses/traits.ts"
import { deadLink, sentToSignIn, unnamedEndpoint } from "../../core/responses/use.ts"
import type { UseJson } from "../../protocol/router.ts"
import { copyOf } from "../endpoints/copy-of.ts"
import type { RequestEndpoints } from "../endpoints/request-endpoints.ts"
import {
  latencyFeature,
  redirectTarget,
  sizeFeature,
  statusFeature,
  typeFeature,
} from "../endpoints/response-features.ts"
import { hashOf } from "../endpoints/sightings.ts"
import type { ResponseHead } from "../http/response-head.ts"
import { accessOutcome, isAnonymous } from "../samples/anonymous-access.ts"
import { BodyCapture } from "../samples/body-capture.ts"
import type { Inspector } from "../samples/inspector.ts"
import { pathOf } from "../skew/assets.ts"
import { isHtml, requestKind } from "../skew/request-kind.ts"
import type { ClientIds } from "./client-ids.ts"
import { type KeptRead, referringPath } from "./kept-reads.ts"
import { isBookmark, type Reception, receptionOf } from "./reception.ts"
import { reportedTraits } from "./reported-traits.ts"
import type { Form, UsageLog } from "./usage-log.ts"

type Attempt = KeptRead & {
  readonly endpoints: RequestEndpoints
  readonly ids: ClientIds
  readonly pool: string
  readonly startedAt: number
}

const maxPath = 300

/** Turns one attempt of a request into a use of its endpoint. Only its first outcome counts. */
export class FollowedRequest {
  readonly #log: UsageLog
  readonly #attempt: Attempt
  /** Undefined unless the use was admitted and is not reported yet. */
  #use: Omit<UseJson, "id" | "at"> | undefined
  #response: ResponseHead | undefined
  #form: Form | undefined
  #hasOutcome = false
  #isSample = false
  #isCaptured = false

  constructor(log: UsageLog, attempt: Attempt) {
    this.#log = log
    this.#attempt = attempt
  }

  responded(response: ResponseHead, ms: number, isSecure: boolean, grpcFeature?: string): void {
    const { request } = this.#attempt
    const { status } = response
    const reception = receptionOf(request, response, isSecure)
    const isDeadLink = status === 404 && this.#followsOwnLink()
    const states = [
      reception === "loop" || reception === "moved"
        ? reception
        : ((status >= 400 ? grpcFeature : undefined) ?? statusFeature(status)),
      "prompt",
      ...(reception === "served" ? [latencyFeature(ms)] : []),
      ...(reception === "sent-to-sign-in" && request.method !== "GET" ? [sentToSignIn] : []),
      ...(isDeadLink ? [deadLink] : []),
    ]
    const traits = this.#log.signals && isAnonymous(request) ? accessOutcome(request, response) : undefined
    const isExplained = this.#attempt.ids.isBrowser && this.#noteSitting(reception, response) && !isDeadLink
    if (this.#attempt.ids.isBrowser) this.#followForm(reception, response, isSecure)
    this.#response = response
    this.#begin(states, reception === "served", {
      ...(isExplained && { isExplained }),
      ...(traits && { traits }),
    })
    if (status >= 500) this.#keep(status, ms)
    if (status >= 300 || status === 101) this.#report()
  }

  #keep(status: number, ms: number): void {
    const { request, origin, instance, ids } = this.#attempt
    if (!this.#use || !ids.isBrowser || this.#use.endpoint === unnamedEndpoint) return
    const keptAs = this.#log.keptReads.keep({ request, origin, instance }, status, ms)
    if (keptAs !== undefined) this.#use = { ...this.#use, keptAs }
  }

  /** Whether the browser has opened this page from the latest one that the same release served it. */
  #followsOwnLink(): boolean {
    const { request, ids, pool } = this.#attempt
    const from = ids.isBrowser && requestKind(request) === "navigation" ? referringPath(request) : undefined
    return from !== undefined && this.#log.sittings.isLatestPage(ids, pool, hashOf(from))
  }

  /** Undefined unless the response is sampled. The use is then reported with its traits. */
  sample(inspector: Inspector): BodyCapture | undefined {
    const { request, endpoints, startedAt } = this.#attempt
    const [response, signals] = [this.#response, this.#log.signals]
    if (!this.#use || !this.#isSample || !response || !signals || endpoints.calls.length > 1) return undefined
    if (!inspector.accepts(startedAt, false)) return undefined
    this.#isCaptured = true
    const { isGraphql, isTrpcBatch } = endpoints
    return new BodyCapture(inspector, { request, response, signals, isGraphql, isTrpcBatch }, (found) =>
      this.#report(reportedTraits([this.#use?.traits, found.protection, ...found.content])),
    )
  }

  /** `bytes` is undefined for a stream, which counts before it ends. */
  succeeded(bytes: number | undefined): void {
    const [use, response] = [this.#use, this.#response]
    if (use && response?.status === 200 && bytes !== undefined) {
      const body = [sizeFeature(response, bytes), ...(bytes > 0 ? [typeFeature(response)] : [])]
      this.#use = { ...use, states: [...use.states, ...body] }
    }
    if (!this.#isCaptured) this.#report()
  }

  /** There is no complete response, or still none. */
  failed(state: "failed" | "hanging"): void {
    if (this.#use) this.#use = { ...this.#use, states: [state] }
    else this.#begin([state], false)
    this.#report()
  }

  #followForm(reception: Reception, response: ResponseHead, isSecure: boolean): void {
    const { request, ids, pool } = this.#attempt
    if (request.method === "GET") {
      const page = { isMissing: response.status === 404, asksToSignIn: reception === "sent-to-sign-in" }
      return this.#log.loadedPage(ids, pool, { target: hashOf(request.target), ...page })
    }
    const to = response.status >= 300 ? redirectTarget(request, response, isSecure) : undefined
    const isSignIn = namesSignIn(pathOf(request))
    if (reception === "served" && (isSignIn || to !== undefined))
      this.#form = { isSignIn, target: to === undefined ? undefined : hashOf(to) }
  }

  /** Returns whether the browser's own state explains a refusal. */
  #noteSitting(reception: Reception, response: ResponseHead): boolean {
    const { request, ids, pool } = this.#attempt
    const { sittings } = this.#log
    if (reception === "served") this.#noteServed(response)
    if (reception !== "refused" && reception !== "sent-to-sign-in") return false
    const isExplained =
      isBookmark(request) || sittings.explainsRefusal(ids, pool, request.method !== "GET", Date.now())
    if (reception === "sent-to-sign-in") sittings.signedOut(ids)
    return isExplained
  }

  #noteServed(response: ResponseHead): void {
    const { request, ids, pool, endpoints } = this.#attempt
    const isPage = requestKind(request) !== "other" && (response.status === 304 || isHtml(response))
    const template = endpoints.knownTemplate()
    if (!isPage && (!template || template.isFile || template.isTelemetry)) return
    this.#log.sittings.served(
      ids,
      pool,
      { isPage, isWrite: endpoints.calls.some((call) => call.isWrite), target: hashOf(request.target) },
      Date.now(),
    )
  }

  #begin(
    states: readonly string[],
    isServed: boolean,
    more: Pick<UseJson, "isExplained" | "traits"> = {},
  ): void {
    const { request, endpoints, ids, pool } = this.#attempt
    if (this.#hasOutcome) return
    this.#hasOutcome = true
    const template = endpoints.knownTemplate()
    if (!template && isServed)
      this.#log.addUnnamed({
        method: request.method,
        path: copyOf(pathOf(request).slice(0, maxPath)),
        pool,
        ...ids,
        states,
      })
    if (template ? template.isFile || template.isTelemetry : !states.some(serverErrors)) return
    // Only the request from which a template was learned finds it this late.
    if (template && !endpoints.template) this.#log.addNamed(template, (path) => endpoints.templateOf(path))
    const endpoint = template ? `${request.method} ${template.name}` : unnamedEndpoint
    const admitted = this.#log.admit(endpoint, pool, ids.client, Date.now())
    this.#isSample = admitted === "sample"
    if (admitted !== "no") this.#use = { endpoint, pool, ...ids, states, ...more }
  }

  #report(traits?: Traits): void {
    if (this.#use) this.#log.add(traits ? { ...this.#use, traits } : this.#use, this.#form)
    this.#use = undefined
  }
}
