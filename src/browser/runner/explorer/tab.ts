import { createHash } from "node:crypto"
import { writeFile } from "node:fs/promises"
import { setTimeout as sleep } from "node:timers/promises"
import type { Browser, CDPSession, ElementHandle, Page, Route } from "playwright-core"
import type { Device } from "../../../core/exploration/screen.ts"
import { type InPage, pageScript } from "../in-page/script.ts"
import type { Point } from "../in-page/types.ts"
import type { Site } from "../protocol.ts"
import { type Network, responseTimeoutMs, Traffic } from "./traffic.ts"
import { type View, viewOf } from "./view.ts"

/** A page that changes for this long without a request is animated, and will not come to rest. */
const maxBusyMs = 2_500
const maxSettleMs = responseTimeoutMs + 5_000
const scriptTimeoutMs = 30_000
const actionTimeoutMs = 10_000
const maxPictureHeight = 2_400

export const viewports = {
  desktop: { width: 1_280, height: 800 },
  phone: { width: 390, height: 800 },
} as const

/** The browser of one visitor. */
export class Tab {
  readonly traffic: Traffic
  readonly #page: Page
  readonly #site: Site
  readonly #session: CDPSession
  #device: Device | undefined
  #hasPointer = false

  private constructor(page: Page, session: CDPSession, site: Site, network: Network) {
    this.#page = page
    this.#session = session
    this.#site = site
    this.traffic = new Traffic(page, site, network)
  }

  static async open(browser: Browser, site: Site, network: Network): Promise<Tab> {
    const isSecure = site.url.startsWith("https:")
    const context = await browser.newContext({
      viewport: null,
      locale: "en-US",
      timezoneId: "UTC",
      reducedMotion: "reduce",
      serviceWorkers: "block",
      acceptDownloads: false,
      permissions: ["clipboard-read", "clipboard-write"],
      ...(site.login && { httpCredentials: site.login }),
      ...(isSecure && { ignoreHTTPSErrors: true }),
    })
    await context.addInitScript(pageScript)
    context.setDefaultTimeout(actionTimeoutMs)
    const page = await context.newPage()
    const tab = new Tab(page, await context.newCDPSession(page), site, network)
    await tab.resize("desktop")
    return tab
  }

  /** Calls a function of `in-page`. Resolves with undefined if the page was left meanwhile. */
  async call<Name extends keyof InPage>(
    name: Name,
    ...args: Parameters<InPage[Name]>
  ): Promise<Awaited<ReturnType<InPage[Name]>> | undefined> {
    // A string passes the browser's protocol much faster than an object.
    const code = `(async () => JSON.stringify([await __immunity.${name}(...${JSON.stringify(args)})]))()`
    const evaluation = this.#session.send("Runtime.evaluate", { expression: code, awaitPromise: true })
    const response = await this.#inTime(evaluation.catch(() => undefined))
    return JSON.parse(response?.result.value ?? "[]")[0] ?? undefined
  }

  /** Resolves with the lines of the file, if the address leads to a download instead of a page. */
  async load(url: string): Promise<readonly string[]> {
    await this.movePointerAway()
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

  /** Applies one of Playwright's actions to an element, and returns whether that was possible. */
  async act(handle: number, action: (element: ElementHandle) => Promise<unknown>): Promise<boolean> {
    this.#hasPointer = true
    try {
      const element = (
        await this.#inTime(this.#page.evaluateHandle(`__immunity.elementOf(${handle})`))
      ).asElement()
      if (element) await action(element)
      return element !== null
    } catch {
      return false
    }
  }

  pressEscape(): Promise<void> {
    return this.#send(this.#page.keyboard.press("Escape"))
  }

  /** Some forms check their fields only when a key comes up. */
  releaseKey(): Promise<void> {
    return this.#send(this.#page.keyboard.up("End"))
  }

  clickAt({ x, y }: Point): Promise<void> {
    this.#hasPointer = true
    return this.#send(this.#page.mouse.click(x, y))
  }

  /** Otherwise, whatever comes to lie under the pointer would open or change its color. Returns whether it has moved. */
  async movePointerAway(): Promise<boolean> {
    if (!this.#hasPointer) return false
    this.#hasPointer = false
    await this.#send(this.#page.mouse.move(-10, -10))
    return true
  }

  /** Returns whether the width has changed. The session that takes pictures sets it, because a picture resets any other's. */
  async resize(device: Device): Promise<boolean> {
    if (device === this.#device) return false
    this.#device = device
    const { width, height } = viewports[device]
    const metrics = {
      width,
      height,
      screenWidth: width,
      screenHeight: height,
      deviceScaleFactor: 1,
      mobile: false,
    }
    await this.#send(this.#session.send("Emulation.setDeviceMetricsOverride", metrics))
    return true
  }

  /** Meanwhile, the page can neither be left nor send data, so that other runs keep the same data as this one. */
  async withoutWrites<Result>(work: () => Promise<Result>): Promise<Result> {
    const guard = (route: Route): Promise<void> => {
      const isRead = route.request().method() === "GET" && !route.request().isNavigationRequest()
      return this.#send(isRead ? route.continue() : route.fulfill({ status: 204 }))
    }
    await this.#page.route("**", guard)
    return work().finally(() => this.#page.unroute("**", guard))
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
    const empty = { text: [], markers: [], hasElements: false, links: [], buttons: [], forms: [] }
    return viewOf(this.#site, { ...empty, url: this.#page.url(), title: "", changes: 0 })
  }

  async screenshot(path: string, highlighted: readonly string[]): Promise<void> {
    await this.call("highlight", highlighted)
    const image = await this.#capture({ format: "jpeg", quality: 60 })
    if (image) await writeFile(path, image)
    await this.call("highlight", [])
  }

  /** Writes a PNG file of a page with this height, and returns its name. */
  async picture(pageHeight: number): Promise<string | undefined> {
    const { width, height } = viewports[this.#device ?? "desktop"]
    const clip = { x: 0, y: 0, width, height: Math.min(pageHeight, maxPictureHeight), scale: 1 }
    const whole = pageHeight > height && { captureBeyondViewport: true, clip }
    const image = await this.#capture({ format: "png", optimizeForSpeed: true, ...whole })
    if (!image) return undefined
    const name = `${createHash("sha256").update(image).digest("hex").slice(0, 32)}.png`
    await writeFile(name, image)
    return name
  }

  #capture(options: object): Promise<Buffer | undefined> {
    return this.#inTime(this.#session.send("Page.captureScreenshot", options)).then(
      ({ data }) => Buffer.from(data, "base64"),
      () => undefined,
    )
  }

  /** A command may fail because the page is left meanwhile. */
  async #send(command: Promise<unknown>): Promise<void> {
    await this.#inTime(command.catch(() => undefined))
  }

  #inTime<Result>(command: Promise<Result>): Promise<Result> {
    const timer = new AbortController()
    const timeout = sleep(scriptTimeoutMs, undefined, timer).then(() => {
      throw new Error(`the page ${this.#page.url()} has stopped responding`)
    })
    return Promise.race([command, timeout]).finally(() => timer.abort())
  }

  /** Closing has no timeout of its own. */
  async close(): Promise<void> {
    await Promise.race([this.#page.context().close(), sleep(5_000, undefined, { ref: false })])
  }
}
