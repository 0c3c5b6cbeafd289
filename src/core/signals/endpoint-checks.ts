import { formatCount } from "../judge/format-numbers.ts"

export type FeatureTest = (feature: string) => boolean

/** One way in which an endpoint can stop working. Features are those of `EndpointCounts`. */
export type Check = {
  /** The name under which an operator accepts it. */
  readonly path: string
  /** The requests that the check applies to. */
  readonly among: FeatureTest
  readonly onCanary: FeatureTest
  /** Wider than `onCanary`, so that a small shift across a boundary is not a regression. */
  readonly onBaseline: FeatureTest
  /** The tolerated excess, as a fraction of the endpoint's requests. */
  readonly margin: number
  /** Intervals in which it must occur, because requests of one moment fail together. */
  readonly intervals: number
  /** Its part of the endpoint's alpha; the parts sum to at most 1. */
  readonly share: number
  readonly isClear?: true
  /** Completes "9 of 9 requests ...", given the most frequent matching feature. */
  readonly describe: (feature: string) => string
}

/** What the application's own metrics tolerate; no endpoint is held to a stricter standard. */
export type Tolerances = { readonly errorRate: number; readonly latencyMs: number }

const statusIn =
  (from: number, below: number): FeatureTest =>
  (feature) =>
    Number(feature) >= from && Number(feature) < below
const is =
  (...features: readonly string[]): FeatureTest =>
  (feature) =>
    features.includes(feature)
const anyOf =
  (...tests: readonly FeatureTest[]): FeatureTest =>
  (feature) =>
    tests.some((test) => test(feature))
const bitsOf = (feature: string): number => Number(feature.slice(feature.indexOf(":") + 1))
const bitsIn =
  (family: string, from = 0, to = Number.POSITIVE_INFINITY): FeatureTest =>
  (feature) =>
    feature.startsWith(family) && bitsOf(feature) >= from && bitsOf(feature) <= to
const range = (from: number, to: number): readonly number[] =>
  Array.from({ length: to - from + 1 }, (_, i) => from + i)

export const isSuccess: FeatureTest = statusIn(100, 400)
const isError = anyOf(statusIn(500, 1_000), is("failed"))
export const isFailure: FeatureTest = anyOf(isError, statusIn(400, 500), is("loop"))
export const isResponse: FeatureTest = anyOf(isSuccess, isFailure)
const isRedirect = is("301", "302", "303", "307", "308")

export const checksFor = (endpoint: string, tolerances: Tolerances): readonly Check[] => [
  ...statusChecks(tolerances),
  ...latencyChecks(tolerances),
  ...contentChecks,
  // Bundlers split and merge files at will.
  ...(endpoint.includes("*.") ? [] : sizeChecks),
]

export const maxIntervals = 6
const [sudden, lasting] = [{ intervals: 3 }, { intervals: maxIntervals }]

function statusChecks({ errorRate }: Tolerances): readonly Check[] {
  const describe = (feature: string): string =>
    feature === "failed" ? "got no complete response" : `returned ${feature}`
  const status = {
    ...sudden,
    path: "status",
    among: isResponse,
    onBaseline: isFailure,
    margin: 0.05,
    describe,
  }
  const errors = { ...status, path: "errors", isClear: true } as const
  return [
    { ...errors, onCanary: isError, onBaseline: isError, margin: Math.max(0.02, errorRate), share: 0.3 },
    { ...errors, onCanary: is("loop"), share: 0.02, describe: () => "redirected to the same URL" },
    { ...status, onCanary: statusIn(400, 500), share: 0.18 },
    { ...status, onCanary: isRedirect, onBaseline: anyOf(isRedirect, isFailure), margin: 0.1, share: 0.05 },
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
        among: bitsIn("ms:"),
        onCanary: bitsIn("ms:", bits),
        onBaseline: bitsIn("ms:", bits - 1),
        margin: 0.2,
        share: 0.24 / thresholds.length,
        describe: () => `took at least ${formatCount(2 ** (bits - 1))} ms`,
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
      among: anyOf(isResponse, is("abandoned")),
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
      among: (feature) => feature.startsWith("type:"),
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
  const size = { ...sudden, path: "body", among: bitsIn(family), margin: 0.3, share: 0.001 }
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
