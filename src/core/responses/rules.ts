import type { Proportion } from "../model/proportion.ts"
import type { Rule } from "../model/rule.ts"
import type { SignalName } from "../model/signal-table.ts"
import type { Counts, Sides } from "../model/signals.ts"

type Row = Rule & {
  readonly signal: SignalName
  /** The tolerated excess, as a fraction of an endpoint's responses. */
  readonly margin: number
}

const row = (
  signal: SignalName,
  severity: Rule["severity"],
  margin: number,
  path: string,
  finds: string,
): Row => ({
  signal,
  severity,
  margin,
  path,
  finds,
})

/**
 * The ways in which a response can be worse, for live traffic and rehearsals alike. The margin is wider where an
 * endpoint's responses vary by themselves. `outcome-rules.ts` and `trait-rules.ts` say how each is recognized.
 */
export const responseRules = {
  serverError: row(
    "endpoints",
    "failure",
    0.02,
    "errors",
    "A 5xx status, no complete response, or a WebSocket that the server closes with an error code",
  ),
  brokenRedirect: row("endpoints", "failure", 0.05, "errors", "A redirect to the same URL, or to a 404"),
  hanging: row("endpoints", "failure", 0.02, "latency", "No response within 5 seconds"),
  emptyBody: row("endpoints", "failure", 0.1, "body", "Status 200 with an empty body"),
  rejected: row(
    "endpoints",
    "change",
    0.05,
    "status",
    "A 4xx status, or a file that the release's own page needs and lacks. It is a failure at `GET /`, or for half of all requests",
  ),
  redirected: row(
    "endpoints",
    "change",
    0.1,
    "status",
    "A new redirect, except a permanent one of a page to a new address",
  ),
  slower: row("endpoints", "change", 0.2, "latency", "Two to four times slower, and at least 128 ms"),
  resized: row(
    "endpoints",
    "change",
    0.3,
    "body",
    "8 to 16 times smaller (below 8 KB) or larger (from 64 KB)",
  ),
  contentType: row(
    "endpoints",
    "change",
    0.4,
    "header content-type",
    "Another kind of content, such as HTML instead of JSON",
  ),
  abandoned: row("endpoints", "change", 0.25, "disconnects", "The client disconnects before the response"),
  lostField: row(
    "content",
    "change",
    0.1,
    "body.FIELD",
    "A JSON field that was always present is missing, null, empty, of another type, or an amount of zero",
  ),
  reportedFailure: row(
    "content",
    "change",
    0.05,
    "body.FIELD",
    "JSON has `errors`, a flag such as `success: false`, a failed `status`, or a text such as `NaN`; or it is not valid. Streams count too",
  ),
  brokenPage: row(
    "content",
    "change",
    0.05,
    "html",
    "A page shows a sign of failed rendering, such as `undefined`, template syntax, a stack trace or a failed Suspense boundary; or it is blank or breaks off",
  ),
  opened: row(
    "protection",
    "change",
    0.05,
    "access",
    "Anonymous requests that got 401, 403 or a redirect to the sign-in now succeed",
  ),
  caching: row(
    "protection",
    "change",
    0.1,
    "header cache-control",
    "A private response may be cached, or a cacheable one no longer is",
  ),
  lostHeader: row(
    "protection",
    "change",
    0.1,
    "header NAME",
    "Content-Security-Policy, HSTS, `nosniff`, Cross-Origin-Opener-Policy, the protection against framing, a part of `Vary`, or a cookie's `HttpOnly` or `Secure` is lost; or a cookie gets `SameSite=None`",
  ),
  crossOrigin: row(
    "protection",
    "change",
    0.1,
    "header access-control-allow-origin",
    "Another origin loses access, or gains it with credentials",
  ),
  indexing: row(
    "protection",
    "change",
    0.1,
    "robots",
    "`noindex` appears or disappears, or `robots.txt` excludes the whole site",
  ),
  canonical: row(
    "protection",
    "change",
    0.1,
    "canonical",
    "The canonical link is lost, or names another host or the home page",
  ),
} satisfies Record<string, Row>

/** A set of features of `EndpointCounts`, or of the states of one trait. */
export type States = (state: string) => boolean

export function is(...states: readonly string[]): States {
  const all = new Set(states)
  return (state) => all.has(state)
}

/** The part of a rule that a test needs. */
export type Criterion = {
  /** The responses that it applies to. */
  readonly among: States
  readonly onCanary: States
  /** At least as wide as `onCanary`, so that a small shift across a boundary is no finding. */
  readonly onBaseline: States
  readonly margin: number
  /** The excess that must be proven, where a smaller one suffices once `margin` has been observed. */
  readonly provenMargin?: number | undefined
}

/** A row of the table, and how to recognize it. The functions get the most frequent matching state. */
export type ResponseRule = Row &
  Criterion & {
    readonly variant: (state: string) => string | undefined
    /** Completes "9 of 9 ...". */
    readonly describe: (state: string) => string
  }

export function count(counts: Counts, matches: States): number {
  let sum = 0
  for (const state in counts) if (matches(state)) sum += counts[state] ?? 0
  return sum
}

/** For the unpaired test: how often each side showed the rule's states. */
export function proportionsOf(rule: Criterion, { canary, baseline }: Sides<Counts>): Sides<Proportion> {
  const side = (counts: Counts, matches: States): Proportion => {
    const n = count(counts, rule.among)
    return { k: Math.min(n, count(counts, matches)), n }
  }
  return { canary: side(canary, rule.onCanary), baseline: side(baseline, rule.onBaseline) }
}

/** For the paired test: the state by which one response is worse than another to the same request, if it is. */
export const worseState = (
  rule: Criterion,
  own: readonly string[],
  other: readonly string[],
): string | undefined => (other.some(rule.onBaseline) ? undefined : own.find(rule.onCanary))
