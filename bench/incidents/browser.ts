export type Request = {
  readonly method: string
  readonly url: string
  readonly headers: Readonly<Record<string, string>>
  readonly body: string
}

/** The body is decompressed. A request that failed has status 0. */
export type Response = {
  readonly status: number
  readonly headers: Readonly<Record<string, string | string[] | undefined>>
  readonly body: string
}

/** The connection to one application, and the passing of time. */
export interface Network {
  readonly origin: string
  send(request: Request): Promise<Response>
  sleep(ms: number): Promise<void>
}

/** A link, a form or a button of a page. */
export type Control = { readonly label: string; readonly href?: string; use(): Promise<unknown> }

export type Profile = {
  readonly userAgent: string
  readonly cookies: Readonly<Record<string, string>>
  /** The text that the visitor types into a form field. */
  readonly type: (field: string) => string
}

type Dataset = Readonly<Record<string, string>>
type Handler = (dataset: Dataset) => unknown
type Init = { readonly method?: string; readonly headers?: Dataset; readonly body?: string }
type Page = {
  readonly url: string
  readonly html: string
  readonly dataset: Dataset
  readonly onLoad: Map<string, Handler>
  readonly onClick: Map<string, Handler>
  readonly timers: Map<string, { readonly everyMs: number; dueInMs: number; readonly run: Handler }>
}
type Script = (ui: object, fetch: object, navigator: object) => void

const maxRedirects = 10
const compiled = new Map<string, Script>()

/** One tab with its cookies and asset cache. It runs the scripts of its pages, with `ui` in place of the DOM. */
export class Browser {
  readonly #network: Network
  readonly #profile: Profile
  readonly #cookies: Map<string, { readonly value: string; readonly path: string }>
  readonly #assets = new Map<string, string>()
  #page: Page | undefined
  #previous: Page | undefined

  constructor(network: Network, profile: Profile) {
    this.#network = network
    this.#profile = profile
    this.#cookies = new Map(
      Object.entries(profile.cookies).map(([name, value]) => [name, { value, path: "/" }]),
    )
  }

  get html(): string {
    return this.#page?.html ?? ""
  }

  get url(): string {
    return this.#page?.url ?? ""
  }

  /** Arrives from another site, or from a bookmark if there is no referrer. */
  arrive(url: string, referrer?: string): Promise<void> {
    const from: Dataset = referrer
      ? { "sec-fetch-site": "cross-site", referer: referrer }
      : { "sec-fetch-site": "none" }
    return this.#navigate(url, { headers: from })
  }

  /** Restores the previous page without a request, as the back/forward cache does. */
  back(): void {
    this.#page = this.#previous ?? this.#page
  }

  /** Stays on the page while its timers run. */
  async wait(ms: number): Promise<void> {
    for (let leftMs = ms; leftMs > 0; ) {
      const timers = [...(this.#page?.timers.values() ?? [])]
      const stepMs = Math.min(leftMs, ...timers.map(({ dueInMs }) => dueInMs))
      await this.#network.sleep(stepMs)
      leftMs -= stepMs
      for (const timer of timers) {
        timer.dueInMs -= stepMs
        if (timer.dueInMs > 0) continue
        timer.dueInMs = timer.everyMs
        await attempt(() => timer.run({}))
      }
    }
  }

  /** The controls of the page, or of one element such as `main`. */
  controls(within = "html"): readonly Control[] {
    const page = this.#page
    const html = this.html.slice(
      Math.max(0, this.html.indexOf(`<${within}`)),
      this.html.indexOf(`</${within}>`),
    )
    const links = [...html.matchAll(/<a [^>]*?href="(\/[^"]*)"[^>]*>(.*?)<\/a>/g)].map(
      ([, href = "", label = ""]): Control => ({ label, href, use: () => this.#navigate(href) }),
    )
    const forms = [
      ...html.matchAll(/<form [^>]*?action="([^"]*)"[^>]*>(.*?)<button[^>]*>(.*?)<\/button>/g),
    ].map(
      ([, action = "", inputs = "", label = ""]): Control => ({
        label,
        use: () => this.#submit(action, inputs),
      }),
    )
    const buttons = [...html.matchAll(/<button ([^>]*?data-action="([^"]*)"[^>]*)>(.*?)<\/button>/g)].map(
      ([, attributes = "", action = "", label = ""]): Control => ({
        label,
        use: () =>
          attempt(() => !/\bdisabled\b/.test(attributes) && page?.onClick.get(action)?.(page.dataset)),
      }),
    )
    return [...forms, ...buttons, ...links]
  }

  #submit(action: string, inputs: string): Promise<void> {
    const fields = [...inputs.matchAll(/(?:type="hidden" value="([^"]*)" )?name="([^"]+)"/g)].map(
      ([, hidden, name = ""]): [string, string] => [name, hidden ?? this.#profile.type(name)],
    )
    return this.#navigate(action, {
      method: "POST",
      headers: { "content-type": "application/x-www-form-urlencoded" },
      body: String(new URLSearchParams(fields)),
    })
  }

  async #navigate(target: string, init: Init = {}): Promise<void> {
    const headers = { accept: "text/html,*/*;q=0.8", "sec-fetch-user": "?1", ...init.headers }
    const { url, body: html } = await this.#load(target, "document", "navigate", { ...init, headers })
    const attributes = /<body[^>]*>/.exec(html)?.[0].matchAll(/data-(\w+)="([^"]*)"/g) ?? []
    const dataset: Dataset = Object.fromEntries([...attributes].map(([, name, value]) => [name, value]))
    const page: Page = { url, html, dataset, onLoad: new Map(), onClick: new Map(), timers: new Map() }
    const isLanding = this.#page === undefined
    this.#previous = this.#page
    this.#page = page
    const tags = [...html.matchAll(/<(script|img|link rel="stylesheet")[^>]*? (?:src|href)="(\/[^"]+)"/g)]
    const scripts = await Promise.all(tags.map(([, tag = "", src = ""]) => this.#loadAsset(tag, src)))
    for (const source of scripts) if (source) await attempt(() => this.#run(source, page, isLanding))
    await attempt(() => page.onLoad.get(dataset.view ?? "")?.(dataset))
  }

  /** Returns the source of a script, and nothing for other assets. */
  async #loadAsset(tag: string, src: string): Promise<string> {
    if (!this.#assets.has(src)) {
      const destination = { script: "script", img: "image" }[tag] ?? "style"
      const { status, body } = await this.#load(src, destination, "no-cors")
      if (status === 200) this.#assets.set(src, tag === "script" ? body : "")
    }
    return this.#assets.get(src) ?? ""
  }

  #run(source: string, page: Page, isLanding: boolean): void {
    const script = compiled.get(source) ?? (new Function("ui", "fetch", "navigator", source) as Script)
    compiled.set(source, script)
    const ui = {
      isLanding,
      isSignedIn: page.html.includes(">Account<"),
      onLoad: (view: string, run: Handler) => page.onLoad.set(view, run),
      onClick: (action: string, run: Handler) => page.onClick.set(action, run),
      every: (name: string, seconds: number, run: Handler) =>
        page.timers.set(name, { everyMs: 1_000 * seconds, dueInMs: 1_000 * seconds, run }),
      go: (url: string) => this.#navigate(url),
      show: () => undefined,
    }
    const fetch = async (url: string, init?: Init): Promise<object> => {
      const { status, body } = await this.#load(url, "empty", "cors", init)
      return { status, ok: status >= 200 && status < 300, json: async () => JSON.parse(body) }
    }
    script(ui, fetch, { userAgent: this.#profile.userAgent })
  }

  /** Sends a request with the browser's headers and cookies, and follows redirects within the site. */
  async #load(
    target: string,
    destination: string,
    mode: string,
    init: Init = {},
  ): Promise<Response & { url: string }> {
    let [url, method, body] = [target, init.method ?? "GET", init.body ?? ""]
    const { "content-type": type, ...own } = init.headers ?? {}
    for (let redirects = 0; ; redirects++) {
      const cookie = this.#cookieFor(url)
      const headers = {
        "user-agent": this.#profile.userAgent,
        accept: "*/*",
        "accept-encoding": "gzip, deflate, br",
        "sec-fetch-dest": destination,
        "sec-fetch-mode": mode,
        "sec-fetch-site": "same-origin",
        ...(this.#page && { referer: this.#network.origin + this.#page.url }),
        ...(method !== "GET" && { origin: this.#network.origin, ...(type && { "content-type": type }) }),
        ...(cookie && { cookie }),
        ...own,
      }
      const response = await this.#network.send({ method, url, headers, body })
      for (const line of [response.headers["set-cookie"] ?? []].flat()) this.#store(line)
      const location = String(response.headers.location)
      if (!location.startsWith("/") || redirects === maxRedirects) return { ...response, url }
      url = location
      if (response.status < 307) [method, body] = ["GET", ""]
    }
  }

  #cookieFor(url: string): string {
    return [...this.#cookies]
      .flatMap(([name, { value, path }]) => (url.startsWith(path) ? `${name}=${value}` : []))
      .join("; ")
  }

  #store(line: string): void {
    const [, name = "", value = ""] = /^([^=]+)=([^;]*)/.exec(line) ?? []
    if (/; *max-age=(0|-)/i.test(line)) this.#cookies.delete(name)
    else this.#cookies.set(name, { value, path: /; *path=([^;]+)/i.exec(line)?.[1] ?? "/" })
  }
}

/** As in a browser, an exception ends only the handler that threw it. */
async function attempt(run: () => unknown): Promise<void> {
  try {
    await run()
  } catch {}
}
