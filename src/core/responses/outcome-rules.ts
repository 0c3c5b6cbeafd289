import { formatCount } from "../model/format-numbers.ts"
import type { MetricPolicy } from "../model/policy.ts"
import { thresholds } from "../model/thresholds.ts"
import {
  anyOf,
  bitsIn,
  failures,
  range,
  redirects,
  rejections,
  responses,
  responseTimes,
  serverErrors,
} from "./outcomes.ts"
import { is, type ResponseRule, responseRules as rules } from "./rules.ts"

type Measured = { readonly ms: number; readonly bytes: number }

/** A rule of the `endpoints` signal. */
export type OutcomeRule = ResponseRule & {
  /** Intervals in which it must occur. */
  readonly intervals: number
  /** Its part of an endpoint's alpha; the parts sum to at most 1. */
  readonly share: number
  /** Not for files such as `/assets/*.js`, which bundlers split and merge at will. */
  readonly skipsFiles?: boolean
  /** A pair has exact values instead of powers of two. Describes how `own` is worse, if it is. */
  readonly inPair?: (own: Measured, other: Measured) => string | undefined
}

/** The tolerances of the application's own metrics; no endpoint is held to a stricter standard. */
export type Tolerances = { readonly errorRate: number; readonly latencyMs: number }

export function tolerancesOf(metrics: readonly MetricPolicy[]): Tolerances {
  const of = (wanted: MetricPolicy["kind"]): number =>
    Math.max(
      0,
      ...metrics.map(({ kind, source, tolerateDelta }) =>
        kind === wanted && source.type === "router" ? tolerateDelta : 0,
      ),
    )
  return { errorRate: of("error-proportion"), latencyMs: of("latency-quantile") }
}

/** The gravest come first. */
export const outcomeRules = (tolerances: Tolerances): readonly OutcomeRule[] => [
  ...statusRules(tolerances),
  ...latencyRules(tolerances),
  ...contentRules,
  ...sizeRules,
]

const { intervals, slowIntervals } = thresholds.evidence

export const serverErrorShare = 0.3

const named = (variant: string): Pick<ResponseRule, "variant"> => ({ variant: () => variant })

const descriptions: Readonly<Record<string, string>> = {
  failed: "got no complete response",
  "missing-file": "were for a file that the release lacks, although its own page uses it",
  "websocket-error": "opened a WebSocket that the server closed with an error code",
  loop: "redirected to the same URL",
  "target:missing": "redirected to a URL that returns 404",
}

function statusRules({ errorRate }: Tolerances): readonly OutcomeRule[] {
  const codeOf = (feature: string): string => feature.replace(/^(status|grpc):/, "")
  const status = {
    intervals,
    among: responses,
    onBaseline: failures,
    variant: codeOf,
    describe: (feature: string) => `requests ${descriptions[feature] ?? `returned ${codeOf(feature)}`}`,
  }
  return [
    {
      ...rules.serverError,
      ...status,
      ...named("5xx"),
      onCanary: serverErrors,
      onBaseline: serverErrors,
      margin: Math.max(rules.serverError.margin, errorRate),
      share: serverErrorShare,
    },
    { ...rules.brokenRedirect, ...status, onCanary: is("loop"), share: 0.02 },
    {
      ...rules.brokenRedirect,
      ...status,
      ...named("dead-redirect"),
      among: is("target:found", "target:missing", "target:missing-elsewhere"),
      onCanary: is("target:missing"),
      onBaseline: is("target:missing", "target:missing-elsewhere"),
      share: 0.03,
    },
    { ...rules.rejected, ...status, onCanary: rejections, share: 0.15 },
    {
      ...rules.redirected,
      ...status,
      onCanary: redirects,
      onBaseline: anyOf(redirects, is("moved"), failures),
      share: 0.05,
    },
  ]
}

/** The bit lengths at which response times are compared, from 128 ms. */
const slowBits = range(8, 15)

/** No smaller slowdown is a finding. */
export const minSlowdownMs = ({ latencyMs }: Tolerances): number => Math.max(128, latencyMs)

function latencyRules(tolerances: Tolerances): readonly OutcomeRule[] {
  const slower = slowBits
    .filter((bits) => 2 ** (bits - 2) >= tolerances.latencyMs)
    .map(
      (bits): OutcomeRule => ({
        ...rules.slower,
        ...named("slower"),
        intervals: slowIntervals,
        among: responseTimes,
        onCanary: bitsIn("ms:", bits),
        onBaseline: bitsIn("ms:", bits - 1),
        // The doubling is a margin already. With both, widely varying times would need hundreds of requests.
        provenMargin: 0.05,
        share: 0.24 / slowBits.length,
        describe: () => `requests took at least ${formatCount(2 ** (bits - 1))}ms`,
        inPair: ({ ms }, other) =>
          ms >= 3 * other.ms && ms - other.ms >= minSlowdownMs(tolerances)
            ? `requests took about ${formatCount(ms)}ms instead of ${formatCount(other.ms)}ms`
            : undefined,
      }),
    )
  return [
    {
      ...rules.hanging,
      ...named("hanging"),
      intervals,
      among: is("prompt", "hanging"),
      onCanary: is("hanging"),
      onBaseline: anyOf(is("hanging"), bitsIn("ms:", 12)),
      margin: Math.max(rules.hanging.margin, tolerances.errorRate),
      share: 0.06,
      describe: () => "requests hung without a response",
    },
    ...slower,
    {
      ...rules.abandoned,
      intervals: slowIntervals,
      among: anyOf(responses, is("abandoned")),
      onCanary: is("abandoned"),
      onBaseline: is("abandoned"),
      share: 0.02,
      variant: () => undefined,
      describe: () => "requests were abandoned by the client",
    },
  ]
}

const contentTypes = ["HTML", "JSON", "JavaScript", "CSS", "XML", "media", "text", "other"]

const contentRules: readonly OutcomeRule[] = [
  {
    ...rules.emptyBody,
    ...named("empty"),
    intervals,
    among: anyOf(bitsIn("bytes:"), bitsIn("compressed:")),
    onCanary: is("bytes:0"),
    // Dropping a body such as "OK" or "{}" loses nothing.
    onBaseline: bitsIn("bytes:", 0, 2),
    share: 0.04,
    describe: () => "requests returned 200 with an empty body",
  },
  ...contentTypes.map(
    (type): OutcomeRule => ({
      ...rules.contentType,
      ...named(type),
      intervals,
      among: is(...contentTypes.map((one) => `type:${one}`)),
      onCanary: is(`type:${type}`),
      // Declaring a type that was missing is an improvement.
      onBaseline: is(`type:${type}`, "type:other"),
      share: 0.04 / contentTypes.length,
      describe: () => `requests returned ${type === "other" ? "a missing or unusual content type" : type}`,
    }),
  ),
]

const resizedIf =
  (isResized: (own: number, other: number) => boolean): NonNullable<OutcomeRule["inPair"]> =>
  ({ bytes }, other) =>
    isResized(bytes, other.bytes)
      ? `requests returned ${formatCount(bytes)} bytes instead of ${formatCount(other.bytes)}`
      : undefined

/** Compressed responses are compared among themselves, so enabling compression is no change. */
const sizeRules: readonly OutcomeRule[] = ["bytes:", "compressed:"].flatMap((family) => {
  const size = { ...rules.resized, intervals, among: bitsIn(family), share: 0.001, skipsFiles: true }
  return [
    ...range(2, 13)
      .toReversed()
      .map((bits) => ({
        ...size,
        ...named("smaller"),
        onCanary: bitsIn(family, 1, bits),
        onBaseline: bitsIn(family, 0, bits + 3),
        describe: () => `requests returned fewer than ${formatCount(2 ** bits)} bytes`,
        inPair: resizedIf((own, other) => own > 0 && own < 2 ** 13 && other >= 16 * own),
      })),
    ...range(17, 28).map((bits) => ({
      ...size,
      ...named("larger"),
      onCanary: bitsIn(family, bits),
      onBaseline: bitsIn(family, bits - 3),
      describe: () => `requests returned at least ${formatCount(2 ** (bits - 11))} KB`,
      inPair: resizedIf((own, other) => own >= 2 ** 16 && own >= 16 * other),
    })),
  ]
})
