import { setTimeout as sleep } from "node:timers/promises"
import type { Page, Request } from "playwright-core"

const quietSamples = 10
const maxWaitMs = 20_000
/** After this time, a data request counts as a stream or as polling. */
const dataWaitMs = 5_000

/** Requests a frame, because Chromium may start no idle period on a page that draws nothing. */
const whenIdle = `new Promise((resolve) => setTimeout(() => {
  requestAnimationFrame(() => {})
  requestIdleCallback(({ didTimeout }) => resolve(!didTimeout), { timeout: 1000 })
}, 50))`

/** Detects when a page has finished starting. An idle network is not enough: hydration can throw much later. */
export class PageActivity {
  readonly #page: Page
  readonly #pending = new Set<Request>()

  constructor(page: Page) {
    this.#page = page
    page.on("request", (request) => this.#pending.add(request))
    page.on("requestfinished", (request) => this.#pending.delete(request))
    page.on("requestfailed", (request) => this.#pending.delete(request))
  }

  /** Waits until both the main thread and the network stay idle, or until the time limit. */
  async settled(): Promise<void> {
    const startedAt = performance.now()
    const elapsedMs = (): number => performance.now() - startedAt
    await this.#page.waitForLoadState("load", { timeout: dataWaitMs }).catch(() => undefined)
    for (let quiet = 0; quiet < quietSamples && elapsedMs() < maxWaitMs && !this.#page.isClosed(); ) {
      const isIdle = await this.#page.evaluate(whenIdle).catch(() => sleep(50, false))
      const isLoading = [...this.#pending].some(
        (request) => request.resourceType() === "script" || elapsedMs() < dataWaitMs,
      )
      quiet = isIdle && !isLoading ? quiet + 1 : 0
    }
  }
}
