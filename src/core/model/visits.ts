import { endpointWords } from "./word-lists.ts"

/** The features of `EndpointCounts` that describe visits. Except for `requests`, a visitor counts once in each. */
export const visit = {
  /** Under `wholeRoute`. */
  began: "visit:began",
  /** The visit began here. */
  landed: "visit:landed",
  /** Later in the visit, the visitor was shown this page. */
  page: "visit:page",
  /** The same for a call that only reads. */
  read: "visit:read",
  /** The visitor sent this write, whatever its response. */
  write: "visit:write",
  /** The visitor got a status below 400 here. */
  succeeded: "visit:succeeded",
  /** The page or read came after an attempt to sign in. */
  signedIn: "visit:signed-in",
  /** The write was repeated, or a sign-in led back to its form. */
  again: "visit:again",
  /** Another write followed this one. */
  continued: "visit:continued",
  /** The write came so soon after the landing page that the page may have sent it by itself. */
  atOnce: "visit:at-once",
  /** It was requested at regular intervals. */
  polled: "visit:polled",
  /** The same URL was fetched many times without a pause; also under `wholeRoute`. */
  looped: "visit:looped",
  requests: "visit:requests",
} as const

/** Under `wholeRoute`: the visitor has sent 2^bits requests, not counting static files. */
export const visitLength = (bits: number): string => `visit:length:${bits}`

/** Browser engines, by their best-known browser. A script can fail in one of them alone. */
export const browsers = ["Chrome", "Firefox", "Safari"] as const
export type Browser = (typeof browsers)[number]

/** `began` and `write` are counted for each browser as well. */
export const inBrowser = (
  feature: typeof visit.began | typeof visit.write,
  browser: Browser | undefined,
): string => (browser === undefined ? feature : `${feature}:${browser}`)

export const isVisitFeature = (feature: string): boolean => feature.startsWith("visit:")

/** In place of an endpoint: totals of the route, and requests to endpoints that have no name yet. */
export const wholeRoute = "*"

/** Whether an endpoint receives reports about a visit. */
export const namesTelemetry = (endpoint: string): boolean => endpointWords.telemetry.pattern.test(endpoint)

/** Whether a path or an endpoint is a sign-in form, or the write that submits one. */
export const namesSignIn = (path: string): boolean => endpointWords.signIn.pattern.test(path)
