import type { ErrorResponse } from "../http/error-response.ts"
import { headerValue, listOf } from "../http/headers.ts"
import type { RequestHead } from "../http/request-head.ts"
import type { Origin } from "../http/write-head.ts"
import { hostName } from "./host-names.ts"

/** Redirects a request to HTTPS. `http` and `https` are the router's listen ports. */
export function toHttps(
  { host = "", target }: RequestHead,
  http: number,
  https: number,
): ErrorResponse & { readonly location: string } {
  // A client that names another port than ours comes through a mapping, which has the usual ports outside.
  const isDirect = http === 80 ? !host.includes(":") : host.endsWith(`:${http}`)
  const port = isDirect && https !== 443 ? `:${https}` : ""
  const location = `https://${hostName(host)}${port}${target === "*" ? "/" : target}`
  return { status: 308, reason: "https", message: "this host is served over HTTPS", location }
}

type Headers = Pick<RequestHead, "headers">

/** The scheme that a proxy says its client used. Anyone can send these headers. */
export function claimedScheme({ headers }: Headers): string | undefined {
  const named =
    headerValue(headers, "x-forwarded-proto") ?? headerValue(headers, "cloudfront-forwarded-proto")
  if (named !== undefined) return listOf(named)[0] === "wss" ? "https" : listOf(named)[0]
  return /\bproto="?(https?)\b/i.exec(headerValue(headers, "forwarded") ?? "")?.[1]?.toLowerCase()
}

/** Tells visitors apart behind a proxy that is not trusted, for counting only. */
export const visitorOf = ({ headers }: Headers, { address }: Origin): string =>
  headerValue(headers, "x-forwarded-for") ?? `${address} ${headerValue(headers, "user-agent")}`
