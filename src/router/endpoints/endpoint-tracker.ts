import type { AnonymousRequest } from "../../core/responses/repeatable.ts"
import type { RouteTable } from "../../protocol/route-table.ts"
import type { RequestHead } from "../http/request-head.ts"
import { UsageLog } from "../usage/usage-log.ts"
import { FailedEndpoints } from "./failed-endpoints.ts"
import { IsolatedFailures, type Sender } from "./isolated-failures.ts"
import { PathTemplates, type Template } from "./path-templates.ts"
import { PopularRequests } from "./popular-requests.ts"
import { RequestEndpoints } from "./request-endpoints.ts"
import { SplitCounters } from "./split-counters.ts"

/** Responses per second from which templates are learned; the others cost nothing outside of a rollout. */
const learnedPerSecond = 200
/** Prompt responses in a row that show an endpoint to be no long poll. */
const alwaysPrompt = 50
const hour = 3_600_000

/** Learns the endpoints of one route at all times, and counts them while its traffic is split. */
export class EndpointTracker {
  readonly failures = new FailedEndpoints()
  /** Undefined unless releases are rehearsed. */
  popular: PopularRequests | undefined
  /** Undefined unless releases are verified by use. */
  usage: UsageLog | undefined
  readonly #isolated = new IsolatedFailures()
  #reportsPopular = false
  #isEnabled = true
  #templates = new PathTemplates()
  #split: SplitCounters | undefined
  #budget = learnedPerSecond
  #budgetAt = 0
  #learningSince = 0
  #hasResponded = false

  /** Undefined unless at least two pools receive traffic. */
  get split(): SplitCounters | undefined {
    return this.#split
  }

  /** Undefined unless a rehearsal is due. */
  popularRequests(): readonly AnonymousRequest[] | undefined {
    return this.#reportsPopular ? this.popular?.list(Date.now()) : undefined
  }

  apply(
    table: Pick<
      RouteTable,
      "pools" | "stable" | "inspect" | "usage" | "remembersRequests" | "reportsRequests"
    >,
    maxEndpoints: number,
  ): void {
    const { pools, stable, inspect = [] } = table
    this.popular = table.remembersRequests && (this.popular ?? new PopularRequests())
    this.#reportsPopular = table.reportsRequests === true
    this.#isEnabled = maxEndpoints > 0
    this.usage = table.usage && this.#isEnabled ? (this.usage ?? new UsageLog()) : undefined
    this.usage?.sampleFor(table.usage ?? [])
    const serving = pools.filter(({ weight }) => weight > 0)
    if (serving.length < 2 || maxEndpoints === 0) this.#split = undefined
    else {
      if (!this.#split?.covers(serving)) this.#split = new SplitCounters(serving, maxEndpoints)
      this.#split.configure(serving, stable, inspect)
    }
  }

  templateOf(target: string): Template | undefined {
    return this.#templates.find(target)
  }

  endpointsOf(request: RequestHead): RequestEndpoints {
    return new RequestEndpoints(this.#templates, request)
  }

  /** Ignores a path without a template, so that invented paths get no name. */
  failed({ method, target }: Pick<RequestHead, "method" | "target">, known: Template | undefined): void {
    if (!this.#isEnabled) return
    const template = known ?? this.templateOf(target)
    if (template) this.failures.add(`${method} ${template.name}`)
  }

  /** Records a failure; see `IsolatedFailures`. */
  isIsolatedFailure(request: RequestHead, origin: Sender): boolean {
    return this.#isolated.failed(request, origin, this.templateOf(request.target))
  }

  /** `isLate`: the response took longer than a client can be expected to wait. */
  learn(
    request: RequestHead,
    origin: Sender,
    status: number,
    isLate: boolean,
    now: number,
    isGrpc = false,
  ): void {
    const { method, target } = request
    this.#hasResponded = true
    if (now - this.#budgetAt >= 1_000) this.#everySecond(now)
    if (status === 404 || (isGrpc && status >= 400) || (this.#budget <= 0 && !isLate)) return
    this.#budget -= 1
    const template = isGrpc ? this.#templates.learnMethod(target) : this.#templates.learn(target)
    if (status < 400) this.#isolated.succeeded(request, origin, template)
    if (!template || status >= 400) return
    template.promptResponses = isLate ? 0 : template.promptResponses + 1
    template.worksAsWritten ||= method === "GET" && template.name === target
  }

  /** Whether a client that gave up waiting for this path shows a failure. Leaving a long poll does not. */
  expectsPromptResponse(target: string): boolean {
    return !this.#hasResponded || (this.templateOf(target)?.promptResponses ?? 0) >= alwaysPrompt
  }

  #everySecond(now: number): void {
    this.#budget = learnedPerSecond
    this.#budgetAt = now
    // Templates of removed routes must not keep new ones out, but names stay the same during a comparison.
    if (!this.#templates.isFull || this.#split || now - this.#learningSince < hour) return
    this.#templates = new PathTemplates()
    this.#learningSince = now
  }
}
