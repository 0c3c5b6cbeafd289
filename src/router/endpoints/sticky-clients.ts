import { combine, hashOf, Sightings } from "./sightings.ts"

/** Failures, and latencies of one magnitude, that a client contributes. Too few to fail a release alone. */
const perClient = 2
/** Slightly more than the default warm-up, during which a client's first responses are not analyzed. */
const warmUp = 12_000

/** A page counts as loading for one to two such periods. */
const pageLoadMs = 5_000

const tags = { assigned: 1, failed: 2, rejected: 3, works: 4, latency: 5 }

/**
 * Decides which requests of sticky clients are independent evidence. A sticky client is assigned to a release once,
 * so its thousandth 404 says no more than its first. Clients and URLs are hashes, held in memory only.
 */
export class StickyClients {
  #sightings: Sightings | undefined
  #step = 0
  #stepAt: number | undefined

  get #seen(): Sightings {
    this.#sightings ??= new Sightings()
    return this.#sightings
  }

  /** Every client counts once more at a new weight, because the bake is a new comparison. */
  startStep(): void {
    this.#step += 1
    this.#stepAt = undefined
  }

  isNew(client: number): boolean {
    return this.#seen.add(combine(client, tags.assigned)) === 1
  }

  isFirstOutcome(client: number, endpoint: number, outcome: number, now: number): boolean {
    return this.#seen.add(combine(combine(this.#inPeriod(client, now), endpoint), outcome)) === 1
  }

  /** Magnitudes are 16 ms, 64 ms, 256 ms and so on. */
  countsLatency(client: number, ms: number, now: number): boolean {
    const magnitude = Math.max(2, (33 - Math.clz32(ms)) >> 1)
    return this.#seen.add(combine(this.#inPeriod(client, now), tags.latency + magnitude)) <= perClient
  }

  countsRejection(client: number): boolean {
    return this.#seen.add(combine(client, tags.rejected)) <= perClient
  }

  succeeded(client: number, url: number, pool: string): void {
    this.#seen.add(combine(url, client))
    this.#seen.add(combine(url, tags.works))
    this.#seen.add(hashOf(pool, url))
  }

  /**
   * A failure always counts if the URL just worked for this client, or works on the other release only.
   * `workedBefore`: the URL is known to work from earlier traffic.
   */
  countsFailure(client: number, url: number, pool: string, workedBefore: boolean): boolean {
    const seen = this.#seen
    if (seen.remove(combine(url, client))) return true
    const works = workedBefore || seen.count(combine(url, tags.works)) > 0
    if (works && seen.count(hashOf(pool, url)) === 0) return true
    return seen.add(combine(client, tags.failed)) <= perClient
  }

  loadedPage(client: number, pool: string, target: string, now: number): void {
    this.#seen.add(pageKey(client, pool, target, now))
  }

  /** Whether the pool served this page to the client a moment ago, so that the page is not an older release's. */
  isLoadingPage(client: number, pool: string, target: string, now: number): boolean {
    return [now, now - pageLoadMs].some((at) => this.#seen.count(pageKey(client, pool, target, at)) > 0)
  }

  #inPeriod(client: number, now: number): number {
    this.#stepAt ??= now
    return combine(client, -2 * this.#step + (now - this.#stepAt < warmUp ? 0 : 1))
  }
}

const pageKey = (client: number, pool: string, target: string, at: number): number =>
  combine(hashOf(pool, hashOf(target, client)), Math.floor(at / pageLoadMs))
