import {
  endpointToRepeat,
  isProven,
  noRehearsal,
  observePair,
  type RehearsalSettings,
  rehearsalVerdict,
} from "../../core/judge/rehearsal/rehearsal.ts"
import { isYoung, mayBeCold } from "../../core/judge/warmth.ts"
import { sumOf } from "../../core/model/counts.ts"
import type { Sides } from "../../core/model/signals.ts"
import type { Duration, Instant } from "../../core/model/time.ts"
import type { Verdict } from "../../core/model/verdict.ts"
import { isDenied } from "../../core/responses/copied.ts"
import {
  type Probe,
  type ProbeChain,
  type ProbedResponse,
  reachedPage,
  statusOf,
} from "../../core/responses/probe.ts"
import { planRehearsal, type Rehearsed, rehearsed, siteOf } from "../../core/responses/rehearsal-plan.ts"
import { type AnonymousRequest, isRepeatable } from "../../core/responses/repeatable.ts"
import type { RehearsalSpec } from "../../core/state/effects.ts"
import { errorText } from "../../lib/error-text.ts"
import type { Clock } from "../../ports/clock.ts"
import type { Prober } from "../../ports/prober.ts"

/** The present state of what a rehearsal needs. Instances may be replaced while it runs. */
export type RehearsalParts = {
  readonly clock: Clock
  readonly prober: Prober
  /** The addresses of healthy instances. */
  readonly addresses: () => Sides<readonly string[]>
  readonly popular: readonly AnonymousRequest[]
}

type Front = { readonly front: Rehearsed; readonly pages?: Sides<ProbeChain> | undefined }

const limits = {
  /** Between two requests to one release. */
  gap: 50,
  /** For sending each request of the plan once. */
  plan: 40_000,
  /** Requests are repeated up to these, which shows faults that affect one request in twenty. */
  repeats: { pairs: 150, perRequest: 40, time: 15_000 },
  /** For confirming suspicions and warming instances up, beyond the time for which they may be cold. */
  time: 90_000,
  pairs: 1_500,
  redirects: 3,
  /** Host names and schemes that are tried for the front page, and how many of them come from clients. */
  sites: 6,
  seenSites: 3,
  /** Requests in a row that the previous release fails, or that reach no instance. */
  failures: 5,
} as const

/**
 * Sends the same safe requests to the previous and the new release, one at a time, and repeats those that differ until
 * the difference is proven or has gone. The previous release is busy for at most a third of the time.
 */
export class Rehearsal {
  readonly #spec: RehearsalSpec
  readonly #settings: RehearsalSettings
  readonly #parts: RehearsalParts
  readonly #signal: AbortSignal
  readonly #startedAt: Instant
  #state = noRehearsal
  /** Each is an address and a target. */
  readonly #served = new Set<string>()
  /** Requests that the previous release does not serve. */
  readonly #dropped = new Set<Rehearsed>()
  /** By endpoint, the request to repeat more often than the others. */
  readonly #suspects = new Map<string, Rehearsed>()
  /** Requests that the previous release only redirects, which are repeated only if they differ. */
  readonly #redirected = new Set<Rehearsed>()
  #disallowed: readonly string[] = []
  #unsent = 0
  #failures = 0
  #cutShort: string | undefined

  constructor(spec: RehearsalSpec, settings: RehearsalSettings, parts: RehearsalParts, signal: AbortSignal) {
    this.#spec = spec
    this.#settings = settings
    this.#parts = parts
    this.#signal = signal
    this.#startedAt = parts.clock.now()
  }

  /** Never rejects: a rehearsal that cannot run must not stop a release. */
  async run(): Promise<Verdict> {
    try {
      const plan = await this.#sendPlan()
      await this.#repeat(plan)
      await this.#confirm(plan)
    } catch (error) {
      this.#cutShort = errorText(error)
    }
    const unsent = this.#unsent > 0 ? `${this.#unsent} requests did not fit into its time` : undefined
    return rehearsalVerdict(this.#state, this.#settings, this.#cutShort ?? unsent)
  }

  async #sendPlan(): Promise<readonly Rehearsed[]> {
    const { popular } = this.#parts
    const { paths, deny } = this.#spec
    const { front, pages } = await this.#findFront()
    const robots = rehearsed({ target: "/robots.txt", headers: { ...front.headers, accept: "*/*" } })
    const fixed = [front, robots].filter(({ target }) => !isDenied(deny, target))
    const rules = fixed.includes(robots) ? await this.#send(robots) : undefined
    this.#disallowed = [rules?.canary, rules?.baseline, pages?.canary].flatMap(
      (chain) => responseOf(chain)?.disallowed ?? [],
    )
    const plan = planRehearsal({
      front,
      paths,
      popular,
      deny,
      canaryPage: responseOf(pages?.canary),
      baselinePage: responseOf(pages?.baseline),
      disallowed: this.#disallowed,
    })
    const sent = [...fixed]
    for (const request of plan) {
      if (this.#isOver || this.#elapsed >= limits.plan) break
      await this.#send(request)
      sent.push(request)
    }
    this.#unsent = fixed.length + plan.length - sent.length
    return sent
  }

  /** The front page at the first site that serves it: a monitor may know only a host name that redirects. */
  async #findFront(): Promise<Front> {
    const sites = sitesOf(this.#spec, this.#parts.popular)
    const fallback = { front: frontOf(sites[0]) }
    if (isDenied(this.#spec.deny, "/")) return fallback
    const tried = new Map<string, Front>()
    for (let site = sites.shift(); site && tried.size < limits.sites; site = sites.shift()) {
      if (tried.has(siteOf(site))) continue
      const front = frontOf(site)
      const pages = await this.#send(front)
      if (pages && reachedPage(pages.baseline)) return { front, pages }
      tried.set(siteOf(site), { front, pages })
      const canonical = responseOf(pages?.baseline)?.canonicalSite
      if (canonical) sites.push(canonical)
    }
    return [...tried.values()].find(({ front }) => !this.#redirected.has(front)) ?? fallback
  }

  async #repeat(plan: readonly Rehearsed[]): Promise<void> {
    const { pairs, perRequest, time } = limits.repeats
    for (let round = 1; round < perRequest; round++)
      for (const request of plan) {
        if (this.#isOver || this.#state.pairs >= pairs || this.#elapsed >= time) return
        if (!this.#dropped.has(request) && !this.#redirected.has(request)) await this.#send(request)
      }
  }

  async #confirm(plan: readonly Rehearsed[]): Promise<void> {
    for (let turn = 0; !this.#isOver && !isProven(this.#state, this.#settings); turn++) {
      const endpoint = endpointToRepeat(this.#state)
      const own = plan.filter((request) => request.endpoint === endpoint && !this.#dropped.has(request))
      const next = own[Math.floor(turn / 2) % own.length]
      if (!next) return
      const suspect = own.find((request) => request === this.#suspects.get(next.endpoint))
      if (this.#state.pairs >= limits.pairs || this.#isOutOfTime)
        this.#cutShort = `${endpoint} still differed at the limit of its time`
      else await this.#send(turn % 2 === 0 ? (suspect ?? next) : next)
    }
  }

  /** The previous release goes first, so the new one gets no request that is not already served. */
  async #send(request: Rehearsed): Promise<Sides<ProbeChain> | undefined> {
    const addresses = await this.#chooseAddresses()
    if (!addresses) return undefined
    const { clock } = this.#parts
    const startedAt = clock.now()
    const baseline = await this.#follow(addresses.baseline, {
      ...request,
      target: request.baselineTarget ?? request.target,
    })
    const busyFor = sumOf([...new Set([baseline.first, baseline.last])], (probe) =>
      probe.kind === "response" ? probe.ms : 0,
    )
    const isMissing = [404, 410].includes(statusOf(baseline.first) ?? 0)
    if (isMissing || baseline.first.kind === "timeout") this.#dropped.add(request)
    if (isRedirected(baseline)) this.#redirected.add(request)
    const canary =
      isMissing || !isEvidence(baseline) ? undefined : await this.#follow(addresses.canary, request)
    this.#noteHealth(baseline, canary)
    if (canary && isEvidence(canary)) this.#observe(request, addresses.canary, { canary, baseline })
    await clock.sleep(Math.max(limits.gap, 3 * busyFor) - (clock.now() - startedAt), this.#signal)
    return canary && { canary, baseline }
  }

  /** Takes turns among the new instances, to warm all of them up, and waits for one that is being replaced. */
  async #chooseAddresses(): Promise<Sides<string> | undefined> {
    while (!this.#isOver) {
      const all = this.#parts.addresses()
      const [baseline, canary] = [all.baseline[0], all.canary[this.#state.pairs % all.canary.length]]
      if (baseline && canary) return { baseline, canary }
      if (!baseline) this.#cutShort = "the previous release has no healthy instance"
      else if (this.#isOutOfTime) this.#cutShort = "the release has no healthy instance"
      else await this.#parts.clock.sleep(500, this.#signal)
    }
    return undefined
  }

  async #follow(address: string, { target, headers }: AnonymousRequest): Promise<ProbeChain> {
    const { deny, signals } = this.#spec
    const probe = (path: string): Promise<Probe> =>
      this.#parts.prober.probe({ address, target: path, headers, signals })
    const first = await probe(target)
    let last = first
    for (let hops = 0; hops < limits.redirects && last.kind === "response" && !last.isLoop; hops++) {
      const next = last.redirectsTo
      if (next === undefined || !isRepeatable(next) || isDenied(deny, next)) break
      if (target !== "/" && isDenied(this.#disallowed, next)) break
      last = await probe(next)
    }
    return { first, last }
  }

  /** A release that is limiting its clients, or a previous one in trouble, must not get more requests. */
  #noteHealth(baseline: ProbeChain, canary: ProbeChain | undefined): void {
    const probes = [baseline.last, canary?.last]
    const isUnreachable = probes.some((probe) => probe?.kind === "unreachable")
    this.#failures = isUnreachable || (statusOf(baseline.first) ?? 500) >= 500 ? this.#failures + 1 : 0
    if (statusOf(baseline.last) === 429 || probes.some((probe) => probe && isLimited(probe)))
      this.#cutShort = "the application limits the rate of requests"
    else if (this.#failures >= limits.failures)
      this.#cutShort = isUnreachable
        ? "the control plane cannot connect to the instances"
        : "the previous release is failing"
  }

  #observe(request: Rehearsed, address: string, chains: Sides<ProbeChain>): void {
    const key = `${address} ${request.target}`
    const instances = Math.max(1, this.#parts.addresses().canary.length)
    const isCold = mayBeCold(
      { age: this.#elapsed, requests: this.#state.pairs / instances },
      this.#spec.warmup,
    )
    const warmth = !this.#served.has(key) ? "first" : isCold ? "cold" : "warm"
    this.#served.add(key)
    const pair = { ...chains, endpoint: request.endpoint, at: this.#elapsed, warmth } as const
    this.#state = observePair(this.#state, pair, this.#settings)
    if (this.#state.endpoints.get(request.endpoint)?.wasWorse) this.#suspects.set(request.endpoint, request)
  }

  get #elapsed(): Duration {
    return this.#parts.clock.now() - this.#startedAt
  }

  get #isOutOfTime(): boolean {
    return !isYoung(this.#elapsed - limits.time, this.#spec.warmup)
  }

  get #isOver(): boolean {
    return this.#cutShort !== undefined || this.#signal.aborted
  }
}

const isLimited = (probe: Probe): boolean => probe.kind === "response" && probe.isLimited

const isEvidence = ({ last }: ProbeChain): boolean => last.kind !== "unreachable" && !isLimited(last)

const responseOf = (chain: ProbeChain | undefined): ProbedResponse | undefined =>
  chain?.last.kind === "response" ? chain.last : undefined

const isRedirected = (chain: ProbeChain | undefined): boolean =>
  Math.floor((responseOf(chain)?.status ?? 0) / 100) === 3

/** The headers of the sites that clients address, the one with the most requests first, and of the configured one. */
function sitesOf(
  { host, isSecure }: RehearsalSpec,
  popular: readonly AnonymousRequest[],
): AnonymousRequest["headers"][] {
  const own = { host, "x-forwarded-proto": isSecure ? "https" : "http" }
  const seen = [...Map.groupBy(popular, ({ headers }) => siteOf(headers)).values()]
    .sort((a, b) => b.length - a.length)
    .slice(0, limits.seenSites)
    .map(([first]) => ({
      host: first?.headers.host ?? host,
      "x-forwarded-proto": first?.headers["x-forwarded-proto"] ?? own["x-forwarded-proto"],
    }))
  return [...seen, own]
}

const frontOf = (site: AnonymousRequest["headers"] | undefined): Rehearsed =>
  rehearsed({ target: "/", headers: { ...site, accept: "text/html,*/*;q=0.8" } })
