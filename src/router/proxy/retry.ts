import type { RequestHead } from "../http/request-head.ts"
import { isConnectFailure, type UpstreamFailure } from "./instance-side.ts"

/** Whether a request may be sent again although the instance may have handled it. */
export const isSafeToRetry = (head: RequestHead): boolean =>
  (head.method === "GET" || head.method === "HEAD" || head.method === "OPTIONS") &&
  head.framing.kind === "none"

const maxAttempts = 3
const leastBudget = 10
const budget = 0.2

export type Attempt = {
  readonly failure: UpstreamFailure
  /** The number of attempts, including this one. */
  readonly attempts: number
  readonly wasReused: boolean
  readonly sawBytes: boolean
  readonly isSafe: boolean
  /** Part of the body was forwarded and not recorded. */
  readonly bodyStarted: boolean
  /** Requests that are being repeated now, and all requests now. */
  readonly replays: number
  readonly underWay: number
}

/**
 * Whether a failed request may be repeated. One that was never sent may; one that was sent only if it is
 * safe, a reused connection broke without a response, and few others are being repeated.
 */
export function mayTryAgain(attempt: Attempt): boolean {
  if (attempt.attempts >= maxAttempts) return false
  if (isConnectFailure(attempt.failure) || attempt.failure === "unprocessed") return !attempt.bodyStarted
  // A cut-off machine's requests are spread over all other instances, so no limit is needed.
  if (attempt.failure === "silent") return attempt.isSafe && !attempt.sawBytes
  if (attempt.failure !== "reset" || !attempt.wasReused || attempt.sawBytes || !attempt.isSafe) return false
  return attempt.replays < Math.max(leastBudget, budget * attempt.underWay)
}

/** Whether a request can be repeated without side effects. */
export const isCopyable = (head: RequestHead): boolean =>
  (head.method === "GET" || head.method === "HEAD") &&
  head.framing.kind === "none" &&
  head.upgrade === undefined &&
  !head.connection.includes("upgrade")
