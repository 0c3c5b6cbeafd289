import { readFileSync } from "node:fs"
import { join } from "node:path"
import type { Readable } from "node:stream"
import { errorText } from "../lib/error-text.ts"
import { exit, Stop } from "../lib/exit.ts"
import { apiRequest } from "./api-request.ts"
import { dataDir } from "./data-folder.ts"

/** The control plane's URL, as given or the default. Throws a `Stop` if it is invalid. */
export function serverUrl(given: string | undefined): string {
  const text = given ?? process.env.IMMUNITY_SERVER ?? "http://127.0.0.1:7300"
  if (!/^https?:$/.test(URL.parse(text)?.protocol ?? ""))
    throw new Stop(
      exit.usage,
      `${given === undefined ? "IMMUNITY_SERVER" : "--server"} ${text} is not a valid URL; use one such as http://127.0.0.1:7300`,
    )
  return text.replace(/\/$/, "")
}

/** The error for an unreachable server, with the underlying cause. */
export function unreachableServer(url: string, error: unknown): Stop {
  const cause = error instanceof Error ? (error.cause ?? error) : error
  const because = errorText(cause)
  return new Stop(
    exit.broken,
    `cannot reach the server at ${url} (${because}); check --server, or start one with: immunity serve`,
  )
}

function token(): string | undefined {
  if (process.env.IMMUNITY_TOKEN) return process.env.IMMUNITY_TOKEN
  try {
    return readFileSync(join(dataDir(), "token"), "utf8").trim()
  } catch {
    return undefined
  }
}

const isToken = (text: string): boolean => /^[\x21-\x7e]+$/.test(text)

/** The name that the journal records; an empty one counts as absent. */
const actor = (): string => process.env.IMMUNITY_ACTOR || process.env.USER || "operator"

/** A client of the HTTP API; every failure becomes a message and an exit code. */
export class Client {
  readonly url: string

  constructor(url: string) {
    this.url = url
  }

  get<T>(path: string): Promise<T> {
    return this.#json<T>("GET", path, undefined)
  }

  /** Sends a command of the table. */
  send<T>(method: string, path: string, body: unknown, signal?: AbortSignal): Promise<T> {
    return this.#json<T>(method.toUpperCase(), path, body, signal)
  }

  /** Streams the lines of a response. */
  async *lines(path: string): AsyncGenerator<string> {
    const { createInterface } = await import("node:readline")
    yield* createInterface({ input: await this.#request("GET", path, undefined) })
  }

  /** Reading may require a token. One from the data folder is sent only to this machine. */
  reading(): Readonly<Record<string, string>> {
    const isHere = /^(localhost|127\.0\.0\.1|\[::1\])$/.test(new URL(this.url).hostname)
    const secret = isHere ? token() : process.env.IMMUNITY_TOKEN
    return secret && isToken(secret) ? { authorization: `Bearer ${secret}` } : {}
  }

  async #json<T>(method: string, path: string, body: unknown, signal?: AbortSignal): Promise<T> {
    return (await jsonOf(await this.#request(method, path, body, signal))) as T
  }

  async #request(method: string, path: string, body: unknown, signal?: AbortSignal): Promise<Readable> {
    const requestedPath = path.split("?")[0] ?? path
    if (new URL(path, "http://localhost").pathname !== requestedPath)
      throw new Stop(
        exit.usage,
        `invalid name in ${JSON.stringify(requestedPath)}; use a letter followed by letters, digits and -`,
      )
    const headers: Record<string, string> = { accept: "application/json", ...this.reading() }
    if (method !== "GET") {
      const secret = token()
      if (secret === undefined) {
        throw new Stop(
          exit.forbidden,
          `no token: run this as the user that runs Immunity, or set IMMUNITY_TOKEN, or IMMUNITY_DIR to the server's data folder (looked in ${dataDir()})`,
        )
      }
      if (!isToken(secret))
        throw new Stop(
          exit.forbidden,
          "the token is invalid; set IMMUNITY_TOKEN to a single line of letters, digits, - and _",
        )
      headers.authorization = `Bearer ${secret}`
      headers["content-type"] = "application/json"
      headers["idempotency-key"] = crypto.randomUUID()
      headers["x-immunity-actor"] = encodeURIComponent(actor().toWellFormed())
    }
    const response = await apiRequest(`${this.url}${path}`, {
      method,
      headers,
      signal,
      body: body === undefined ? undefined : JSON.stringify(body),
    }).catch((error: unknown) => {
      throw unreachableServer(this.url, error)
    })
    if (response.status >= 200 && response.status < 300) return response.body
    throw refusal(
      response.status,
      (await jsonOf(response.body).catch(() => undefined)) as Problem | undefined,
    )
  }
}

async function jsonOf(body: Readable): Promise<unknown> {
  const chunks: Buffer[] = []
  for await (const chunk of body) chunks.push(chunk)
  return JSON.parse(Buffer.concat(chunks).toString())
}

/** The part of the API's error response that the client uses. */
type Problem = { readonly detail?: string; readonly code?: string }

function refusal(status: number, problem: Problem | undefined): Stop {
  const message = problem?.detail ?? `the server responded with ${status}; check its log`
  if (status === 401 || status === 403) return new Stop(exit.forbidden, message)
  if (status === 409 || status === 412) return new Stop(exit.refused, message)
  if (status === 400 || status === 404 || status === 410 || status === 422)
    return new Stop(exit.usage, message, problem?.code)
  return new Stop(exit.broken, message)
}
