import { namesSignIn } from "../../core/model/visits.ts"
import type { Probe, ProbedResponse } from "../../core/responses/probe.ts"
import type { ProbeRequest } from "../../ports/prober.ts"
import { isRedirectLoop, typeFeature } from "../../router/endpoints/response-features.ts"
import type { Header } from "../../router/http/headers.ts"
import { accessOutcome } from "../../router/samples/anonymous-access.ts"
import { inspect, textOf } from "../../router/samples/inspect.ts"
import { readPage } from "../../router/samples/read-page.ts"
import { readRobots } from "../../router/samples/read-robots.ts"
import { maxBodyBytes } from "../../router/samples/sample.ts"
import { isHtml } from "../../router/skew/request-kind.ts"
import { type Fetched, fetchFrom, isEventStream } from "./fetch-response.ts"
import { referencesIn } from "./page-references.ts"

/** The `endpoints` signal counts a request as hanging after this long. */
const timeoutMs = 5_000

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
  const fetched = await fetchFrom(address, { method: "GET", target, headers }, timeoutMs, maxBodyBytes)
  return fetched.kind === "response" ? examine({ ...request, headers }, fetched) : fetched
}

function examine(
  { target, headers, signals }: ProbeRequest,
  { head, body, ms }: Extract<Fetched, { kind: "response" }>,
): ProbedResponse {
  const { statusCode: status = 0, headersDistinct, headers: received } = head
  const common = {
    minor: 1,
    framing: { kind: "none" },
    connection: [],
    keepAlive: false,
    upgrade: undefined,
  } as const
  const request = { ...common, method: "GET", target, host: headers.host, headers: headersOf(headers) }
  const response = {
    ...common,
    status,
    reason: "",
    length: undefined,
    size: 0,
    headers: headersOf(headersDistinct),
  }
  const sample = { request, response, body, signals, isGraphql: false, isTrpcBatch: false }
  const { content, protection } = status < 400 ? inspect(sample) : { content: [], protection: undefined }
  const text = textOf(sample)
  const url = URL.parse(`${headers["x-forwarded-proto"] ?? "http"}://${headers.host}${target}`)
  const isRedirect = status >= 300 && status < 400 && received.location !== undefined
  const next = isRedirect && url ? URL.parse(received.location ?? "", url.href) : undefined
  const redirectsTo = url && next?.origin === url.origin ? next.pathname + next.search : undefined
  const isServed = status === 200 && text !== undefined
  return {
    kind: "response",
    status,
    ms,
    type: typeFeature(response).slice("type:".length),
    bytes: isEventStream(head)
      ? undefined
      : body && received["content-encoding"]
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
    isLimited: status === 429 && Object.keys(received).some((name) => /retry-after|rate-?limit/.test(name)),
    ...(isServed && url && isHtml(response)
      ? referencesIn(readPage(text), url)
      : { links: [], assets: [], disallowed: [] }),
    ...(isServed && target === "/robots.txt" && { disallowed: readRobots(text).disallowed }),
  }
}

function canonicalSite(from: URL, to: URL): ProbedResponse["canonicalSite"] {
  const bare = ({ hostname }: URL): string => hostname.replace(/^www\./, "")
  return to.origin !== from.origin && bare(to) === bare(from)
    ? { host: to.host, "x-forwarded-proto": to.protocol === "https:" ? "https" : "http" }
    : undefined
}

const headersOf = (
  values: Readonly<Record<string, string | readonly string[] | undefined>>,
): readonly Header[] =>
  Object.entries(values).flatMap(([name, all = []]) =>
    [all]
      .flat()
      .map((value) => ({ name, lower: name, value, line: `${name}: ${value}\r\n`, isPlain: false })),
  )
