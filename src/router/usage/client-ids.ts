import type { Use } from "../../core/responses/use.ts"
import { hashOf } from "../endpoints/sightings.ts"
import { headerValue } from "../http/headers.ts"
import type { RequestSummary } from "../http/summaries.ts"

export type ClientIds = Pick<Use, "client" | "origin" | "isBrowser">

const browserHeaders = new Set(["sec-fetch-site", "referer", "upgrade-insecure-requests"])

export const hasBrowserHeaders = ({ headers }: Pick<RequestSummary, "headers">): boolean =>
  headers.some(({ lower }) => browserHeaders.has(lower))

const maxAgentLength = 300

/** `key`: the session or sticky key that the client sent. Versions are ignored, because clients update themselves. */
export function clientIdsOf(
  request: RequestSummary,
  address: string | undefined,
  key: string | undefined,
): ClientIds {
  const agent = (headerValue(request.headers, "user-agent") ?? "").slice(0, maxAgentLength)
  const isBrowser = agent.startsWith("Mozilla/") && hasBrowserHeaders(request)
  const kind = hashOf(agent.replace(/\d[\w.]*/g, ""))
  const sender = headerValue(request.headers, "x-forwarded-for")?.split(",", 1)[0] ?? address ?? ""
  const origin = (isBrowser ? hashOf(sender, kind) : kind) >>> 16
  return { client: isBrowser && key !== undefined ? hashOf(key) >>> 16 : origin, origin, isBrowser }
}
