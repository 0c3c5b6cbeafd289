import { randomUUID } from "node:crypto"
import { Agent, type ClientRequest, request } from "node:http"
import { isDenied, type MirroredRequest } from "../../../core/responses/copied.ts"
import type { MirrorCounters } from "../../../ports/counters.ts"
import type { Copyable, Outcome } from "./log-line.ts"
import { Tally } from "./tally.ts"

/** Maximum mirrored requests in flight; others are dropped, never queued. */
const limit = 64
/** The maximum age of a request that is copied, in ms, so that the candidate gets current traffic. */
const freshFor = 1_000
/** How long to wait for the log line of a completed mirrored request, in ms. */
const timeoutMs = 1_000

/** The sample's limits: one request in so many ms, with a maximum number, age and length. */
const sampleIntervalMs = 100
const maxSamples = 20
const sampleLifetimeMs = 10_000
const maxSampleLength = 500

export type Mirrored = {
  /** The mirrored route, and the route that receives its mirrored requests. */
  readonly from: string
  readonly to: string
  readonly timeout: number
  readonly deny?: readonly string[] | undefined
  readonly tell?: boolean | undefined
  /** The address of the other route; undefined: it has none. */
  readonly address: string | undefined
}

type Sums = {
  readonly to: string
  sent: number
  dropped: number
  readonly primary: Tally
  readonly candidate: Tally
  recent: readonly MirroredRequest[]
}

type UnderWay = {
  readonly sums: Sums
  readonly primary: Outcome
  readonly request: ClientRequest
  readonly deadline: number
  /** The result as seen here; the log's result takes precedence, since it measures both sides alike. */
  seen: Outcome | undefined
}

/**
 * Mirrors completed requests to another route and discards the responses. Results are counted in pairs, from
 * the log.
 */
export class RequestMirror {
  readonly #agent = new Agent({ keepAlive: true, maxSockets: limit })
  readonly #underWay = new Map<string, UnderWay>()
  readonly #sums = new Map<string, Sums>()
  readonly #sweeper: NodeJS.Timeout
  readonly #secret: string

  /** `secret`: the prefix by which HAProxy recognises mirrored requests. */
  constructor(secret: string) {
    this.#secret = secret
    this.#sweeper = setInterval(() => this.#sweep(Date.now()), 100)
    this.#sweeper.unref()
  }

  make(copy: Copyable, at: number, primary: Outcome, mirrored: Mirrored): void {
    if (isDenied(mirrored.deny ?? [], copy.path)) return
    const now = Date.now()
    const sums = this.#sumsOf(mirrored.from, mirrored.to)
    if (mirrored.tell) report(sums, copy, now)
    const [host, port] = mirrored.address?.split(":") ?? []
    if (now - at > freshFor || this.#underWay.size >= limit || !host || !port) {
      sums.dropped += 1
      return
    }
    const id = `${this.#secret}.${randomUUID()}`
    const outgoing = send(copy, id, host === "0.0.0.0" ? "127.0.0.1" : host, port, this.#agent)
    if (!outgoing) {
      sums.dropped += 1
      return
    }
    const underWay: UnderWay = {
      sums,
      primary,
      request: outgoing,
      deadline: now + mirrored.timeout,
      seen: undefined,
    }
    this.#underWay.set(id, underWay)
    outgoing.on("response", (response) => {
      const seen = { bad: (response.statusCode ?? 500) >= 500, ms: Date.now() - now }
      response.resume()
      response.on("end", () => (underWay.seen ??= seen))
      response.on("error", () => (underWay.seen ??= { bad: true, ms: seen.ms }))
    })
    outgoing.on("error", () => (underWay.seen ??= { bad: true, ms: undefined }))
    outgoing.end()
  }

  /** Reports a mirrored request's result from the log; `taken`: an instance received the copy. */
  ended(id: string, outcome: Outcome | "gone", taken: boolean): void {
    const underWay = this.#underWay.get(id)
    if (!underWay) return
    this.#underWay.delete(id)
    if (!taken) underWay.sums.dropped += 1
    else this.#count(underWay, outcome === "gone" ? { bad: true, ms: undefined } : outcome)
  }

  read(route: string, to: string): MirrorCounters {
    const sums = this.#sumsOf(route, to)
    const { sent, dropped, primary, candidate } = sums
    sums.recent = sums.recent.filter(({ at }) => Date.now() - at < sampleLifetimeMs)
    return { to, sent, dropped, recent: sums.recent, primary: primary.read(), candidate: candidate.read() }
  }

  close(): void {
    clearInterval(this.#sweeper)
    this.#agent.destroy()
  }

  #count({ sums, primary }: UnderWay, candidate: Outcome): void {
    sums.sent += 1
    sums.primary.add(primary)
    sums.candidate.add(candidate)
  }

  #sweep(now: number): void {
    for (const [id, underWay] of this.#underWay) {
      if (now < underWay.deadline + (underWay.seen ? timeoutMs : 0)) continue
      this.#underWay.delete(id)
      underWay.request.destroy()
      this.#count(underWay, underWay.seen ?? { bad: true, ms: undefined })
    }
  }

  #sumsOf(route: string, to: string): Sums {
    const known = this.#sums.get(route)
    if (known?.to === to) return known
    const fresh = { to, sent: 0, dropped: 0, primary: new Tally(), candidate: new Tally(), recent: [] }
    this.#sums.set(route, fresh)
    return fresh
  }
}

/** Keeps a small sample for a comparison of responses, limited in number, rate and age. */
function report(sums: Sums, { method, path, headers }: Copyable, now: number): void {
  const last = sums.recent.at(-1)
  if ((last !== undefined && now - last.at < sampleIntervalMs) || path.length > maxSampleLength) return
  sums.recent = [...sums.recent.slice(1 - maxSamples), { at: now, method, target: path, headers }]
}

/** Undefined when Node refuses to send such a request. */
function send(
  copy: Copyable,
  id: string,
  host: string,
  port: string,
  agent: Agent,
): ClientRequest | undefined {
  try {
    return request({
      host,
      port,
      agent,
      method: copy.method,
      path: copy.path,
      headers: { ...copy.headers, "X-Mirror": "1", "X-Immunity-Copy": id },
    })
  } catch {
    return undefined
  }
}
