import { headerValue } from "../http/headers.ts"
import type { RequestSummary, ResponseSummary } from "../http/summaries.ts"

/**
 * `navigation` replaces the page in a tab, and a `service-worker` update the pages that the worker serves.
 * `dependent-page` is HTML requested on behalf of an open page: a form submission, a frame or a prefetch.
 */
export type RequestKind = "navigation" | "service-worker" | "dependent-page" | "other"

export function requestKind({ method, headers: fields }: RequestSummary): RequestKind {
  const destination = headerValue(fields, "sec-fetch-dest")
  if (destination === "serviceworker") return "service-worker"
  let isTopLevel: boolean
  if (destination === undefined) {
    if (headerValue(fields, "service-worker") === "script") return "service-worker"
    // Browsers send no Sec-Fetch headers over plain HTTP.
    if (headerValue(fields, "accept")?.slice(0, 9) !== "text/html") return "other"
    isTopLevel =
      headerValue(fields, "upgrade-insecure-requests") !== undefined ||
      headerValue(fields, "referer") === undefined
  } else {
    if (destination !== "document" && headerValue(fields, "sec-fetch-mode") !== "navigate") return "other"
    // A navigation that a service worker forwards has the destination `empty`.
    isTopLevel = destination === "document" || destination === "empty"
  }
  const isPrefetch = (headerValue(fields, "sec-purpose") ?? headerValue(fields, "purpose")) !== undefined
  return isTopLevel && method === "GET" && !isPrefetch ? "navigation" : "dependent-page"
}

export const isHtml = ({ headers: fields }: ResponseSummary): boolean =>
  /^(?:text\/html|application\/xhtml)/i.test(headerValue(fields, "content-type") ?? "")

/** Whether a browser shows this response to a navigation as a page, unlike a redirect, a download or an image. */
export function isPage(response: ResponseSummary): boolean {
  const { status, headers: fields } = response
  if (status >= 300) return status === 304 || status >= 400
  if (status === 204 || /^attachment/i.test(headerValue(fields, "content-disposition") ?? "")) return false
  return isHtml(response) || headerValue(fields, "content-type") === undefined
}
