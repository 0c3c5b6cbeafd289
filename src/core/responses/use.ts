import type { RolloutNumber } from "../model/ids.ts"
import type { Instant } from "../model/time.ts"
import type { ClientId } from "../model/usage.ts"
import type { Traits } from "./traits.ts"

/** One request to an endpoint and its outcome, without any value. */
export type Use = {
  readonly at: Instant
  readonly pool: RolloutNumber
  /** A browser by its sticky cookie if it has one; otherwise the same as `origin`. */
  readonly client: ClientId
  /** A browser by its address and kind. A program by its kind alone, because webhooks come from many addresses. */
  readonly origin: ClientId
  readonly isBrowser: boolean
  /** Features of `EndpointCounts`, and `sentToSignIn`. */
  readonly states: readonly string[]
  /** The request was refused, but an expired session, an older release's page or a bookmark would explain that. */
  readonly isExplained?: true | undefined
}

/** `traits` is absent unless the response was sampled. Its scopes are hashed. */
export type ReportedUse = Use & {
  readonly endpoint: string
  readonly traits?: Traits | undefined
  /** Set if the request has failed, and the router keeps it under this number so that it can be repeated. */
  readonly keptAs?: number | undefined
}

/** The state of a write that ended at the sign-in form. */
export const sentToSignIn = "sign-in"

/** The state of a missing page to which a page of the same release has led. */
export const deadLink = "dead-link"

/** The endpoint of a request that failed at a path whose name the router has not learned, as for a page that never works. */
export const unnamedEndpoint = "a new or rarely used path"

export const isWrite = (endpoint: string): boolean => !endpoint.startsWith("GET ")
