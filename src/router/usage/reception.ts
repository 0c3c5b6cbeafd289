import { namesSignIn } from "../../core/model/visits.ts"
import { isRedirectLoop, redirectTarget } from "../endpoints/response-features.ts"
import { headerValue } from "../http/headers.ts"
import type { RequestSummary, ResponseSummary } from "../http/summaries.ts"
import { accessOutcome, refused } from "../samples/anonymous-access.ts"
import { isHtml, requestKind } from "../skew/request-kind.ts"

/** The meaning of a response for its client. `moved`: a page has a new address. */
export type Reception = "served" | "refused" | "sent-to-sign-in" | "moved" | "loop" | "failed"

/** A form succeeds with a redirect, but a page that redirects was not served. */
export function receptionOf(
  request: RequestSummary,
  response: ResponseSummary,
  isSecure: boolean,
): Reception {
  const { status } = response
  const isRead = request.method === "GET"
  if (status >= 400) return status >= 500 ? "failed" : "refused"
  if (status < 300 || status === 304) {
    const showsForm = !isRead && status === 200 && isHtml(response)
    return showsForm && namesSignIn(request.target.split("?", 1)[0] ?? "") ? "sent-to-sign-in" : "served"
  }
  if (isRedirectLoop(request, response, redirectTarget(request, response, isSecure))) return "loop"
  if (accessOutcome(request, response) === refused) return "sent-to-sign-in"
  if ((status === 301 || status === 308) && requestKind(request) === "navigation") return "moved"
  return isRead ? "refused" : "served"
}

/** No page of the release has led here, so it may have been removed on purpose. */
export function isBookmark(request: RequestSummary): boolean {
  const site = headerValue(request.headers, "sec-fetch-site")
  const isFromOutside = site === undefined ? !headerValue(request.headers, "referer") : site !== "same-origin"
  return isFromOutside && requestKind(request) === "navigation"
}
