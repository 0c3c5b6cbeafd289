import { setTimeout as sleep } from "node:timers/promises"
import type { Dispatcher } from "undici"

export type HttpRequest = {
  readonly method?: string
  readonly headers?: Readonly<Record<string, string>>
  readonly body?: string | undefined
  readonly signal: AbortSignal
  /** Covers the whole call, including a retry, redirects and the body. Defaults to 30s. */
  readonly timeoutMs?: number
  /** Limit on the response body. Defaults to 8 MiB. */
  readonly maxBytes?: number
  /** Truncate an oversized or interrupted body instead of failing, when only the status matters. */
  readonly partialBody?: boolean
  /** Bypass the proxy. Required for requests to instances. */
  readonly direct?: boolean
  readonly closeConnection?: boolean
  /** Follow up to five redirects. Authorization is never forwarded to another origin. */
  readonly followRedirects?: boolean
  /** Repeat the request after 429 or 5xx, for callers that have no retries of their own. */
  readonly retry?: boolean
}

export type HttpResponse = {
  readonly status: number
  readonly ok: boolean
  readonly header: (lowercaseName: string) => string | undefined
  readonly headers: Readonly<Record<string, string>>
  readonly body: Buffer
}

export const retryDelaysMs: readonly number[] = [1_000, 3_000, 7_000]

export class HttpTimeout extends Error {}

/**
 * Calls an external service and resolves for any status. Honours HTTP_PROXY, HTTPS_PROXY and NO_PROXY except
 * for loopback addresses, and retries GET and HEAD once if the connection is reset before the response.
 */
export async function httpRequest(url: string | URL, request: HttpRequest): Promise<HttpResponse> {
  const { timeoutMs = 30_000 } = request
  // Loading the library takes seconds on a starved machine, which must not count against the service.
  await import("undici")
  const timeout = AbortSignal.timeout(timeoutMs)
  const signal = AbortSignal.any([request.signal, timeout])
  try {
    for (let attempt = 0; ; attempt++) {
      const response = await follow(new URL(url), { ...request, signal }, request.followRedirects ? 5 : 0)
      const backoff = request.retry ? retryDelaysMs[attempt] : undefined
      if (backoff === undefined || (response.status !== 429 && response.status < 500)) return response
      const delay = retryAfterMs(response.header("retry-after"), Date.now()) ?? backoff
      if (delay > timeoutMs / 4) return response
      await sleep(delay, undefined, { signal })
    }
  } catch (error) {
    if (timeout.aborted) throw new HttpTimeout(`timed out after ${timeoutMs / 1_000}s`)
    if (signal.reason?.name === "TimeoutError") throw new HttpTimeout("the request timed out")
    if (signal.aborted) throw new Error("the request was cancelled")
    // An AggregateError, thrown when every address of a host fails, has an empty message.
    const { message, code, name } = error as NodeJS.ErrnoException
    throw new Error(message || code || name, { cause: error })
  }
}

async function follow(url: URL, request: HttpRequest, redirects: number): Promise<HttpResponse> {
  const response = await send(url, request).catch((error: NodeJS.ErrnoException) => {
    const idempotent = ["GET", "HEAD"].includes(request.method ?? "GET")
    if (idempotent && ["ECONNRESET", "EPIPE", "UND_ERR_SOCKET"].includes(error.code ?? ""))
      return send(url, request)
    throw error
  })
  const status = response.statusCode
  const header = (name: string): string | undefined => [response.headers[name]].flat()[0]
  const body = await readBody(response.body, request)
  const location = header("location")
  if (redirects === 0 || location === undefined || ![301, 302, 303, 307, 308].includes(status))
    return { status, ok: status >= 200 && status < 300, header, headers: joined(response.headers), body }
  const next = new URL(location, url)
  const headers = Object.entries(request.headers ?? {}).filter(
    ([name]) => next.origin === url.origin || name.toLowerCase() !== "authorization",
  )
  return follow(next, { ...request, headers: Object.fromEntries(headers) }, redirects - 1)
}

/** Reads seconds or an HTTP date. */
export function retryAfterMs(retryAfter: string | undefined, now: number): number | undefined {
  if (retryAfter === undefined) return undefined
  const pause = /^\d+(\.\d+)?$/.test(retryAfter) ? Number(retryAfter) * 1_000 : Date.parse(retryAfter) - now
  return pause > 0 ? pause : undefined
}

const joined = (headers: Dispatcher.ResponseData["headers"]): HttpResponse["headers"] =>
  Object.fromEntries(Object.entries(headers).map(([name, value]) => [name, [value].flat().join(", ")]))

let proxy: Dispatcher | undefined
let direct: Dispatcher | undefined

async function send(url: URL, request: HttpRequest): Promise<Dispatcher.ResponseData> {
  // Imported lazily to keep startup fast.
  const undici = await import("undici")
  const bypass = request.direct || /^(localhost|127\.[0-9.]+|\[::1\])$/.test(url.hostname)
  direct ??= new undici.Agent()
  if (!bypass) proxy ??= new undici.EnvHttpProxyAgent({ proxyTunnel: false })
  return undici.request(url, {
    dispatcher: !bypass && proxy ? proxy : direct,
    method: request.method ?? "GET",
    headers: { "user-agent": "immunity", ...request.headers },
    body: request.body ?? null,
    reset: request.closeConnection ?? false,
    signal: request.signal,
  })
}

async function readBody(
  body: AsyncIterable<Buffer>,
  { maxBytes = 8 * 1024 ** 2, partialBody }: HttpRequest,
): Promise<Buffer> {
  const chunks: Buffer[] = []
  let bytes = 0
  try {
    for await (const chunk of body) {
      chunks.push(chunk)
      bytes += chunk.length
      if (bytes > maxBytes)
        throw new Error(`the response is larger than ${maxBytes.toLocaleString("en")} bytes`)
    }
  } catch (error) {
    if (!partialBody) throw error
  }
  return Buffer.concat(chunks, Math.min(bytes, maxBytes))
}
