import type { Page, Request } from "playwright-core"
import type { SeenRequest, StepResult } from "../../../core/exploration/run.ts"
import { signature } from "../problems.ts"
import { type Site, singleLine } from "../protocol.ts"
import { watchProblems } from "../watch-problems.ts"
import { belongsTo, pathOf, shapeOf } from "./site.ts"

/** Knowledge about the site's endpoints, which all tabs of a run share. */
export type Network = {
  /** They responded in the recording, so a request to them is worth waiting for. */
  readonly responsive: ReadonlySet<string>
  readonly streams: Set<string>
  readonly blockedHosts: Set<string>
  readonly otherOrigins: Set<string>
}

export type Activity = Pick<StepResult, "requests" | "problems" | "data" | "isFresh" | "hasOtherEffect">

export const responseTimeoutMs = 20_000
/** A request for data that stays open for longer counts as a stream, or as long polling. */
const streamAfterMs = 4_000
const replyToMessageMs = 300
const [maxRequests, maxProblems, maxValues, maxBodyBytes] = [100, 20, 400, 500_000]

const isData = (request: Request): boolean => ["xhr", "fetch"].includes(request.resourceType())

/** Watches the requests and errors of one tab. */
export class Traffic {
  /** Rises with each request and response. */
  events = 0
  /**
   * Since the last `take`, Chromium has given up a connection because an address of this machine changed, as it does
   * whenever a container starts.
   */
  isInterrupted = false
  readonly #page: Page
  readonly #site: Site
  readonly #network: Network
  readonly #pending = new Map<Request, number>()
  readonly #respondedAt = new WeakMap<Request, number>()
  #requests: SeenRequest[] = []
  #problems: StepResult["problems"][number][] = []
  #bodies: Promise<readonly string[]>[] = []
  #isFresh = false
  #hasOtherEffect = false
  #messageAt = Number.NEGATIVE_INFINITY

  constructor(page: Page, site: Site, network: Network) {
    this.#page = page
    this.#site = site
    this.#network = network
    page.on("request", (request) => this.#started(request))
    page.on("response", (response) =>
      this.#responded(response.request(), response.status(), response.headers()["content-type"]),
    )
    page.on("requestfinished", (request) => this.#ended(request))
    page.on("requestfailed", (request) => {
      const reason = request.failure()?.errorText
      if (reason === "net::ERR_NETWORK_CHANGED") this.isInterrupted = true
      if (reason !== "net::ERR_ABORTED") this.#responded(request, 0)
      this.#ended(request)
    })
    page.on("websocket", (socket) =>
      socket.on("framesent", () => {
        this.#messageAt = performance.now()
      }),
    )
    const noted = (end: Promise<void>): void => {
      this.#hasOtherEffect = true
      end.catch(() => undefined)
    }
    page.on("dialog", (dialog) => noted(dialog.accept(dialog.defaultValue() || "Explorer")))
    page.on("popup", (popup) => noted(popup.close()))
    page.on("download", (download) => noted(download.cancel()))
    page.on("filechooser", () => noted(Promise.resolve()))
    watchProblems(
      page,
      (url) => belongsTo(site, url),
      (kind, message) => this.#report(kind, message),
    )
    // Frameworks catch the errors of components, and only log them.
    page.on("console", (message) => {
      const [error] = /^(Type|Reference|Range)Error: (?!Failed to fetch).*/.exec(message.text()) ?? []
      if (error && message.type() === "error") this.#report("exception", error)
    })
  }

  /** Whether a response is still due. */
  isWaiting(): boolean {
    const now = performance.now()
    for (const [request, startedAt] of this.#pending) {
      const respondedAt = this.#respondedAt.get(request)
      const endpoint = this.#endpointOf(request)
      const mayStream =
        isData(request) && request.method() === "GET" && !this.#network.responsive.has(endpoint)
      // Chromium may never report the end of a response whose body the page does not read.
      const limit = mayStream || respondedAt !== undefined ? streamAfterMs : responseTimeoutMs
      if (now - (respondedAt ?? startedAt) < limit) continue
      if (mayStream) this.#network.streams.add(endpoint)
      else if (respondedAt === undefined) this.#responded(request, 0)
      this.#pending.delete(request)
    }
    return this.#pending.size > 0 || now - this.#messageAt < replyToMessageMs
  }

  /** The activity since the last call. */
  async take(): Promise<Activity> {
    const [requests, problems, bodies] = [this.#requests, this.#problems, this.#bodies]
    const [isFresh, hasOtherEffect] = [this.#isFresh, this.#hasOtherEffect]
    this.#requests = []
    this.#problems = []
    this.#bodies = []
    this.#isFresh = this.#hasOtherEffect = this.isInterrupted = false
    const data = (await Promise.all(bodies)).flat().slice(0, maxValues)
    return { requests, problems, data, isFresh, hasOtherEffect }
  }

  #endpointOf(request: Request): string {
    return `${request.method()} ${shapeOf(pathOf(this.#site, request.url()))}`
  }

  #isPage(request: Request): boolean {
    return request.isNavigationRequest() && request.frame() === this.#page.mainFrame()
  }

  #started(request: Request): void {
    const [type, host = ""] = [request.resourceType(), URL.parse(request.url())?.hostname]
    const isReachable = belongsTo(this.#site, request.url()) || this.#site.allow.includes(host)
    if (!isReachable && host !== "" && (type === "script" || type === "stylesheet"))
      this.#network.blockedHosts.add(host)
    const { origin = "", port } = URL.parse(request.url()) ?? {}
    const isOwn = belongsTo(this.#site, request.url()) && port === new URL(this.#site.url).port
    if (isData(request) && host !== "" && !isOwn) this.#network.otherOrigins.add(origin)
    const isEndless = ["eventsource", "media", "ping"].includes(type)
    if (!isReachable || isEndless || this.#network.streams.has(this.#endpointOf(request))) return
    this.events++
    this.#pending.set(request, performance.now())
  }

  #responded(request: Request, status: number, type = ""): void {
    if (!this.#pending.has(request) || !belongsTo(this.#site, request.url())) return
    if (isData(request)) this.#respondedAt.set(request, performance.now())
    const isPage = this.#isPage(request)
    if (isPage) {
      this.#isFresh = request.method() === "GET"
      // The requests of a page that is left may never report their end.
      for (const other of this.#pending.keys())
        if (other !== request && status < 300) this.#pending.delete(other)
    }
    if ((!isPage && !isData(request)) || this.#requests.length >= maxRequests) return
    const path = pathOf(this.#site, request.url()).slice(0, 300)
    this.#requests.push({
      endpoint: this.#endpointOf(request),
      path,
      isPage,
      status,
      ...(!isPage && type.startsWith("text/html") && { isHtml: true }),
    })
  }

  #ended(request: Request): void {
    if (!this.#pending.delete(request)) return
    this.events++
    if (isData(request) && this.#bodies.length < maxRequests)
      this.#bodies.push(jsonValues(request, this.#endpointOf(request)).catch(() => []))
  }

  #report(kind: StepResult["problems"][number]["kind"], text: string): void {
    const message = singleLine(text.replaceAll(this.#site.url, "")).slice(0, 300)
    if (this.#problems.length < maxProblems)
      this.#problems.push({ kind, message, signature: signature({ kind, message }) })
  }
}

/** One line for each value, such as `GET /api/notes .items[].title: "A"`. */
async function jsonValues(request: Request, endpoint: string): Promise<readonly string[]> {
  const response = await request.response()
  if (!response?.headers()["content-type"]?.includes("json")) return []
  const body = await response.body()
  if (body.length > maxBodyBytes) return []
  const lines = (value: unknown, path: string): readonly string[] => {
    if (typeof value !== "object" || value === null || Object.keys(value).length === 0)
      return [`${endpoint} ${path}: ${JSON.stringify(value)}`.slice(0, 300)]
    return Object.entries(value)
      .slice(0, 100)
      .flatMap(([key, inner]) => lines(inner, Array.isArray(value) ? `${path}[]` : `${path}.${key}`))
  }
  return lines(JSON.parse(body.toString()), "")
}
