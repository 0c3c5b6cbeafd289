import { isWildcard } from "../../lib/wildcard-host.ts"
import { headerValue } from "../http/headers.ts"
import type { RequestHead } from "../http/request-head.ts"
import type { ResponseHead } from "../http/response-head.ts"
import { byHost } from "../proxy/host-names.ts"
import { pathOf } from "./assets.ts"
import { isFreshInSharedCache, mayComeFromCache } from "./caching.ts"

const maxSections = 256

/** The pages that a route has served. They are kept in memory, so each worker learns from its own requests. */
export class PageLoads {
  /** Whether a shared cache may serve pages, so that a browser can change release without the router's knowledge. */
  isCached = false
  /** The first path segments of the pages, by which a request is traced to a page of this route. */
  readonly #sections = new Set<string>()
  #hosts: ReadonlyMap<string, string> | undefined

  /** The names below a wildcard count as one host, because there is no limit to their number. */
  setHosts(hosts: readonly string[]): void {
    this.#hosts = hosts.some(isWildcard) ? new Map(hosts.map((host) => [host, host])) : undefined
  }

  observe(request: RequestHead, page: ResponseHead): void {
    if (page.status !== 200 && page.status !== 304) return
    this.isCached ||= mayComeFromCache(request) && isFreshInSharedCache(page)
    if (this.#sections.size < maxSections)
      this.#sections.add(sectionOf(this.#groupOf(request.host), pathOf(request)))
  }

  /**
   * Whether one of the route's own pages sent this request. The callers of an API whose pages are served
   * elsewhere are not such pages: they never navigate here, so they would never reach a canary.
   */
  sent({ host, method, headers }: RequestHead, isFormOrFrame: boolean): boolean {
    if (this.isCached || this.#sections.size === 0) return false
    // A sign-in may return by a POST from another site.
    if (isFormOrFrame && method === "POST" && headerValue(headers, "origin") !== undefined) return true
    const [, refererHost, path = "/"] = refererForm.exec(headerValue(headers, "referer") ?? "") ?? []
    const site = headerValue(headers, "sec-fetch-site")
    const isSameOrigin =
      site === undefined ? refererHost !== undefined && refererHost === host : site === "same-origin"
    const group = this.#groupOf(host)
    return (
      isSameOrigin &&
      (this.#sections.has(sectionOf(group, "/")) || this.#sections.has(sectionOf(group, path)))
    )
  }

  #groupOf(host: string | undefined): string | undefined {
    return (this.#hosts && host && byHost(this.#hosts, host)) ?? host
  }
}

const refererForm = /^https?:\/\/([^/]+)([^?]*)/

/** A copy, because a slice would keep the whole request head in memory. */
const sectionOf = (host: string | undefined, path: string): string =>
  Buffer.from(`${host}/${path.split("/", 2)[1] ?? ""}`.slice(0, 300)).toString()
