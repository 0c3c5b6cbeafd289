import { asHeader, type Header } from "../../src/router/http/headers.ts"
import type { RequestHead } from "../../src/router/http/request-head.ts"
import type { ResponseHead } from "../../src/router/http/response-head.ts"
import { pointOf } from "../../src/router/proxy/hash-point.ts"

export type Recorded = {
  readonly client: string
  readonly method: string
  readonly target: string
  readonly status: number
  readonly bytes: number
  readonly ms: number
}

type Exchange = { readonly request: RequestHead; readonly response: ResponseHead; readonly body: Buffer }

const made = new WeakMap<Recorded, Exchange>()

/**
 * Access logs have no headers or bodies. These are derived from the client and the URL, so that optional fields,
 * errors and private responses cluster as they do in real traffic.
 */
export function exchangeOf(recorded: Recorded): Exchange {
  const exchange = made.get(recorded) ?? make(recorded)
  made.set(recorded, exchange)
  return exchange
}

function make({ client, method, target, status }: Recorded): Exchange {
  const ofClient = (trait: string, share: number): boolean => pointOf(trait, client) < share
  const ofUrl = (trait: string, share: number): boolean => pointOf(trait, target) < share
  const isFile = /\.(?!html)\w+(\?|$)/.test(target)
  const isPage = !isFile && pointOf("page", target.split("/", 3).join()) < 0.5
  const isSignedIn = ofClient("signed in", 0.3)
  const page = `<title>Site</title><body><p>Hello, ${ofClient("nameless", 0.03) ? "undefined" : "reader"}</body>`
  const json = {
    ok: !ofClient("declined", 0.08),
    errors: ofUrl("error", 0.03) ? [{ message: "no such item" }] : [],
    user: isSignedIn ? { name: "a", phone: ofClient("phone", 0.9) ? "1" : null } : undefined,
    items: ofUrl("empty", 0.05)
      ? []
      : [{ id: 1, price: 5, discount: ofUrl("discount", 0.95) ? 1 : undefined }],
  }
  const requestHeaders = {
    accept: isPage ? "text/html" : "*/*",
    ...(isSignedIn && { cookie: "session=1" }),
    ...(isFile && { referer: "http://site/" }),
  }
  const responseHeaders = {
    "content-type": isFile ? "application/octet-stream" : isPage ? "text/html" : "application/json",
    "cache-control": isSignedIn ? "private" : "public, max-age=60",
  }
  return {
    request: { method, target, host: "site", headers: headersOf(requestHeaders) } as RequestHead,
    response: { status, headers: headersOf(responseHeaders) } as ResponseHead,
    body: Buffer.from(isPage ? page : JSON.stringify(json)),
  }
}

const headersOf = (values: Readonly<Record<string, string>>): readonly Header[] =>
  Object.entries(values).map(([name, value]) => asHeader(name, name, value))
