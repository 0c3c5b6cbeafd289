import { sentToSignIn } from "../../core/responses/use.ts"
import type { UseJson } from "../../protocol/router.ts"
import type { Template } from "../endpoints/path-templates.ts"
import { RecentMap } from "../endpoints/recent-map.ts"
import { combine, hashOf } from "../endpoints/sightings.ts"
import type { Sample } from "../samples/sample.ts"
import type { ClientIds } from "./client-ids.ts"
import { KeptReads } from "./kept-reads.ts"
import { Sittings } from "./sittings.ts"

/** Allows `burst` events at once, and `perSecond` on average. */
class Allowance {
  readonly #burst: number
  readonly #perMs: number
  #left: number
  #at = 0

  constructor(burst: number, perSecond: number) {
    this.#burst = burst
    this.#perMs = perSecond / 1_000
    this.#left = burst
  }

  /** The part of the burst that is left. */
  share(now: number): number {
    this.#left = Math.min(this.#burst, this.#left + Math.max(0, now - this.#at) * this.#perMs)
    this.#at = now
    return this.#left / this.#burst
  }

  take(now: number): boolean {
    if (this.share(now) * this.#burst < 1) return false
    this.#left -= 1
    return true
  }
}

/** Its path stays in the router's memory. */
type UnnamedUse = Omit<UseJson, "id" | "at" | "endpoint"> & { readonly method: string; readonly path: string }

/** `target`: the hash of the URL to which it redirected. */
export type Form = { readonly isSignIn: boolean; readonly target: number | undefined }
type LoadedPage = { readonly target: number; readonly isMissing: boolean; readonly asksToSignIn: boolean }
type Entry = { use: UseJson; readonly form: Form | undefined; readonly listedAt: number }

type Endpoint = { readonly uses: Allowance; readonly samples: Allowance }

/** Three readings of the control plane. */
const usesKeptMs = 30_000
export const maxUses = 200

const followedPerSecond = 50
const followedWithinMs = 2_000
const perClientMs = 2_000
const remembered = { endpoints: 300, clients: 1_000, unnamed: 30 }

/**
 * The latest uses of a route's endpoints, from which the control plane keeps its record. A small application has
 * nearly all of its requests here. On a busy route, the limits leave a sample that favours rare endpoints.
 */
export class UsageLog {
  readonly sittings = new Sittings()
  readonly keptReads = new KeptReads()
  /** Undefined while no response is sampled. */
  signals: Sample["signals"] | undefined
  readonly #uses = new Allowance(80, 4)
  readonly #samples = new Allowance(30, 1)
  readonly #endpoints = new RecentMap<Endpoint>(remembered.endpoints)
  readonly #lastUses = new RecentMap<number>(remembered.clients)
  #latest: Entry[] = []
  #unnamed: UnnamedUse[] = []
  #added = 0
  #followed = 0
  #followedSince = 0

  sampleFor(names: readonly string[]): void {
    const signals = { content: names.includes("content"), protection: names.includes("protection") }
    this.signals = signals.content || signals.protection ? signals : undefined
  }

  /** The only work that most requests of a busy route cause. */
  follows(now: number): boolean {
    if (now - this.#followedSince >= 1_000) {
      this.#followedSince = now
      this.#followed = 0
    }
    this.#followed += 1
    return this.#followed <= followedPerSecond
  }

  /** The choice does not depend on the outcome, so the uses show the endpoint's true rates. */
  admit(name: string, pool: string, client: number, now: number): "no" | "outcome" | "sample" {
    const key = hashOf(name, hashOf(pool))
    if (now - (this.#lastUses.get(combine(key, client)) ?? -perClientMs) < perClientMs) return "no"
    const { uses, samples } =
      this.#endpoints.get(key) ??
      this.#endpoints.set(key, { uses: new Allowance(10, 1), samples: new Allowance(10, 0.1) })
    if (!takeFromBoth(uses, this.#uses, now)) return "no"
    this.#lastUses.set(combine(key, client), now)
    return this.signals && takeFromBoth(samples, this.#samples, now) ? "sample" : "outcome"
  }

  /** A form is not listed at once, because only the page that it leads to shows whether it has worked. */
  add(use: Omit<UseJson, "id" | "at">, form?: Form): void {
    const at = Date.now()
    const id = process.pid * 2 ** 24 + (this.#added++ % 2 ** 24)
    if (this.#latest.length >= maxUses) this.#latest.shift()
    this.#latest.push({ use: { id, at, ...use }, form, listedAt: form ? at + followedWithinMs : at })
  }

  /** Completes the use of the form that a browser has just sent, if it led to this page. */
  loadedPage({ client, origin }: ClientIds, pool: string, page: LoadedPage): void {
    const now = Date.now()
    const entry = this.#latest.findLast(
      ({ use, listedAt }) =>
        listedAt > now && use.pool === pool && (use.client === client || use.client === origin),
    )
    if (!entry?.form) return
    const states = [
      ...(entry.form.target === page.target ? [page.isMissing ? "target:missing" : "target:found"] : []),
      ...(entry.form.isSignIn && page.asksToSignIn ? [sentToSignIn] : []),
    ]
    entry.use = { ...entry.use, states: [...new Set([...entry.use.states, ...states])] }
  }

  /** Keeps a success at a path without a template, because a rare endpoint needs all of its uses for its record. */
  addUnnamed(use: UnnamedUse): void {
    if (this.#unnamed.length >= remembered.unnamed) this.#unnamed.shift()
    this.#unnamed.push(use)
  }

  /** Lists the earlier successes at the paths that have this template now. */
  addNamed(template: Template, templateOf: (path: string) => Template | undefined): void {
    this.#unnamed = this.#unnamed.filter(({ method, path, ...use }) => {
      if (templateOf(path) !== template) return true
      this.add({ endpoint: `${method} ${template.name}`, ...use })
      return false
    })
  }

  /** Undefined if there is none. */
  toJSON(): readonly UseJson[] | undefined {
    const now = Date.now()
    this.#latest = this.#latest.filter(({ use }) => use.at > now - usesKeptMs)
    const listed = this.#latest.flatMap(({ use, listedAt }) => (listedAt <= now ? use : []))
    return listed.length > 0 ? listed : undefined
  }
}

/** The second half of the route's allowance is kept for endpoints that have hardly used their own. */
const takeFromBoth = (own: Allowance, route: Allowance, now: number): boolean =>
  (route.share(now) > 0.5 || own.share(now) > 0.8) && own.take(now) && route.take(now)
