import { type GrpcStatus, grpcStatusOf } from "../../core/model/grpc-status.ts"
import { type Header, headerValue } from "../http/headers.ts"

export const grpcStatus = (metadata: readonly Header[]): GrpcStatus =>
  grpcStatusOf(headerValue(metadata, "grpc-status"))

/** False for gRPC-Web, whose status is in the body. */
export const isGrpc = (headers: readonly Header[]): boolean =>
  /^application\/grpc(?:$|[+;])/.test(headerValue(headers, "content-type") ?? "")

const msPerUnit: Readonly<Record<string, number>> = {
  H: 3_600_000,
  M: 60_000,
  S: 1_000,
  m: 1,
  u: 1e-3,
  n: 1e-6,
}
/** No instance could meet a shorter deadline, such as the rest of one that was passed along. */
const shortestTimeoutMs = 10

/** Whether a client that cancels its call after this time has probably reached its deadline. */
export function hasExpired(metadata: readonly Header[], elapsedMs: number): boolean {
  const [, amount, unit = ""] =
    /^(\d{1,8})([HMSmun])$/.exec(headerValue(metadata, "grpc-timeout") ?? "") ?? []
  const timeoutMs = Number(amount) * (msPerUnit[unit] ?? Number.NaN)
  // The router's clock started later than the client's.
  return timeoutMs >= shortestTimeoutMs && elapsedMs >= 0.9 * timeoutMs
}
