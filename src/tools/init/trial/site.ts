import { setTimeout } from "node:timers/promises"
import { get, type Response } from "../../../preflight/throwaway/runner/get.ts"
import { union } from "../plan.ts"
import { isHarmless, isHealthRoute } from "../routes.ts"
import { type DevelopmentSign, developmentSignIn } from "./development-mode.ts"
import { referencesIn } from "./front-page.ts"
import type { Page, Site } from "./run-report.ts"

/** Some routes never respond to a request without the right parameters. */
const guessTimeoutMs = 5_000
/** For an application that limits its requests per second. */
const [maxPauses, pauseMs] = [20, 1_000]
const maxRedirects = 5
const maxOtherPages = 8
const maxErrorPage = 1_500
const unknownPath = "/immunity-trial-unknown"

/** The response at the end of the redirects within the site. */
type Visit = Response & { readonly url: URL; readonly isRedirected: boolean }

const isSuccess = (status: number): boolean => status >= 200 && status < 300
const isRejection = (status: number): boolean => [400, 403, 421].includes(status)

/** Requests an instance's pages as a browser behind the router would. */
export class SiteClient {
  readonly #address: string
  #origin: string
  readonly #visits = new Map<string, Promise<Visit>>()
  #pauses = 0
  #links: readonly string[] = []

  constructor(address: string) {
    this.#address = address
    this.#origin = `http://${address}`
  }

  async loadFirstPage(): Promise<Pick<Site, "firstPage" | "redirectsToHttps" | "isInstaller">> {
    if (isRejection((await this.#visit("/")).status)) this.#origin = "http://localhost"
    const plain = await this.#visit("/")
    const redirectsToHttps = String(plain.headers.location).startsWith(`https://${plain.url.hostname}`)
    if (redirectsToHttps) this.#origin = this.#origin.replace("http:", "https:")
    const first = await this.#visit("/")
    this.#links = (first.status === 200 ? referencesIn(first.body, first.url).links : [])
      .flatMap((link) => (link.startsWith(`${first.url.origin}/`) ? link.slice(first.url.origin.length) : []))
      .filter((target) => !/\.(?!php|html)\w{2,5}(\?|$)/.test(target))
    return {
      firstPage: pageOf(first.url.pathname, first),
      redirectsToHttps,
      isInstaller:
        /install|setup/i.test(first.url.pathname) ||
        /<title>[^<]{0,80}\binstall(ation|er)?\b/i.test(first.body),
    }
  }

  /** Requests what the application is meant to refuse, so the errors that it logs meanwhile explain nothing. */
  async provoke(): Promise<Pick<Site, "rejectsOtherHosts" | "development">> {
    const first = await this.#visit("/")
    const foreign = await this.#browse(new URL("/", this.#origin.replace(/\/\/.*/, "//trial.example")))
    return {
      rejectsOtherHosts: !isRejection(first.status) && isRejection(foreign.status),
      development: this.#developmentSign(first, await this.#visit(unknownPath, guessTimeoutMs)),
    }
  }

  #developmentSign(...visits: readonly Visit[]): DevelopmentSign | undefined {
    const signs = visits.flatMap(({ headers, body }) => developmentSignIn(headers, body) ?? [])
    return signs.find(({ kind }) => kind !== "basic") ?? signs[0]
  }

  /**
   * The first path that is really served: its response is a success, and not the one that an unknown path gets.
   * `/` may redirect, and may be the page for every path.
   */
  async findHealthCheck(paths: readonly string[]): Promise<Site["health"]> {
    const host = this.#origin.endsWith("//localhost") ? "localhost" : undefined
    const unknown = await this.#visit(unknownPath, guessTimeoutMs)
    const [preferred = "/"] = paths
    const rank = (path: string): number =>
      path === preferred && path !== "/" ? 0 : isHealthRoute(path) ? 1 : path === "/" ? 2 : 3
    for (const path of paths.toSorted((a, b) => rank(a) - rank(b))) {
      const visit = await this.#visit(path, path === "/" ? undefined : guessTimeoutMs)
      const { pathname } = visit.url
      const leavesSite = visit.status >= 300 && visit.status < 400 && !visit.isRedirected
      if (path === "/" && (leavesSite || isSuccess(visit.status)) && !/404|not.?found|error/i.test(pathname))
        return { path, host }
      const isOwn =
        !isSuccess(unknown.status) ||
        (unknown.isRedirected && unknown.url.pathname !== pathname) ||
        (isHealthRoute(path) && !isAlike(visit, unknown))
      if (isSuccess(visit.status) && isOwn && [path, `${path}/`].includes(pathname))
        return { path: pathname, host }
    }
    return undefined
  }

  /** The pages that the first one links to, and those of the routes that exist. */
  async loadOtherPages(routes: readonly string[]): Promise<readonly Page[]> {
    const pages: Page[] = []
    const unknown = await this.#visit(unknownPath, guessTimeoutMs)
    for (const path of union(this.#links.filter(isHarmless).slice(0, maxOtherPages / 2), routes)) {
      if (pages.length === maxOtherPages) break
      const visit = await this.#visit(path, guessTimeoutMs)
      const { status } = visit
      if (path !== "/" && (status >= 500 || status === 0 || isSuccess(status)) && !isAlike(visit, unknown))
        pages.push(pageOf(path, visit))
      // The instance may have crashed or hung.
      if (status === 0) break
    }
    return pages
  }

  /** Each page is requested once, since some applications allow few requests. */
  #visit(target: string, timeoutMs?: number): Promise<Visit> {
    const url = new URL(target, this.#origin)
    const visit = this.#visits.get(url.href) ?? this.#follow(url, timeoutMs)
    this.#visits.set(url.href, visit)
    return visit
  }

  async #follow(start: URL, timeoutMs: number | undefined): Promise<Visit> {
    let url = start
    for (let hops = 0; ; hops++) {
      const response = await this.#browse(url, timeoutMs)
      const { location } = response.headers
      const next = typeof location === "string" && response.status >= 300 ? URL.parse(location, url) : null
      const isOwn = next?.protocol === url.protocol && (next.host === url.host || next.host === "localhost")
      if (!next || !isOwn || hops === maxRedirects) return { ...response, url, isRedirected: hops > 0 }
      url = new URL(next.pathname + next.search, url)
    }
  }

  async #browse(url: URL, timeoutMs?: number): Promise<Response> {
    const headers = {
      host: url.host,
      accept: "text/html,*/*",
      "x-forwarded-for": "127.0.0.1",
      "x-forwarded-host": url.host,
      "x-forwarded-proto": url.protocol.slice(0, -1),
    }
    for (;;) {
      const response = await get(this.#address, url.pathname + url.search, headers, timeoutMs)
      if (response.status !== 429 || this.#pauses++ >= maxPauses) return response
      await setTimeout(pauseMs)
    }
  }
}

/** A page for all paths may repeat the path, or contain a random value. */
const isAlike = (one: Visit, other: Visit): boolean =>
  one.status === other.status &&
  one.headers["content-type"] === other.headers["content-type"] &&
  (one.body === other.body ||
    (one.body.length > 200 && Math.abs(one.body.length - other.body.length) <= 0.1 * one.body.length))

const exception =
  /(?:\b\w*(?:\wError|Exception) ?[:(]|\bError: |SQLSTATE|fatal error|connection failed|(?:could not|unable to|failed to) connect|error establishing|\{"(?:error|message|detail)).{0,250}/i

/** Some applications show the cause of an error only on the page, and PHP's `die` does so with status 200. */
function pageOf(path: string, { status, headers, body }: Response): Page {
  const text = body
    .slice(0, 50_000)
    .replaceAll(/<(style|script)\b[\s\S]*?<\/\1>|<[^<>]*>/g, " ")
    .replaceAll(/&(quot|#0?39|#x27);|\\"/g, "'")
    .replaceAll(/\s+/g, " ")
  const isBare =
    /html/.test(String(headers["content-type"])) &&
    !/^\s*[[{]/.test(text) &&
    text.length < maxErrorPage &&
    !/<(form|script)\b/.test(body)
  const errorText = status >= 500 || (status === 200 && isBare) ? exception.exec(text)?.[0] : undefined
  return { path, status, errorText }
}
