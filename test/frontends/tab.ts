import type { BrowserContext, Page } from "playwright-core"

/** A browser tab. Its methods throw after an uncaught exception, a failed response or missing content. */
export class Tab {
  readonly #page: Page
  readonly #failure = Promise.withResolvers<never>()

  private constructor(page: Page) {
    this.#page = page
    this.#failure.promise.catch(() => undefined)
    page.on("pageerror", this.#failure.reject)
    page.on("response", (response) => {
      const isScript = response.request().resourceType() === "script"
      const type = response.headers()["content-type"]
      if (response.status() >= 400 || (isScript && type?.startsWith("text/html")))
        this.#failure.reject(new Error(`${response.url()} returned ${response.status()} (${type})`))
    })
  }

  static async open(context: BrowserContext): Promise<Tab> {
    return new Tab(await context.newPage())
  }

  /** Returns the version that the page's scripts render. */
  async load(url: string): Promise<string> {
    await this.#page.goto(url)
    return this.#textOf("#version")
  }

  /** Returns the version that each interaction shows. */
  async use(interactions: readonly string[]): Promise<readonly string[]> {
    const versions: string[] = []
    for (const name of interactions) {
      await this.#page.dispatchEvent(`#${name}`, "click")
      versions.push(await this.#textOf(`#${name}-result`))
    }
    return versions
  }

  #textOf(selector: string): Promise<string> {
    return Promise.race([this.#failure.promise, this.#page.innerText(selector)])
  }
}
