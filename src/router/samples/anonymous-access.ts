import { namesSignIn } from "../../core/model/visits.ts"
import { endpointWords, requestWords } from "../../core/model/word-lists.ts"
import type { Traits } from "../../core/responses/traits.ts"
import { RecentMap } from "../endpoints/recent-map.ts"
import { hashOf } from "../endpoints/sightings.ts"
import { headerValue } from "../http/headers.ts"
import type { RequestSummary, ResponseSummary } from "../http/summaries.ts"

/** The refusals after which the cookies of a request are taken to be no credentials. */
const minRefusals = 3
const maxCookieSets = 50

/** Learns from the baseline which visitors of one endpoint are anonymous although they have cookies. */
export class AnonymousAccess {
  /** By the hash of a set of cookie names, the baseline's refusals; minus infinity once it has served such a request. */
  readonly #refusals = new RecentMap<number>(maxCookieSets)

  /** Only earlier responses decide whether this one counts, so the choice favours neither release. */
  observe(request: RequestSummary, response: ResponseSummary, isBaseline: boolean): Traits | undefined {
    const outcome = accessOutcome(request, response)
    const cookies = outcome || response.status === 304 ? cookieSetOf(request) : undefined
    if (cookies === undefined) return undefined
    if (cookies === noCookies) return outcome
    const refusals = this.#refusals.get(cookies) ?? 0
    if (isBaseline) this.#refusals.set(cookies, outcome === refused ? refusals + 1 : -Infinity)
    return refusals >= minRefusals ? outcome : undefined
  }
}

/** Whether a request has nothing that could be a credential. */
export const isAnonymous = (request: RequestSummary): boolean => cookieSetOf(request) === noCookies

const access = (state: string): Traits => ({ traits: [{ kind: "access", name: "", state }], scopes: [] })
const served = access("served")
export const refused: Traits = access("refused")

/** Whether a request was served or refused; undefined for any other outcome. */
export function accessOutcome(
  { method }: RequestSummary,
  { status, headers }: ResponseSummary,
): Traits | undefined {
  if (method === "OPTIONS") return undefined
  if (status < 300) return served
  const location = status < 400 ? headerValue(headers, "location")?.split("?", 1)[0] : undefined
  const leadsToSignIn =
    location !== undefined && (namesSignIn(location) || endpointWords.identityProvider.pattern.test(location))
  return status === 401 || status === 403 || leadsToSignIn ? refused : undefined
}

const noCookies = 0
const maxCookies = 100

/** A hash of the names of the cookies that may be credentials, in any order. Undefined if a header may be one. */
function cookieSetOf({ headers }: RequestSummary): number | undefined {
  let hash = noCookies
  for (const { lower, value } of headers) {
    if (lower !== "cookie") {
      if (requestWords.credentialHeader.pattern.test(lower) && !lower.startsWith("sec-")) return undefined
      continue
    }
    const cookies = value.split(";", maxCookies)
    if (cookies.length === maxCookies) return undefined
    for (const cookie of cookies) {
      const name = cookie.slice(0, Math.max(0, cookie.indexOf("="))).trim()
      if (cookie.trim() !== "" && !requestWords.harmlessCookie.pattern.test(name))
        hash = (hash + hashOf(name)) | 0
    }
  }
  return hash
}
