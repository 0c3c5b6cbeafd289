import type { RepeatResult } from "../../core/model/repeats.ts"
import { isRepeatableForSender } from "../../core/responses/repeatable.ts"
import { headerValue } from "../http/headers.ts"
import type { RequestHead } from "../http/request-head.ts"
import type { Origin } from "../http/write-head.ts"
import { isCopyable } from "../proxy/retry.ts"
import { withoutValidators } from "../skew/caching.ts"

/** A failed request with its sender's cookies. It never leaves this process, except to the route's own instances. */
export type KeptRead = {
  readonly request: RequestHead
  readonly origin: Origin
  /** The instance on which it failed. */
  readonly instance: string
}

const keptMs = 5 * 60_000
const maxKept = 50
/** A slower request may be expensive, or have failed for a timeout. */
const maxFailureMs = 2_000

/** Remembers the reads of browsers that got a 500, so that the control plane can have them repeated. */
export class KeptReads {
  /** The latest round of repeats that has begun. */
  round: number | undefined
  /** The latest one that has ended. */
  result: RepeatResult | undefined
  readonly #reads = new Map<number, KeptRead & { readonly expiry: NodeJS.Timeout }>()

  /** Returns the number under which the request is kept; undefined if it must not be repeated. */
  keep(read: KeptRead, status: number, ms: number): number | undefined {
    if (status !== 500 || ms > maxFailureMs || !mayRepeat(read.request)) return undefined
    const [oldest] = this.#reads.keys()
    if (oldest !== undefined && this.#reads.size >= maxKept) this.#forget(oldest)
    // Several workers and replicas receive each order, and only one may find the request.
    const id = Math.floor(Math.random() * 2 ** 48)
    const expiry = setTimeout(() => this.#forget(id), keptMs).unref()
    this.#reads.set(id, { ...read, request: withoutValidators(read.request), expiry })
    return id
  }

  get(id: number): KeptRead | undefined {
    return this.#reads.get(id)
  }

  #forget(id: number): void {
    clearTimeout(this.#reads.get(id)?.expiry)
    this.#reads.delete(id)
  }
}

function mayRepeat(request: RequestHead): boolean {
  const isStream = headerValue(request.headers, "accept")?.includes("text/event-stream") === true
  const isRead = request.method === "GET" && isCopyable(request) && !isStream
  return isRead && referringPath(request) !== undefined && isRepeatableForSender(request.target)
}

/** The path and query of the site's own page from which a request comes; undefined for any other request. */
export function referringPath({ headers, host }: Pick<RequestHead, "headers" | "host">): string | undefined {
  const site = headerValue(headers, "sec-fetch-site")
  const referer = URL.parse(headerValue(headers, "referer") ?? "")
  // Browsers send no Sec-Fetch headers over plain HTTP.
  const isSameOrigin = site === undefined ? referer?.host === host : site === "same-origin"
  return isSameOrigin ? `${referer?.pathname ?? ""}${referer?.search ?? ""}` : undefined
}
