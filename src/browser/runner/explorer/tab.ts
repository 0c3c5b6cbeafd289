import { setTimeout as sleep } from "node:timers/promises"
import type { Browser, Page } from "playwright-core"
import { type InPage, pageScript } from "../in-page/script.ts"
import type { Site } from "../protocol.ts"
import { type Network, responseTimeoutMs, Traffic } from "./traffic.ts"
import { type View, viewOf } from "./view.ts"

/** A page that changes for this long without a request is animated, and will not come to rest. */
const maxBusyMs = 2_500
const maxSettleMs = responseTimeoutMs + 5_000
const scriptTimeoutMs = 30_000

/** The browser of one visitor. */
export class Tab {
  readonly traffic: Traffic
  readonly #page: Page
  readonly #site: Site

  private constructor(page: Page, site: Site, network: Network) {
    this.#page = page
    this.#site = site
    this.traffic = new Traffic(page, site, network)
  }

  static async open(browser: Browser, site: Site, network: Network): Promise<Tab> {
    const isSecure = site.url.startsWith("https:")
    const context = await browser.newContext({
      viewport: { width: 1_280, height: 800 },
      locale: "en-US",
      timezoneId: "UTC",
      reducedMotion: "reduce",
      serviceWorkers: "block",
      acceptDownloads: false,
      permissions: ["clipboard-read", "clipboard-write"],
      ...(isSecure && { ignoreHTTPSErrors: true, extraHTTPHeaders: { "x-forwarded-proto": "https" } }),
    })
    await context.addInitScript(pageScript)
    return new Tab(await context.newPage(), site, network)
  }

  /** Calls a function of `in-page`. Resolves with undefined if the page was left meanwhile. */
  async call<Name extends keyof InPage>(
    name: Name,
    ...args: Parameters<InPage[Name]>
  ): Promise<Awaited<ReturnType<InPage[Name]>> | undefined> {
    // A string passes the browser's protocol much faster than an object.
    const code = `(async () => JSON.stringify([await __immunity.${name}(...${JSON.stringify(args)})]))()`
    const timer = new AbortController()
    const timeout = sleep(scriptTimeoutMs, undefined, timer).then(() => {
      throw new Error(`the page ${this.#page.url()} has stopped responding`)
    })
    const result = await Promise.race([this.#page.evaluate<string>(code).catch(() => "[]"), timeout]).finally(
      () => timer.abort(),
    )
    return JSON.parse(result)[0] ?? undefined
  }

  /** Resolves with the lines of the file, if the address leads to a download instead of a page. */
  async load(url: string): Promise<readonly string[]> {
    try {
      // Only the fragment would change otherwise, which loads nothing.
      if (url.includes("#")) await this.#page.goto("about:blank")
      await this.#page.goto(url, { waitUntil: "commit", timeout: responseTimeoutMs })
      return []
    } catch {
      return this.download(url)
    }
  }

  async download(url: string): Promise<readonly string[]> {
    return ((await this.call("readDownload", url)) ?? "").split(/\r?\n/).filter(Boolean).slice(0, 200)
  }

  async pressEnter(): Promise<void> {
    await this.#page.keyboard.press("Enter").catch(() => undefined)
  }

  /** Waits until the page has no request, short timer or task left. It depends on events, not on the machine's speed. */
  async settle(longestTimer: number): Promise<void> {
    const startedAt = performance.now()
    for (let activeAt = startedAt; performance.now() - startedAt < maxSettleMs; ) {
      const { events } = this.traffic
      const state = this.traffic.isWaiting() ? undefined : await this.call("awaitIdle", longestTimer)
      const isLoading = state === undefined || state === "loading" || this.traffic.isWaiting()
      if (isLoading || events !== this.traffic.events) activeAt = performance.now()
      else if (state === "idle" || performance.now() - activeAt > maxBusyMs + longestTimer) return
      if (state !== "busy") await sleep(5)
    }
  }

  async read(): Promise<View> {
    for (let attempt = 0; attempt < 5; attempt++) {
      const content = await this.call("readPage")
      if (content) return viewOf(this.#site, content)
      await sleep(200)
    }
    if (this.#page.isClosed() || !(await this.#page.evaluate("true").catch(() => false)))
      throw new Error("the browser crashed")
    const empty = { text: [], markers: [], boxes: [], links: [], buttons: [], forms: [] }
    return viewOf(this.#site, { ...empty, url: this.#page.url(), title: "", changes: 0 })
  }

  async screenshot(path: string, highlighted: readonly string[]): Promise<void> {
    await this.call("highlight", highlighted)
    await this.#page.screenshot({ path, type: "jpeg", quality: 60, timeout: 10_000 }).catch(() => undefined)
    await this.call("highlight", [])
  }

  /** Closing has no timeout of its own. */
  async close(): Promise<void> {
    await Promise.race([this.#page.context().close(), sleep(5_000, undefined, { ref: false })])
  }
}
