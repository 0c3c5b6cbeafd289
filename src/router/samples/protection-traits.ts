import { endpointWords, pageWords } from "../../core/model/word-lists.ts"
import type { Element, Page } from "../../core/responses/html-page.ts"
import { isFieldName } from "../../core/responses/json-traits.ts"
import type { Trait, Traits } from "../../core/responses/traits.ts"
import { headerValue } from "../http/headers.ts"
import type { RequestSummary, ResponseSummary } from "../http/summaries.ts"
import { isAsset, pathOf } from "../skew/assets.ts"
import { isFreshInSharedCache, isUnshareable } from "../skew/caching.ts"
import { readRobots } from "./read-robots.ts"

type States = Readonly<Record<string, string>>

/** The headers and tags that security, caching, cross-origin calls and search engines depend on. */
export function protectionTraits(
  request: RequestSummary,
  response: ResponseSummary,
  page: Page | undefined,
  text: string | undefined,
): Traits {
  const isSuccess = response.status < 300
  const isDocument = page?.tags.has("body") || page?.tags.has("title") || page?.tags.has("html")
  const states: States = {
    ...cookies(response),
    ...(isSuccess && !isAsset(request) && transport(response)),
    ...(isSuccess && crossOrigin(request, response)),
    ...(isSuccess && request.method === "GET" && caching(request, response)),
    ...(page && isDocument && { ...pageSecurity(response, page), ...indexing(request, response, page) }),
    ...(text !== undefined &&
      pathOf(request) === "/robots.txt" && { robots: readRobots(text).excludesSite ? "noindex" : "index" }),
  }
  const traits = Object.entries(states).map(([name, state]): Trait => ({ kind: "header", name, state }))
  return { traits, scopes: [] }
}

const valuesOf = ({ headers }: ResponseSummary, name: string): string =>
  headers.flatMap(({ lower, value }) => (lower === name ? value.toLowerCase() : [])).join()

/** The attributes of the `meta` and `link` elements in which `name` has one of the values. */
const tagged = (
  { elements }: Page,
  name: string,
  ...values: readonly string[]
): readonly Element["attributes"][] =>
  elements.flatMap(({ tag, attributes }) =>
    (tag === "meta" || tag === "link") && values.includes(attributes[name]?.toLowerCase() ?? "")
      ? [attributes]
      : [],
  )

const setIf = (isSet: boolean): string => (isSet ? "set" : "none")

const transport = (response: ResponseSummary): States => ({
  "strict-transport-security": setIf(
    /max-age="?0*[1-9]/.test(valuesOf(response, "strict-transport-security")),
  ),
  "x-content-type-options": setIf(valuesOf(response, "x-content-type-options").includes("nosniff")),
})

function pageSecurity(response: ResponseSummary, page: Page): States {
  const policy = valuesOf(response, "content-security-policy")
  const hasTag = tagged(page, "http-equiv", "content-security-policy").length > 0
  // The directive replaces the older header.
  const limitsFraming =
    /deny|sameorigin/.test(valuesOf(response, "x-frame-options")) ||
    /frame-ancestors (?!\*(\s|;|$))/.test(policy)
  return {
    "content-security-policy": setIf(policy !== "" || hasTag),
    "x-frame-options": setIf(limitsFraming),
    "cross-origin-opener-policy": setIf(valuesOf(response, "cross-origin-opener-policy").includes("origin")),
  }
}

function cookies({ headers }: ResponseSummary): States {
  const lines = headers.filter(({ lower }) => lower === "set-cookie").slice(0, 10)
  return Object.fromEntries(
    lines.flatMap(({ value: line }) => {
      const [, written = "", attributes = ""] = /^([^=]{1,100})=[^;]+(.*)$/.exec(line) ?? []
      const name = written.replace(/[_-]?[\da-f]{16,}$/, "").replaceAll(".", "_")
      if (!isFieldName(name) || /max-age=(0|-)|1970/i.test(attributes)) return []
      return [
        [`set-cookie ${name} HttpOnly`, setIf(/;\s*httponly/i.test(attributes))],
        [`set-cookie ${name} Secure`, setIf(/;\s*secure/i.test(attributes))],
        [`set-cookie ${name} SameSite`, setIf(!/samesite=none/i.test(attributes))],
      ]
    }),
  )
}

function caching(request: RequestSummary, response: ResponseSummary): States {
  const directives = valuesOf(response, "cache-control")
  if (isUnshareable(response)) return { "cache-control": isAsset(request) ? "revalidated" : "private" }
  const isShared = isFreshInSharedCache(response) || /public/.test(directives)
  if (!isShared || (/no-cache|max-age=0/.test(directives) && !/s-maxage=0*[1-9]/.test(directives)))
    return { "cache-control": directives === "" ? "none" : "revalidated" }
  const vary = valuesOf(response, "vary")
  const isForAnyOrigin = valuesOf(response, "access-control-allow-origin") === "*"
  return {
    "cache-control": "shared",
    ...(!isAsset(request) && {
      "vary Cookie": setIf(vary.includes("cookie")),
      "vary Authorization": setIf(vary.includes("authorization")),
      "vary Accept-Language": setIf(vary.includes("accept-language")),
    }),
    ...(!isForAnyOrigin && { "vary Origin": setIf(vary.includes("origin")) }),
  }
}

function crossOrigin({ headers, host }: RequestSummary, response: ResponseSummary): States {
  const origin = headerValue(headers, "origin")?.toLowerCase()
  const isOwn = headerValue(headers, "sec-fetch-site") === "same-origin" || origin?.endsWith(`//${host}`)
  if (origin === undefined || isOwn) return {}
  const allowed = valuesOf(response, "access-control-allow-origin")
  const hasCredentials =
    allowed === origin && valuesOf(response, "access-control-allow-credentials") === "true"
  const state = hasCredentials ? "credentials" : allowed === origin || allowed === "*" ? "allowed" : "refused"
  return { "access-control-allow-origin": state }
}

function indexing(request: RequestSummary, response: ResponseSummary, page: Page): States {
  const rules = [
    valuesOf(response, "x-robots-tag"),
    ...tagged(page, "name", "robots", "googlebot").map(({ content = "" }) => content.toLowerCase()),
  ]
  const isExcluded = rules.some((rule) => /noindex|(^|,)\s{0,9}none/.test(rule))
  const canonical =
    tagged(page, "rel", "canonical")[0]?.href?.toLowerCase() ??
    /<([^>]{0,500})>;\s*rel="?canonical/.exec(valuesOf(response, "link"))?.[1]
  return {
    robots: isExcluded
      ? "noindex"
      : endpointWords.unlisted.pattern.test(pathOf(request))
        ? "optional"
        : "index",
    ...(!isExcluded && { canonical: canonicalState(canonical, request) }),
  }
}

function canonicalState(url: string | undefined, request: RequestSummary): string {
  if (url === undefined) return "none"
  const [, host, path] = /^(?:(?:https?:)?\/\/([^/]*))?(.*)$/s.exec(url) ?? []
  const isInnerPage = pathOf(request).split("/").filter(Boolean).length > 1
  if (isInnerPage && (path === "/" || (host !== undefined && path === ""))) return "home"
  if (host === undefined || host === request.host) return "own"
  return pageWords.internalHost.pattern.test(host) ? "internal" : "foreign"
}
