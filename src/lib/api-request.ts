import type { IncomingMessage } from "node:http"
import type { Readable } from "node:stream"
import type { ReadableStream } from "node:stream/web"

export type ApiRequest = {
  readonly method: string
  readonly headers: Readonly<Record<string, string>>
  readonly body?: string | undefined
  readonly signal?: AbortSignal | undefined
}

export type ApiResponse = { readonly status: number; readonly body: Readable }

export type RequestLimits = { readonly connectMs: number; readonly silenceMs: number }

const defaultLimits: RequestLimits = { connectMs: 10_000, silenceMs: 300_000 }
const redirects: readonly number[] = [301, 302, 303, 307, 308]

/**
 * Sends a request and resolves for any status. It avoids `fetch`, whose first call takes longer than Node's own
 * start; so does `import "node:http"`, which loads the same code for its WebSocket export.
 */
export async function apiRequest(
  url: string,
  request: ApiRequest,
  limits: RequestLimits = defaultLimits,
): Promise<ApiResponse> {
  const response = await send(new URL(url), request, limits)
  const status = response.statusCode ?? 0
  if (!redirects.includes(status)) return { status, body: response }
  response.destroy()
  return followRedirects(url, request)
}

function send(url: URL, { body, ...options }: ApiRequest, limits: RequestLimits): Promise<IncomingMessage> {
  const { request } = process.getBuiltinModule(url.protocol === "https:" ? "node:https" : "node:http")
  return new Promise((resolve, reject) => {
    // Node would send the body of a DELETE without its length.
    const length = body === undefined ? {} : { "content-length": Buffer.byteLength(body) }
    const headers = { "user-agent": "immunity", ...options.headers, ...length }
    const sent = request(url, { ...options, headers, timeout: limits.connectMs })
    let hasResponse = false
    // This limit replaces the first one once the socket is connected.
    sent.setTimeout(limits.silenceMs, () => {
      if (!hasResponse) sent.destroy(timedOut(sent.socket?.connecting ? limits.connectMs : limits.silenceMs))
    })
    sent.on("error", reject).on("response", (response) => {
      hasResponse = true
      // While a reader such as a pager has not taken what has arrived, the silence is not the server's.
      response.on(
        "timeout",
        () => response.readableLength === 0 && response.destroy(timedOut(limits.silenceMs)),
      )
      resolve(response)
    })
    sent.end(body)
  })
}

const timedOut = (limitMs: number): Error => new Error(`timed out after ${limitMs / 1_000}s`)

/** Repeats the request with `fetch`, which knows which methods and headers may follow a redirect. */
async function followRedirects(url: string, request: ApiRequest): Promise<ApiResponse> {
  const { status, body } = await fetch(url, request)
  const { Readable } = await import("node:stream")
  return { status, body: body ? Readable.fromWeb(body as ReadableStream) : Readable.from([]) }
}
