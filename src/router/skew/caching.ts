import { asHeader, headerValue } from "../http/headers.ts"
import type { RequestHead } from "../http/request-head.ts"
import type { ResponseHead } from "../http/response-head.ts"
import type { HeaderField, ResponseSummary } from "../http/summaries.ts"
import { isAsset } from "./assets.ts"
import { isBuildOutput } from "./build-output.ts"
import { isHtml } from "./request-kind.ts"

const directivesOf = ({ headers: fields }: ResponseHead): readonly string[] =>
  fields.flatMap(({ lower, value }) =>
    lower === "cache-control" ? value.split(",").map((one) => one.trim()) : [],
  )

const allowsSharing = (directive: string): boolean => /^(?:public$|s-maxage=)/i.test(directive)

export const isPubliclyCacheable = (response: ResponseHead): boolean =>
  directivesOf(response).some(allowsSharing)

/** Includes the headers that CDNs and nginx prefer to Cache-Control, such as CDN-Cache-Control. */
const controlsCaches = ({ lower }: HeaderField): boolean =>
  lower.endsWith("cache-control") || lower === "surrogate-control" || lower === "x-accel-expires"

const forbidsStoring = /(?:^|,)\s*(?:private|no-store)\s*(?:,|$)/i

/** Whether the response tells a shared cache to reuse it without asking. */
export function isFreshInSharedCache({ headers }: ResponseSummary): boolean {
  const rules = headers.filter(controlsCaches)
  if (rules.length === 0) return Date.parse(headerValue(headers, "expires") ?? "") > Date.now()
  return rules.some(({ value }) => /(?:^|max-?age=)0*[1-9]/i.test(value) && !forbidsStoring.test(value))
}

/** Whether the response forbids every shared cache to store it. */
export function isUnshareable({ headers }: ResponseSummary): boolean {
  const rules = headers.filter(controlsCaches)
  return rules.length > 0 && rules.every(({ value }) => forbidsStoring.test(value))
}

/** Whether a shared cache could store the response. Many store pages and files even without being told to. */
export function mayBeStored(request: RequestHead, response: ResponseHead): boolean {
  if (request.method !== "GET" && request.method !== "HEAD") return false
  if (response.headers.some(controlsCaches)) return !isUnshareable(response)
  return (
    response.headers.some(({ lower }) => lower === "expires" || lower === "last-modified") ||
    isHtml(response) ||
    isAsset(request)
  )
}

/** Whether the response is the same in every release that has it. */
export const isFingerprinted = (request: RequestHead, response: ResponseHead): boolean =>
  isBuildOutput(request, response) ||
  (response.status === 200 && !isHtml(response) && directivesOf(response).includes("immutable"))

const proxyHeaders: ReadonlySet<string> = new Set([
  "via",
  "cdn-loop",
  "forwarded",
  "x-forwarded-for",
  "x-varnish",
])

/** False only for a browser's own connection. By default, nginx adds no header but does not ask for keep-alive. */
export const mayComeFromCache = ({ headers, isHttp2, connection }: RequestHead): boolean =>
  !(isHttp2 || connection.includes("keep-alive")) || headers.some(({ lower }) => proxyHeaders.has(lower))

/** Forbids shared caches to store the response, and keeps the directives for the browser's own cache. */
export function asPrivate(response: ResponseHead): ResponseHead {
  const directives = directivesOf(response)
  // A header added to a 304 would replace the directives that the browser has stored.
  if (response.status === 304 && directives.length === 0) return response
  const value = ["private", ...directives.filter((one) => !allowsSharing(one) && one !== "private")].join(
    ", ",
  )
  const others = response.headers.filter((header) => !controlsCaches(header))
  return { ...response, headers: [...others, asHeader("Cache-Control", "cache-control", value)] }
}

/** Validators based on file size and time can match across releases, so a 304 could confirm the wrong page. */
export const withoutValidators = (request: RequestHead): RequestHead => ({
  ...request,
  headers: request.headers.filter(({ lower }) => lower !== "if-none-match" && lower !== "if-modified-since"),
})
