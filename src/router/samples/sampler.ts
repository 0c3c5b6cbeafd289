import type { Calls } from "../../core/responses/body-traits.ts"
import { examined, examinedAccess, type Traits } from "../../core/responses/traits.ts"
import { type FeatureCounts, increment } from "../endpoints/feature-counts.ts"
import type { RequestSummary, ResponseSummary } from "../http/summaries.ts"
import { AnonymousAccess, refused } from "./anonymous-access.ts"
import { BodyCapture } from "./body-capture.ts"
import type { Inspector } from "./inspector.ts"
import type { Sample } from "./sample.ts"
import { fullCapacity, TraitTable } from "./trait-table.ts"

/** The counts of one endpoint, by the index of the pool. */
type EndpointCounts = readonly FeatureCounts[]

/** A response whose pool the weights chose. */
export type Candidate = Calls & {
  readonly request: RequestSummary
  readonly response: ResponseSummary
  readonly pool: number
  readonly at: number
  /** The endpoint of the request. */
  readonly endpoint: EndpointCounts
  /** For a batch, the endpoints of its results; undefined for one without a name. */
  readonly results: () => readonly (EndpointCounts | undefined)[]
  /** False if a sticky client has already contributed such a sample of this endpoint. */
  readonly isIndependent: (sample: "response" | "access") => boolean
}

export type SamplerSettings = {
  readonly signals: Sample["signals"]
  /** By the index of the pool. */
  readonly weights: readonly number[]
  readonly baseline: number
}

type Endpoint = {
  readonly table: TraitTable
  readonly access: AnonymousAccess
  samples: number
  nextAt: number
}

/** The time between two samples of an endpoint grows with their number. */
const gapMs = { perSample: 5, max: 1_000 }
const accessChecksPerSecond = 200
const rareSamples = 100
/** With a small weight, most samples of the other side would be wasted. */
const maxOdds = 3

/** Chooses the responses of one route that are examined while its traffic is split. */
export class Sampler {
  readonly #totals: EndpointCounts
  readonly #capacity = fullCapacity()
  readonly #endpoints = new Map<EndpointCounts, Endpoint>()
  #settings: SamplerSettings
  #accessChecks = { second: 0, count: 0 }

  /** `totals`: the counts of the whole route. */
  constructor(totals: EndpointCounts, settings: SamplerSettings) {
    this.#totals = totals
    this.#settings = settings
  }

  startStep(settings: SamplerSettings): void {
    this.#settings = settings
    for (const endpoint of this.#endpoints.values()) {
      endpoint.table.startStep()
      endpoint.samples = 0
    }
  }

  /** A quick test that spares most responses of a busy route any further work. */
  isDue(endpoint: EndpointCounts, at: number): boolean {
    return this.#mayCheckAccess(at) || at >= (this.#endpoints.get(endpoint)?.nextAt ?? 0)
  }

  /** Undefined unless the response is sampled. The choice depends on neither its content nor the other pools' state. */
  sample(candidate: Candidate, inspector: Inspector): BodyCapture | undefined {
    const { request, response, pool, at, isGraphql, isTrpcBatch } = candidate
    const { signals, weights } = this.#settings
    const lightest = Math.min(...weights.filter((weight) => weight > 0))
    if (Math.random() * (weights[pool] ?? 0) > maxOdds * lightest) return undefined
    const endpoint = this.#endpointOf(candidate.endpoint)
    this.#countAccess(candidate, endpoint)
    const { status } = response
    if (at < endpoint.nextAt || status < 200 || status === 304 || status >= 400 || request.method === "HEAD")
      return undefined
    if (!inspector.accepts(at, endpoint.samples < rareSamples)) endpoint.nextAt = at + 100
    if (at < endpoint.nextAt || !candidate.isIndependent("response")) return undefined
    endpoint.samples += 1
    endpoint.nextAt = at + Math.min(gapMs.max, endpoint.samples * gapMs.perSample)
    const results = candidate.results()
    const sample = { request, response, signals, isGraphql, isTrpcBatch }
    return new BodyCapture(inspector, sample, ({ content, protection }) => {
      if (protection) this.#add(endpoint, protection, pool, examined.protection)
      for (const [index, traits] of content.entries()) {
        const counts = results[index]
        if (counts) this.#add(this.#endpointOf(counts), traits, pool, examined.content)
      }
    })
  }

  /** Needs no body, so it has a larger budget of its own: anonymous requests may be few among many. */
  #countAccess({ request, response, pool, at, isIndependent }: Candidate, endpoint: Endpoint): void {
    if (!this.#mayCheckAccess(at)) return
    this.#accessChecks.count += 1
    const { signals, baseline } = this.#settings
    const access = signals.protection && endpoint.access.observe(request, response, pool === baseline)
    if (access && isIndependent("access"))
      this.#add(endpoint, access, pool, access === refused ? examinedAccess : undefined)
  }

  #mayCheckAccess(at: number): boolean {
    const second = Math.floor(at / 1_000)
    if (second > this.#accessChecks.second) this.#accessChecks = { second, count: 0 }
    return this.#accessChecks.count < accessChecksPerSecond
  }

  #add({ table }: Endpoint, traits: Traits, pool: number, total: string | undefined): void {
    const totals = this.#totals[pool]
    if (totals && total) increment(totals, total)
    table.add(traits, pool, this.#settings.baseline)
  }

  #endpointOf(counts: EndpointCounts): Endpoint {
    let endpoint = this.#endpoints.get(counts)
    if (!endpoint) {
      endpoint = {
        table: new TraitTable(counts, this.#capacity),
        access: new AnonymousAccess(),
        samples: 0,
        nextAt: 0,
      }
      this.#endpoints.set(counts, endpoint)
    }
    return endpoint
  }
}
