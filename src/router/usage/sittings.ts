import { RecentMap } from "../endpoints/recent-map.ts"
import type { ClientIds } from "./client-ids.ts"

type Sitting = {
  /** The pool of the browser's latest page; undefined for a front end that is served elsewhere. */
  pagePool: string | undefined
  /** The hash of that page's path and query. */
  page: number | undefined
  pool: string
  servedAt: number
  wroteAt: number
}

/** A session that worked this recently has not expired. */
const recentMs = 10 * 60_000
const maxBrowsers = 500

/** `target`: the hash of the path and query. */
export type Served = { readonly isPage: boolean; readonly isWrite: boolean; readonly target: number }

/**
 * Remembers what each browser has just done, to recognize refusals that say nothing about a release: sessions expire,
 * and an open tab sends the forms of the release that served it.
 */
export class Sittings {
  readonly #byClient = new RecentMap<Sitting>(maxBrowsers)

  served(ids: ClientIds, pool: string, { isPage, isWrite, target }: Served, now: number): void {
    const before = this.#of(ids)
    const sitting = {
      pagePool: isPage ? pool : before?.pagePool,
      page: isPage ? target : before?.page,
      pool,
      servedAt: now,
      wroteAt: isWrite ? now : before?.pool === pool ? before.wroteAt : 0,
    }
    this.#byClient.set(ids.client, sitting)
  }

  isLatestPage(ids: ClientIds, pool: string, target: number): boolean {
    const sitting = this.#of(ids)
    return sitting?.pagePool === pool && sitting.page === target
  }

  signedOut(ids: ClientIds): void {
    const sitting = this.#of(ids)
    if (sitting) sitting.wroteAt = 0
  }

  /** Public pages succeed without a session, so only a write shows that a reader had one. */
  explainsRefusal(ids: ClientIds, pool: string, isWrite: boolean, now: number): boolean {
    const sitting = this.#of(ids)
    if (sitting?.pool !== pool || (sitting.pagePool ?? pool) !== pool) return true
    return now - (isWrite ? sitting.servedAt : sitting.wroteAt) > recentMs
  }

  /** A browser gets its cookie in the middle of a sitting. */
  #of({ client, origin }: ClientIds): Sitting | undefined {
    return this.#byClient.get(client) ?? this.#byClient.get(origin)
  }
}
