// The features of `EndpointCounts` that describe the outcome of a request.
import { is, type States } from "./rules.ts"

export const range = (from: number, to: number): readonly number[] =>
  Array.from({ length: to - from + 1 }, (_, i) => from + i)

export const anyOf =
  (...all: readonly States[]): States =>
  (state) =>
    all.some((matches) => matches(state))

/** Sizes and times are counted by their bit length: `ms:7` is from 64 to 127 ms. */
export const bitsIn = (family: string, from = 0, to = 32): States =>
  is(...range(from, to).map((bits) => `${family}${bits}`))

/** Also the classes, such as `5xx`, which are all that some external sources report. */
const statusIn = (from: number, below: number): readonly string[] => [
  ...range(from, below - 1).map((code) => `status:${code}`),
  ...range(from / 100, below / 100 - 1).map((n) => `status:${n}xx`),
]

const grpc = (...names: readonly string[]): readonly string[] => names.map((name) => `grpc:${name}`)

const succeeded = [...statusIn(100, 400), "moved"]
const failed = [
  ...statusIn(500, 1_000),
  "failed",
  "websocket-error",
  ...grpc("UNKNOWN", "DEADLINE_EXCEEDED", "INTERNAL", "UNAVAILABLE", "DATA_LOSS"),
]
const rejected = [
  ...statusIn(400, 500),
  "missing-file",
  ...grpc("CANCELLED", "INVALID_ARGUMENT", "NOT_FOUND", "ALREADY_EXISTS", "PERMISSION_DENIED", "ABORTED"),
  ...grpc("RESOURCE_EXHAUSTED", "FAILED_PRECONDITION", "OUT_OF_RANGE", "UNIMPLEMENTED", "UNAUTHENTICATED"),
]

export const successes: States = is(...succeeded)
export const serverErrors: States = is(...failed)
export const rejections: States = is(...rejected)
export const failures: States = is(...failed, ...rejected, "loop")
export const responses: States = is(...succeeded, ...failed, ...rejected, "loop")
export const redirects: States = is(...[301, 302, 303, 307, 308].map((code) => `status:${code}`))
export const responseTimes: States = bitsIn("ms:")
