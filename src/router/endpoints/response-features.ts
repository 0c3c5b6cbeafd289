import { headerValue } from "../http/headers.ts"
import type { RequestSummary, ResponseSummary } from "../http/summaries.ts"

/** Names by bit length, made once so that counting allocates nothing. */
const family = (name: string): ((value: number) => string) => {
  const names = Array.from({ length: 33 }, (_, bits) => `${name}:${bits}`)
  return (value) => names[32 - Math.clz32(Math.min(value, 2 ** 31))] ?? name
}

const statuses = Array.from({ length: 1_000 }, (_, code) => `status:${code}`)

export const statusFeature = (code: number): string => statuses[code] ?? "failed"
export const latencyFeature = family("ms")
const [plain, compressed] = [family("bytes"), family("compressed")]

/** An empty body is 20 bytes in gzip, and fewer in the other encodings. */
const emptyWhenCompressed = 20

export function sizeFeature(response: ResponseSummary, bytes: number): string {
  const encoding = headerValue(response.headers, "content-encoding")
  if (encoding === undefined) return plain(bytes)
  return bytes <= (encoding === "gzip" ? emptyWhenCompressed : 1) ? plain(0) : compressed(bytes)
}

/** Coarse, so that `text/javascript` for `application/javascript`, or WebP for PNG, is no change. */
const types: readonly (readonly [RegExp, string])[] = [
  [/^(image|audio|video|font)\/|font/i, "type:media"],
  [/html/i, "type:HTML"],
  [/json/i, "type:JSON"],
  [/(java|ecma)script/i, "type:JavaScript"],
  [/css/i, "type:CSS"],
  [/xml/i, "type:XML"],
  [/^text\/plain/i, "type:text"],
]
const knownTypes = new Map<string, string>()
const maxKnownTypes = 100

export function typeFeature(response: ResponseSummary): string {
  const value = headerValue(response.headers, "content-type") ?? ""
  let feature = knownTypes.get(value)
  if (feature === undefined) {
    feature = types.find(([pattern]) => pattern.test(value))?.[1] ?? "type:other"
    if (knownTypes.size >= maxKnownTypes) knownTypes.clear()
    knownTypes.set(value, feature)
  }
  return feature
}

/** The path and query of a redirect within the same origin. */
export function redirectTarget(
  { host }: RequestSummary,
  response: ResponseSummary,
  isSecure: boolean,
): string | undefined {
  const location = headerValue(response.headers, "location")
  const origin = `${isSecure ? "https" : "http"}://${host}`
  const path = location?.startsWith(origin) ? location.slice(origin.length) : location
  return path?.startsWith("/") ? path : undefined
}

/** A redirect to the same URL is a loop, unless it sets a cookie or follows a form post. */
export const isRedirectLoop = (
  { method, target }: RequestSummary,
  response: ResponseSummary,
  to: string | undefined,
): boolean => to === target && method === "GET" && headerValue(response.headers, "set-cookie") === undefined
