import { namesSignIn } from "../../core/model/visits.ts"
import type { Probe, ProbedResponse } from "../../core/responses/probe.ts"
import type { ProbeRequest } from "../../ports/prober.ts"
import { isRedirectLoop, typeFeature } from "../../router/endpoints/response-features.ts"
import { headerValue } from "../../router/http/headers.ts"
import { accessOutcome } from "../../router/samples/anonymous-access.ts"
import { inspect, readBody } from "../../router/samples/inspect.ts"
import { readRobots } from "../../router/samples/read-robots.ts"
import { maxBodyBytes } from "../../router/samples/sample.ts"
import { referencesIn } from "./page-references.ts"
import { type Responded, send } from "./send.ts"

/** The `endpoints` signal counts a request as hanging after this long. */
const limits = { timeoutMs: 5_000, maxBytes: maxBodyBytes }

/** An address reserved for documentation (RFC 5737), because applications may trust a local client more. */
const client = "192.0.2.1"

/** Sends one request of a rehearsal and examines the response as the router examines its samples. Never throws. */
export async function probe(request: ProbeRequest): Promise<Probe> {
  const { address, target, headers: own } = request
  const headers = {
    ...own,
    "user-agent": "Mozilla/5.0 (compatible; immunity-rehearsal)",
    "x-forwarded-for": client,
    "x-forwarded-host": own.host ?? address,
  }
  const outcome = await send(address, { method: "GET", target, headers }, limits)
  return outcome.kind === "response" ? examine(request, outcome) : outcome
}

function examine(
  { target, headers, signals }: ProbeRequest,
  { request, response, body, isEventStream, ms }: Responded,
): ProbedResponse {
  const { status } = response
  const sample = { request, response, body, signals, isGraphql: false, isTrpcBatch: false }
  const { text, page } = readBody(sample)
  const { content, protection } =
    status < 400 ? inspect(sample, { text, page }) : { content: [], protection: undefined }
  const location = headerValue(response.headers, "location")
  const url = URL.parse(`${headers["x-forwarded-proto"] ?? "http"}://${headers.host}${target}`)
  const isRedirect = status >= 300 && status < 400 && location !== undefined
  const next = isRedirect && url ? URL.parse(location, url.href) : undefined
  const redirectsTo = url && next?.origin === url.origin ? next.pathname + next.search : undefined
  const isServed = status === 200 && text !== undefined
  return {
    kind: "response",
    status,
    ms,
    type: typeFeature(response).slice("type:".length),
    bytes: isEventStream
      ? undefined
      : body && headerValue(response.headers, "content-encoding")
        ? (text?.length ?? body.length)
        : (body?.length ?? maxBodyBytes),
    traits: [
      ...content,
      protection,
      signals.protection ? accessOutcome(request, response) : undefined,
    ].filter((one) => one !== undefined),
    redirectsTo,
    canonicalSite: url && next ? canonicalSite(url, next) : undefined,
    isLoop: isRedirect && isRedirectLoop(request, response, redirectsTo),
    isSignIn: namesSignIn(target),
    isLimited: status === 429 && response.headers.some(({ lower }) => /retry-after|rate-?limit/.test(lower)),
    ...(isServed && url && page ? referencesIn(page, url) : { links: [], assets: [], disallowed: [] }),
    ...(isServed && target === "/robots.txt" && { disallowed: readRobots(text).disallowed }),
  }
}

function canonicalSite(from: URL, to: URL): ProbedResponse["canonicalSite"] {
  const bare = ({ hostname }: URL): string => hostname.replace(/^www\./, "")
  return to.origin !== from.origin && bare(to) === bare(from)
    ? { host: to.host, "x-forwarded-proto": to.protocol === "https:" ? "https" : "http" }
    : undefined
}
