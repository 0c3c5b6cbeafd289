import type { Duration } from "../model/time.ts"
import type { Traits } from "./traits.ts"

/** The outcome of one rehearsed request. `unreachable`: no connection was made, which says nothing about a release. */
export type Probe = { readonly kind: "unreachable" | "timeout" | "broken" } | ProbedResponse

/** A response without its content. All targets are paths and queries of the same site. */
export type ProbedResponse = {
  readonly kind: "response"
  readonly status: number
  readonly ms: Duration
  /** A coarse content type, such as `HTML` or `media`; `other` if it is missing or unusual. */
  readonly type: string
  /** After decompression, up to the size that is read. Undefined for a stream. */
  readonly bytes: number | undefined
  readonly traits: readonly Traits[]
  readonly redirectsTo?: string | undefined
  /** For a redirect to HTTPS, or to the same name with or without `www`: the headers that address that site. */
  readonly canonicalSite?: Readonly<Record<string, string>> | undefined
  readonly isLoop: boolean
  /** The request was for a sign-in form. */
  readonly isSignIn: boolean
  /** A rate limiter has refused the request and says when to return. */
  readonly isLimited: boolean
  /** The links of a page that a crawler would follow. */
  readonly links: readonly string[]
  /** The scripts, styles and images of a page. */
  readonly assets: readonly string[]
  /** The targets that a robots.txt excludes or that a page marks as actions, as patterns for `isDenied`. */
  readonly disallowed: readonly string[]
}

/** One request with its redirects. `last` is `first` if none was followed. */
export type ProbeChain = { readonly first: Probe; readonly last: Probe }

export const statusOf = (probe: Probe): number | undefined =>
  probe.kind === "response" ? probe.status : undefined

/** Whether a request got content, and not only a redirect, a refusal or an error. */
export const reachedPage = ({ last }: ProbeChain): boolean => last.kind === "response" && last.status < 300
