import { assetExtensions } from "../../core/model/word-lists.ts"
import { headerValue } from "../http/headers.ts"
import type { RequestSummary, ResponseSummary } from "../http/summaries.ts"
import { isHtml } from "./request-kind.ts"

const assetExtension = new RegExp(`\\.(?:${assetExtensions.join("|")})$`, "i")
const buildDirectory = /\/(?:_next\/(?:static|data)|_nuxt|_astro|_app\/immutable)\//
const codeDestination = /^(?:script|style|font|worker|sharedworker)$/

export function pathOf({ target }: RequestSummary): string {
  const query = target.indexOf("?")
  return query === -1 ? target : target.slice(0, query)
}

/** Whether the request is for a static file. */
export function isAsset(request: RequestSummary): boolean {
  if (request.method !== "GET" && request.method !== "HEAD") return false
  const path = pathOf(request)
  return (
    assetExtension.test(path) ||
    buildDirectory.test(path) ||
    /^\/(?:assets|static)\/.*\.json$/.test(path) ||
    codeDestination.test(headerValue(request.headers, "sec-fetch-dest") ?? "")
  )
}

/** Whether a response to an asset request is a 404, or the catch-all page of a single-page application. */
export const isAssetMiss = (response: ResponseSummary): boolean =>
  response.status === 404 || (response.status === 200 && isHtml(response))
