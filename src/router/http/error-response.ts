import { guessWindowMs } from "../../lib/guess-limiter.ts"

/**
 * A response from the router itself, with the reason in `x-immunity-router`, a header that instances cannot
 * set.
 */
export type ErrorResponse = {
  readonly status: number
  readonly reason: string
  readonly message: string
  /** The pool that was chosen for the request, if any. */
  readonly pool?: string | undefined
  /** Where a redirected client shall go. */
  readonly location?: string
  /** Complete Set-Cookie lines. */
  readonly cookies?: string
}

const phrases: Readonly<Record<number, string>> = {
  200: "OK",
  303: "See Other",
  308: "Permanent Redirect",
  400: "Bad Request",
  401: "Unauthorized",
  404: "Not Found",
  405: "Method Not Allowed",
  408: "Request Timeout",
  417: "Expectation Failed",
  421: "Misdirected Request",
  429: "Too Many Requests",
  431: "Request Header Fields Too Large",
  501: "Not Implemented",
  502: "Bad Gateway",
  503: "Service Unavailable",
  504: "Gateway Timeout",
  505: "HTTP Version Not Supported",
}

/** An operator's page is served from the application's origin without having passed a gate. */
const pagePolicy =
  "Content-Security-Policy: script-src 'none'; form-action 'none'; frame-src 'none'; object-src 'none'\r\n"

/** The complete response, to be sent as UTF-8; without its body for HEAD. */
export function writeErrorResponse(response: ErrorResponse, close: boolean, isHead: boolean): string {
  const body = `${response.message}\n`
  const [type, retrySeconds, policy] =
    response.reason === "maintenance" ? ["text/html", 60, pagePolicy] : ["text/plain", 1, ""]
  const retryAfter = { 429: guessWindowMs / 1_000, 503: retrySeconds }[response.status]
  const retry = retryAfter === undefined ? "" : `Retry-After: ${retryAfter}\r\n`
  const allow = response.status === 405 ? "Allow: GET, HEAD, POST, PUT, PATCH, DELETE, OPTIONS\r\n" : ""
  const challenge =
    response.status === 401 ? 'WWW-Authenticate: Basic realm="Protected", charset="UTF-8"\r\n' : ""
  const pool = response.pool === undefined ? "" : `x-immunity-pool: ${response.pool}\r\n`
  const location = response.location === undefined ? "" : `Location: ${response.location}\r\n`
  return (
    `HTTP/1.1 ${response.status} ${phrases[response.status] ?? "Error"}\r\nContent-Type: ${type}; charset=utf-8\r\n` +
    `Cache-Control: no-store\r\nContent-Length: ${Buffer.byteLength(body)}\r\n` +
    `${policy}${response.cookies ?? ""}` +
    `x-immunity-router: ${response.reason}\r\n${location}${retry}${allow}${challenge}${pool}${close ? "Connection: close\r\n" : ""}\r\n` +
    (isHead ? "" : body)
  )
}
