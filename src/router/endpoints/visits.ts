import {
  type Browser,
  visit as feature,
  inBrowser,
  namesSignIn,
  visitLength,
} from "../../core/model/visits.ts"
import { headerValue } from "../http/headers.ts"
import type { RequestHead } from "../http/request-head.ts"
import { isAsset } from "../skew/assets.ts"
import { requestKind } from "../skew/request-kind.ts"
import { type FeatureCounts, increment } from "./feature-counts.ts"
import type { Template } from "./path-templates.ts"
import { RecentMap } from "./recent-map.ts"
import { combine, hashOf } from "./sightings.ts"

/** A request of a sticky client whom the weights assigned, with the status of its response. */
export type VisitorRequest = {
  readonly client: number
  readonly pool: string
  readonly request: RequestHead
  readonly status: number
  readonly at: number
}

/** An endpoint that a request calls; a batch calls several. `template` is undefined until it has a name. */
export type Call = { readonly template: Template | undefined; readonly isWrite: boolean }

/** Without a template, and beyond the limit of endpoints, these are the counts of the whole route. */
type CountsOf = (pool: string, template?: Template, method?: string) => FeatureCounts | undefined

type Visit = {
  readonly pool: string
  readonly beganAt: number
  readonly browser: Browser | undefined
  hasLooped: boolean
  requests: number
  pages: number
  hasSignedIn: boolean
  lastWrite: Trace | undefined
  /** A sign-in whose next page has not been shown yet. */
  signIn: Trace | undefined
}

/** One visitor's requests to one endpoint. */
type Trace = {
  readonly counts: FeatureCounts
  /** The `bits` of the features in which the visitor has been counted. */
  counted: number
  requests: number
  lastAt: number
  lastGapMs: number
  /** The hash of the last URL that was fetched without a pause, and how often in a row. */
  lastUrl: number
  repeats: number
}

type Feature = (typeof feature)[keyof typeof feature]
const bits = new Map<Feature, number>(Object.values(feature).map((name, index) => [name, 1 << index]))

const limits = { visits: 20_000, traces: 50_000 }
const atOnceMs = 3_000
const minPollingMs = 400
const loopRepeats = 10

/**
 * Follows the visits that begin at one weight, and counts each visitor once for each endpoint that they reach.
 * Visitors are hashes, held in memory only.
 */
export class Visits {
  readonly #countsOf: CountsOf
  readonly #visits = new RecentMap<Visit>(limits.visits)
  readonly #traces = new RecentMap<Trace>(limits.traces)

  constructor(countsOf: CountsOf) {
    this.#countsOf = countsOf
  }

  /** `mayBegin`: false while traffic ramps up, when the canary gets fewer visitors than its weight says. */
  observe(seen: VisitorRequest, calls: readonly Call[], mayBegin: boolean): void {
    const { client, request } = seen
    if (calls[0]?.template?.isFile) return
    const known = this.#visits.get(client)
    if (!known && !(mayBegin && beginsVisit(seen))) return
    const kind = requestKind(request)
    if (kind === "service-worker" || (kind !== "navigation" && isBackground(request, calls))) return
    const visit = known ?? this.#begin(seen)
    visit.requests += 1
    if (visit.requests >= 8 && (visit.requests & (visit.requests - 1)) === 0)
      this.#countOnRoute(visit, visitLength(Math.log2(visit.requests)))
    for (const call of calls) {
      const trace = this.#traceOf(visit, seen, call)
      if (!trace) continue
      if (isLoop(trace, seen) && countOnce(trace, feature.looped) && !visit.hasLooped) {
        visit.hasLooped = true
        this.#countOnRoute(visit, feature.looped)
      }
      countRequest(trace, seen)
      if (call.isWrite) countWrite(visit, trace, call, seen)
      else if (!known) countOnce(trace, feature.landed)
      else if (isShown(seen.status)) countRead(visit, trace, call, kind === "navigation")
    }
  }

  #begin({ client, pool, request, at }: VisitorRequest): Visit {
    const visit = {
      pool,
      beganAt: at,
      browser: browserOf(request),
      hasLooped: false,
      requests: 0,
      pages: 1,
      hasSignedIn: false,
      lastWrite: undefined,
      signIn: undefined,
    }
    this.#countOnRoute(visit, feature.began)
    if (visit.browser) this.#countOnRoute(visit, inBrowser(feature.began, visit.browser))
    return this.#visits.set(client, visit)
  }

  #countOnRoute({ pool }: Visit, name: string): void {
    const counts = this.#countsOf(pool)
    if (counts) increment(counts, name)
  }

  /** A visitor counts for the pool on which the visit began, even if another one has to step in. */
  #traceOf(
    visit: Visit,
    { client, request }: VisitorRequest,
    { template, isWrite }: Call,
  ): Trace | undefined {
    const key = combine(client, template ? hashOf(request.method, template.hash) : Number(isWrite))
    const known = this.#traces.get(key)
    if (known) return known
    const counts = this.#countsOf(visit.pool, template, request.method)
    return (
      counts &&
      this.#traces.set(key, {
        counts,
        counted: 0,
        requests: 0,
        lastAt: 0,
        lastGapMs: 0,
        lastUrl: 0,
        repeats: 0,
      })
    )
  }
}

const isShown = (status: number): boolean => status < 300 || status === 304

/** A request from one of the site's own pages continues a visit that began before, or at another weight. */
function beginsVisit({ request: { headers, host }, status }: VisitorRequest): boolean {
  if (!isShown(status)) return false
  const referer = headerValue(headers, "referer")
  return (
    referer === undefined ||
    (headerValue(headers, "sec-fetch-site") !== "same-origin" && referer.split("/", 3)[2] !== host)
  )
}

/** Requests that say nothing about what the visitor did. */
const isBackground = (request: RequestHead, [call]: readonly Call[]): boolean =>
  request.method === "OPTIONS" ||
  (call?.template === undefined && isAsset(request)) ||
  request.headers.some(({ lower }) => lower === "sec-purpose" || lower === "next-router-prefetch")

function browserOf({ headers }: RequestHead): Browser | undefined {
  const agent = headerValue(headers, "user-agent") ?? ""
  if (agent.includes("Chrome/")) return "Chrome"
  if (agent.includes("Firefox/")) return "Firefox"
  return agent.includes("AppleWebKit/") ? "Safari" : undefined
}

/** Faster than any polling. Typing and uploads are as fast, but change the URL or use another method. */
function isLoop(trace: Trace, { request, at }: VisitorRequest): boolean {
  const url = request.method === "GET" && at - trace.lastAt < minPollingMs ? hashOf(request.target) : 0
  trace.repeats = url !== 0 && url === trace.lastUrl ? trace.repeats + 1 : 2
  trace.lastUrl = url
  return trace.repeats >= loopRepeats
}

function countOnce(trace: Trace, name: Feature): boolean {
  const bit = bits.get(name) ?? 0
  if (trace.counted & bit) return false
  trace.counted |= bit
  increment(trace.counts, name)
  return true
}

function countRequest(trace: Trace, { status, at }: VisitorRequest): void {
  const gapMs = trace.requests === 0 ? 0 : at - trace.lastAt
  if (gapMs >= minPollingMs && Math.abs(gapMs - trace.lastGapMs) < gapMs / 20)
    countOnce(trace, feature.polled)
  if (status < 400) countOnce(trace, feature.succeeded)
  increment(trace.counts, feature.requests)
  trace.requests += 1
  trace.lastAt = at
  trace.lastGapMs = gapMs
}

function countWrite(visit: Visit, trace: Trace, { template }: Call, { at }: VisitorRequest): void {
  if (template && namesSignIn(template.name)) {
    visit.hasSignedIn = true
    visit.signIn = trace
  }
  if (!countOnce(trace, feature.write)) return void countOnce(trace, feature.again)
  if (visit.browser) increment(trace.counts, inBrowser(feature.write, visit.browser))
  if (visit.pages === 1 && at - visit.beganAt < atOnceMs) countOnce(trace, feature.atOnce)
  if (template?.isTelemetry) return
  if (visit.lastWrite) countOnce(visit.lastWrite, feature.continued)
  visit.lastWrite = trace
}

function countRead(visit: Visit, trace: Trace, { template }: Call, isPage: boolean): void {
  const reached = (bits.get(feature.page) ?? 0) | (bits.get(feature.read) ?? 0)
  if (!(trace.counted & reached)) countOnce(trace, isPage ? feature.page : feature.read)
  if (visit.hasSignedIn) countOnce(trace, feature.signedIn)
  if (!isPage) return
  if (visit.signIn && template && trace.requests > 1 && namesSignIn(template.name))
    countOnce(visit.signIn, feature.again)
  visit.signIn = undefined
  visit.pages += 1
}
