import { setImmediate } from "node:timers/promises"
import { readPolicy } from "../../src/config/read-policy.ts"
import type { Verdict } from "../../src/core/model/verdict.ts"
import type { Application } from "../../src/core/state/application.ts"
import type { MeasureSpec } from "../../src/core/state/effects.ts"
import type { AnalysisFact } from "../../src/core/state/input.ts"
import { AnalysisRun } from "../../src/engine/analysis/analysis-run.ts"
import { defaultPace } from "../../src/engine/dependencies.ts"
import { countersOf } from "../../src/providers/router/embedded.ts"
import { CountedRequest } from "../../src/router/endpoints/counted-request.ts"
import { RouteCounters } from "../../src/router/proxy/counters.ts"
import { pointOf } from "../../src/router/proxy/hash-point.ts"
import { defaultLimits } from "../../src/router/proxy/limits.ts"
import { inspect } from "../../src/router/samples/inspect.ts"
import type { Inspector } from "../../src/router/samples/inspector.ts"
import { exchangeOf, type Recorded } from "./recorded.ts"

/** `uncorrected`: clients are sticky, but their requests are counted as if they were independent. */
export type Mode = "per request" | "sticky" | "uncorrected"

const read = readPolicy("version: 1\napp: a\nstart: a\nregions: [{ name: p, listen: 8000, size: 2 }]\n", {
  file: "immunity.yaml",
})
if (!("policy" in read)) throw new Error(JSON.stringify(read.problems))
export const { policy } = read
const { metrics, signals } = policy
const cohort = (pool: string) => ({ route: "a/p", pool, mirrored: false, instances: [pool] })
const spec: MeasureSpec = {
  rollout: 2,
  earlier: [],
  region: "p",
  stage: "shifting",
  step: 0,
  canary: cohort("r2"),
  control: cohort("r1"),
  metrics,
  signals,
  minSamples: 100,
  harm: true,
  window: 300_000,
  judgeFrom: 10_000,
}
const regions = [{ name: "p", instances: {}, weights: { 1: 75, 2: 25 } }]
const state = { app: "a", rollouts: {}, regions } as unknown as Application
const [msPerRequest, requestsPerCheck] = [50, 100]

type Hooks = {
  /** Changes the canary's responses. */
  readonly onCanary?: ((request: Recorded) => Recorded) | undefined
  readonly onFact?: (fact: AnalysisFact) => void
}

/**
 * Splits requests 25/75 at 20 per second, through the router's counters and the default analysis. Returns the
 * first verdicts that would stop or hold the rollout, or else the last ones.
 */
export async function analyzeSplit(
  requests: readonly Recorded[],
  mode: Mode,
  seed: number,
  { onCanary = (request) => request, onFact }: Hooks = {},
): Promise<readonly Verdict[]> {
  let now = 0
  let verdicts: readonly Verdict[] = []
  const route = new RouteCounters()
  const pools = [
    { pool: "r1", weight: 75, instances: [] },
    { pool: "r2", weight: 25, instances: [] },
  ]
  route.endpoints.apply({ pools, stable: "r1", inspect: signals?.inspected }, defaultLimits.maxEndpoints)
  const run = await AnalysisRun.open({ app: "a", epoch: 1 }, spec, {
    clock: { now: () => now, mono: () => now, sleep: () => new Promise(() => undefined) },
    evidence: {
      addInterval: async () => "kept",
      intervals: async () => [],
      put: async () => ({ hash: "" }),
      get: async () => undefined,
    },
    metrics: {},
    pace: defaultPace,
  })
  const { signal } = new AbortController()
  for (const [i, request] of requests.entries()) {
    now += msPerRequest
    const isCanary = pointOf(String(seed), mode === "per request" ? String(i) : request.client) < 0.25
    count(route, isCanary ? "r2" : "r1", isCanary ? onCanary(request) : request, mode === "sticky", now)
    if (i % requestsPerCheck !== 0) continue
    // Samples are examined after their responses.
    await setImmediate()
    const counters = countersOf({
      boot: "",
      at: now,
      routes: { "a/p": { ...route.toJSON(), mirror: undefined } },
    })
    const fact = await run.evaluate(state, spec, counters, signal)
    if (typeof fact !== "object" || fact.type !== "evaluated") continue
    verdicts = fact.verdicts
    onFact?.(fact)
    if (verdicts.some(isAlarm)) break
  }
  return verdicts
}

export const isAlarm = ({ kind }: Verdict): boolean => kind === "worse" || kind === "nodata"

/** Has time for every sample, so that more traits are tested than in a busy router. */
const inspector: Inspector = {
  accepts: () => true,
  hold: () => true,
  free: () => undefined,
  inspect: async (sample) => inspect(sample),
}

function count(route: RouteCounters, pool: string, recorded: Recorded, isSticky: boolean, now: number): void {
  const { endpoints } = route
  const { status, ms, client } = recorded
  const { request, response, body } = exchangeOf(recorded)
  if (!endpoints.split) throw new Error("the route is not split")
  const counters = route.of(pool, pool)
  const unit = { client: isSticky ? client : undefined, randomized: true }
  const target = { pool, counters }
  const counted = new CountedRequest(
    endpoints.split,
    endpoints.endpointsOf(request),
    request,
    target,
    unit,
    now,
  )
  counters.responded(status, ms)
  counted.responded(response, ms, false)
  endpoints.learn(request, { address: client }, status, false, now)
  counted.countVisit(status, true)
  const capture = counted.sample(response, inspector)
  capture?.add(body)
  capture?.finish()
  counted.bytes = recorded.bytes
  counted.succeeded(true)
}
