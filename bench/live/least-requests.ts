import { project } from "../../src/core/judge/projection.ts"
import { defaultAlpha } from "../../src/core/model/false-alarms.ts"
import type { Behaviour } from "./cases.ts"

/** Of the service: its share of failures, and the spread of its log-normal latencies with their p95. */
const failures = 0.001
const latency = { spread: 0.515, p95: 257 }
/** The default tolerances, and the canary's share at the first step. */
const tolerated = { errors: { r: 1.2, d: 0.005 }, latency: { r: 1.25, ms: 20 } }
const share = 0.25

const divergence = (p: number, q: number): number =>
  (p === 0 ? 0 : p * Math.log(p / q)) + (p === 1 ? 0 : (1 - p) * Math.log((1 - p) / (1 - q)))

/**
 * Requests of the canary without which no test with the judge's promise can accuse, on average: the bound of
 * information. Undefined where the commit changes neither errors nor latency.
 */
export function leastRequests({ errors, slower }: Behaviour): number | undefined {
  const information = errors > 0 ? ofErrors(errors) : ofLatency(slower)
  return information > 0 ? Math.ceil(-Math.log(defaultAlpha) / information) : undefined
}

/** Information in a request of the canary, with the baseline's requests that belong to it. */
function ofErrors(errors: number): number {
  const worse = Math.min(0.9999, failures + errors)
  const { q1, q0 } = project(worse, failures, share, 1 - share, tolerated.errors)
  return divergence(worse, q1) + ((1 - share) / share) * divergence(failures, q0)
}

function ofLatency(slower: number): number {
  const allowed = (latency.p95 * tolerated.latency.r + tolerated.latency.ms) / latency.p95
  const beyond = Math.max(0, Math.log(slower / allowed))
  return ((1 - share) * beyond ** 2) / (2 * latency.spread ** 2)
}
