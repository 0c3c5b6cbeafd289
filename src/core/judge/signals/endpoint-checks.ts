import type { Counts } from "../../model/signals.ts"
import { formatCount } from "../format-numbers.ts"

export type Features = ReadonlySet<string>

/** One way in which an endpoint can stop working. Features are those of `EndpointCounts`. */
export type Check = {
  /** The name under which an operator accepts it. */
  readonly path: string
  /** The requests that the check applies to. */
  readonly among: Features
  readonly onCanary: Features
  /** Wider than `onCanary`, so that a small shift across a boundary is not a regression. */
  readonly onBaseline: Features
  /** The tolerated excess, as a fraction of the endpoint's requests. */
  readonly margin: number
  /** Intervals in which it must occur, because requests of one moment fail together. */
  readonly intervals: number
  /** Its part of the endpoint's alpha; the parts sum to at most 1. */
  readonly share: number
  readonly isClear?: true
  /** Not for groups of files such as `/assets/*.js`, which bundlers split and merge at will. */
  readonly skipsFiles?: boolean
  /** Completes "9 of 9 requests ...", given the most frequent matching feature. */
  readonly describe: (feature: string) => string
}

/** The tolerances of the application's own metrics; no endpoint is held to a stricter standard. */
export type Tolerances = { readonly errorRate: number; readonly latencyMs: number }

export function count(counts: Counts, matches: Features): number {
  let sum = 0
  for (const feature in counts) if (matches.has(feature)) sum += counts[feature] ?? 0
  return sum
}

const range = (from: number, to: number): readonly number[] =>
  Array.from({ length: to - from + 1 }, (_, i) => from + i)
const is = (...features: readonly string[]): Features => new Set(features)
const anyOf = (...sets: readonly Features[]): Features => new Set(sets.flatMap((set) => [...set]))
const bitsIn = (family: string, from = 0, to = 32): Features =>
  is(...range(from, to).map((bits) => `${family}${bits}`))
const statuses = (codes: readonly number[]): Features => is(...codes.map((code) => `status:${code}`))
/** Also the classes, such as `5xx`, which are all that some external sources report. */
const statusIn = (from: number, below: number): Features =>
  anyOf(
    statuses(range(from, below - 1)),
    is(...range(from / 100, below / 100 - 1).map((n) => `status:${n}xx`)),
  )

const grpc = (...names: readonly string[]): Features => is(...names.map((name) => `grpc:${name}`))

const moved = is("moved")
export const successes: Features = anyOf(statusIn(100, 400), moved)
export const serverErrors: Features = anyOf(
  statusIn(500, 1_000),
  is("failed", "websocket-error"),
  grpc("UNKNOWN", "DEADLINE_EXCEEDED", "INTERNAL", "UNAVAILABLE", "DATA_LOSS"),
)
const rejections = anyOf(
  statusIn(400, 500),
  is("missing-file"),
  grpc("CANCELLED", "INVALID_ARGUMENT", "NOT_FOUND", "ALREADY_EXISTS", "PERMISSION_DENIED", "ABORTED"),
  grpc("RESOURCE_EXHAUSTED", "FAILED_PRECONDITION", "OUT_OF_RANGE", "UNIMPLEMENTED", "UNAUTHENTICATED"),
)
export const failures: Features = anyOf(serverErrors, rejections, is("loop"))
export const responses: Features = anyOf(successes, failures)
export const responseTimes: Features = bitsIn("ms:")
export const responseTimesFromASecond: Features = bitsIn("ms:", 11)
const redirects = statuses([301, 302, 303, 307, 308])

export const checksFor = (tolerances: Tolerances): readonly Check[] => [
  ...statusChecks(tolerances),
  ...latencyChecks(tolerances),
  ...contentChecks,
  ...sizeChecks,
]

export const maxIntervals = 6
const [sudden, lasting] = [{ intervals: 3 }, { intervals: maxIntervals }]

const descriptions: Readonly<Record<string, string>> = {
  failed: "got no complete response",
  "websocket-error": "opened a WebSocket that the server closed with an error code",
  "missing-file": "were for a file that the release lacks, although its own page uses it",
}

function statusChecks({ errorRate }: Tolerances): readonly Check[] {
  const describe = (feature: string): string =>
    descriptions[feature] ?? `returned ${feature.replace(/^(status|grpc):/, "")}`
  const status = {
    ...sudden,
    path: "status",
    among: responses,
    onBaseline: failures,
    margin: 0.05,
    describe,
  }
  const errors = { ...status, path: "errors", isClear: true } as const
  return [
    {
      ...errors,
      onCanary: serverErrors,
      onBaseline: serverErrors,
      margin: Math.max(0.02, errorRate),
      share: 0.3,
    },
    { ...errors, onCanary: is("loop"), share: 0.02, describe: () => "redirected to the same URL" },
    {
      ...errors,
      among: is("target:found", "target:missing", "target:missing-elsewhere"),
      onCanary: is("target:missing"),
      onBaseline: is("target:missing", "target:missing-elsewhere"),
      share: 0.03,
      describe: () => "redirected to a URL that returns 404",
    },
    { ...status, onCanary: rejections, share: 0.15 },
    {
      ...status,
      onCanary: redirects,
      onBaseline: anyOf(redirects, moved, failures),
      margin: 0.1,
      share: 0.05,
    },
  ]
}

function latencyChecks({ errorRate, latencyMs }: Tolerances): readonly Check[] {
  const thresholds = range(8, 15)
  const slower = thresholds
    .filter((bits) => 2 ** (bits - 2) >= latencyMs)
    .map(
      (bits): Check => ({
        ...lasting,
        path: "latency",
        among: responseTimes,
        onCanary: bitsIn("ms:", bits),
        onBaseline: bitsIn("ms:", bits - 1),
        margin: 0.2,
        share: 0.24 / thresholds.length,
        describe: () => `took at least ${formatCount(2 ** (bits - 1))}ms`,
      }),
    )
  return [
    ...slower,
    {
      ...sudden,
      path: "latency",
      among: is("prompt", "hanging"),
      onCanary: is("hanging"),
      onBaseline: anyOf(is("hanging"), bitsIn("ms:", 12)),
      margin: Math.max(0.02, errorRate),
      share: 0.06,
      isClear: true,
      describe: () => "hung without a response",
    },
    {
      ...lasting,
      path: "disconnects",
      among: anyOf(responses, is("abandoned")),
      onCanary: is("abandoned"),
      onBaseline: is("abandoned"),
      margin: 0.25,
      share: 0.02,
      describe: () => "were abandoned by the client",
    },
  ]
}

const contentTypes = ["HTML", "JSON", "JavaScript", "CSS", "XML", "media", "text", "other"]

const contentChecks: readonly Check[] = [
  {
    ...sudden,
    path: "body",
    among: anyOf(bitsIn("bytes:"), bitsIn("compressed:")),
    onCanary: is("bytes:0"),
    // Dropping a body such as "OK" or "{}" loses nothing.
    onBaseline: bitsIn("bytes:", 0, 2),
    margin: 0.1,
    share: 0.04,
    isClear: true,
    describe: () => "returned 200 with an empty body",
  },
  ...contentTypes.map(
    (type): Check => ({
      ...sudden,
      path: "header content-type",
      among: is(...contentTypes.map((one) => `type:${one}`)),
      onCanary: is(`type:${type}`),
      // Declaring a type that was missing is an improvement.
      onBaseline: is(`type:${type}`, "type:other"),
      margin: 0.4,
      share: 0.04 / contentTypes.length,
      describe: () => (type === "other" ? "returned a missing or unusual content type" : `returned ${type}`),
    }),
  ),
]

/** A factor of at least 8. Compressed responses are compared among themselves, so enabling compression is no change. */
const sizeChecks: readonly Check[] = ["bytes:", "compressed:"].flatMap((family) => {
  const size = { ...sudden, path: "body", among: bitsIn(family), margin: 0.3, share: 0.001, skipsFiles: true }
  return [
    ...range(2, 13)
      .toReversed()
      .map((bits) => ({
        ...size,
        onCanary: bitsIn(family, 1, bits),
        onBaseline: bitsIn(family, 0, bits + 3),
        describe: () => `returned fewer than ${formatCount(2 ** bits)} bytes`,
      })),
    ...range(17, 28).map((bits) => ({
      ...size,
      onCanary: bitsIn(family, bits),
      onBaseline: bitsIn(family, bits - 3),
      describe: () => `returned at least ${formatCount(2 ** (bits - 11))} KB`,
    })),
  ]
})
