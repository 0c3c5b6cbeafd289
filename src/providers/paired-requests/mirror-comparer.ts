import { setTimeout as sleep } from "node:timers/promises"
import type { Observation, PathCount } from "../../core/model/measurement.ts"
import { type Discordance, discordances } from "../../core/responses/difference.ts"
import { endpointOf } from "../../core/responses/endpoint-name.ts"
import { type Flat, flatten } from "../../core/responses/flatten.ts"
import { redact } from "../../core/responses/redact.ts"
import type { RequestToRepeat, ToCompare } from "./messages.ts"
import { type Responded, send } from "./send.ts"

/** Maximum requests in one round, each sent at most twice; others are dropped. */
export const maxRequests = 20
/** Maximum paths kept from one round; other differences appear in the next. */
const maxKept = 200
/** Maximum distinct endpoints per application. The rest share one name, since clients can invent paths. */
const maxEndpoints = 100
const limits = { timeoutMs: 1_200, maxBytes: 256 * 1024 }
/** No new request starts after this time, in ms, because the caller of the round soon gives up. */
const enoughMs = 2_500
/** Maximum in-flight requests while the stable instances are fast; each goes to one or two of them. */
const maxConcurrent = 4
/** Maximum in-flight requests on each stable instance, where there are few. */
const maxPerInstance = 4
/** Concurrency increases while responses are this fast, or nearly as fast as a lone request's. */
const quickMs = 100
const hardlySlower = 1.5
/** The pause before the next requests, in ms. */
const pauseMs = 40
/** Stable instances that are slower than this, or fail, so many times in a row are overloaded. */
const slowMs = 600
const slowInARow = 3
const restMs = 10_000

type Target = { readonly address: string; readonly own: readonly string[] }
type Trio = { readonly first: Target; readonly second: Target; readonly candidate: Target }
type Compared = { readonly found: readonly Discordance[] | undefined; readonly tookMs: number }
/**
 * `tookMs`: the slowest response from a stable instance, infinite when one is missing. `again`: the
 * differences when a suspicious request was repeated.
 */
type Twice = Compared & { readonly again: readonly Discordance[] }

/**
 * Sends the same harmless requests to two stable instances (or one twice) and the candidate, and counts where
 * exactly one of the latter two differs from the first; a different shape must occur twice.
 */
export class MirrorComparer {
  readonly #random: () => number
  /** The end of the pause, by application. */
  readonly #restUntil = new Map<string, number>()
  /** Successive slow responses by application, over all rounds. */
  readonly #slow = new Map<string, number>()
  readonly #endpoints = new Map<string, Set<string>>()

  constructor(random: () => number = Math.random) {
    this.#random = random
  }

  /** Runs one round. Throws when no instance responded, and while the stable instances are overloaded. */
  async compare({ app, candidates, stable, requests }: ToCompare): Promise<Observation> {
    const startedAt = performance.now()
    const restUntil = this.#restUntil.get(app) ?? 0
    if (startedAt < restUntil)
      throw new Error(
        `the stable instances of ${app} are slow or unresponsive; response comparison resumes in ${Math.ceil((restUntil - startedAt) / 1_000)}s`,
      )
    const counts = new Map<string, PathCount>()
    let compared = 0
    let slow = this.#slow.get(app) ?? 0
    const waiting = requests.slice(0, maxRequests)
    const widest = Math.min(
      maxConcurrent,
      Math.max(1, Math.floor((maxPerInstance * Object.keys(stable).length) / 2)),
    )
    let aloneMs = 0
    // Starts with one request at a time, and returns to that after a slow response, to spare busy instances.
    for (let width = 1; waiting.length > 0; ) {
      if (performance.now() - startedAt >= enoughMs || slow >= slowInARow) break
      const queried = waiting.splice(0, width)
      const seen = await Promise.all(
        queried.map((one) =>
          this.#sendTwice(this.#chooseTrio(targetsIn(stable), targetsIn(candidates)), one),
        ),
      )
      // Results are counted in the order of the requests, not of their responses.
      for (const [i, one] of queried.entries()) {
        const { found, again } = seen[i] ?? noResponse
        if (!found) continue
        compared++
        const endpoint = this.#nameOf(app, one)
        for (const difference of found) count(counts, endpoint, difference, again)
      }
      const tookMs = Math.max(...seen.map((one) => one.tookMs))
      // One delay holds up all in-flight requests, so it counts as a single slow response.
      slow = tookMs > slowMs ? slow + 1 : 0
      if (width === 1) aloneMs = tookMs
      const maySendMore = slow === 0 && tookMs <= Math.max(quickMs, hardlySlower * aloneMs)
      width = maySendMore ? Math.min(2 * width, widest) : 1
      await sleep(pauseMs)
    }
    this.#slow.set(app, slow >= slowInARow ? 0 : slow)
    if (slow >= slowInARow) this.#restUntil.set(app, performance.now() + restMs)
    if (compared === 0)
      throw new Error("no request received a response from both the candidate and the stable instances")
    return { kind: "answers", compared, paths: [...counts.values()] }
  }

  #chooseTrio(stable: readonly Target[], candidates: readonly Target[]): Trio {
    const [first, second] = this.#shuffled(stable)
    const [candidate] = this.#shuffled(candidates)
    if (!first || !candidate)
      throw new Error("response comparison needs both a stable and a candidate instance")
    return { first, second: second ?? first, candidate }
  }

  /** Repeats a request whose response differs in shape on the candidate alone. */
  async #sendTwice(trio: Trio, queried: RequestToRepeat): Promise<Twice> {
    const once = await this.#send(trio, queried)
    const suspect = once.found?.some(({ structural, who }) => structural && who === "candidate")
    return { ...once, again: suspect ? ((await this.#send(trio, queried)).found ?? []) : [] }
  }

  /** `found` is undefined when one of the three gave no response: other metrics judge errors and timeouts. */
  async #send({ first, second, candidate }: Trio, queried: RequestToRepeat): Promise<Compared> {
    const flat: (Flat | undefined)[] = []
    let tookMs = 0
    await Promise.all(
      this.#shuffled([first, second, candidate].map((target, i) => ({ target, i }))).map(
        async ({ target, i }) => {
          const startedAt = performance.now()
          const outcome = await send(target.address, queried, limits)
          flat[i] = outcome.kind === "response" ? flattened(outcome, target) : undefined
          if (target !== candidate)
            tookMs = Math.max(tookMs, flat[i] ? performance.now() - startedAt : Infinity)
        },
      ),
    )
    const [a, b, c] = flat
    return { found: a && b && c ? discordances(a, b, c) : undefined, tookMs }
  }

  #nameOf(app: string, { method, target }: RequestToRepeat): string {
    const name = endpointOf(method, target)
    const known = this.#endpoints.get(app) ?? new Set()
    this.#endpoints.set(app, known)
    if (known.size < maxEndpoints) known.add(name)
    return known.has(name) ? name : `${method} (others)`
  }

  #shuffled<T>(list: readonly T[]): readonly T[] {
    return list
      .map((one) => ({ one, by: this.#random() }))
      .sort((a, b) => a.by - b.by)
      .map(({ one }) => one)
  }
}

const noResponse: Twice = { found: undefined, again: [], tookMs: 0 }

function flattened({ response, body }: Responded, { own }: Target): Flat {
  const fields = [...Map.groupBy(response.headers, ({ lower }) => lower)]
  const headers = Object.fromEntries(
    fields.map(([name, all]) => [name, all.map(({ value }) => value).join(", ")]),
  )
  return flatten({ status: response.status, headers, body: body?.toString("utf8") }, own)
}

const targetsIn = (addresses: Readonly<Record<string, string>>): readonly Target[] =>
  Object.entries(addresses).map(([id, address]) => ({ address, own: [id, address] }))

function count(
  counts: Map<string, PathCount>,
  endpoint: string,
  { path, structural, who, difference }: Discordance,
  again: readonly Discordance[],
): void {
  const key = `${structural} ${endpoint} ${path}`
  const known = counts.get(key)
  if (!known && counts.size >= maxKept) return
  const past = known ?? { endpoint, path, structural, raw: 0, confirmed: 0, noise: 0 }
  if (who === "second") {
    counts.set(key, { ...past, noise: past.noise + 1 })
    return
  }
  const repeated =
    structural && again.some((one) => one.structural && one.who === "candidate" && one.path === path)
  counts.set(key, {
    ...past,
    raw: past.raw + 1,
    confirmed: past.confirmed + (repeated ? 1 : 0),
    sample: redact(difference),
  })
}
