import { defaultTable } from "../../src/core/decision/default-table.ts"
import type { Measurement } from "../../src/core/model/measurement.ts"
import type { MetricPolicy, Policy } from "../../src/core/model/policy.ts"
import type { ComparisonLine } from "../../src/engine/analysis/comparison-export.ts"
import { replay } from "../../src/engine/learning/replay.ts"

const every = 5_000
const evaluations = 60

const metric = (name: string, kind: MetricPolicy["kind"], quantile?: number): MetricPolicy => ({
  name,
  kind,
  worse: "up",
  critical: true,
  tolerateRatio: 0.2,
  tolerateDelta: kind === "latency-quantile" ? 20 : 0.005,
  source: { type: "router" },
  ...(quantile === undefined ? {} : { quantile }),
})
const metrics = [
  metric("error_rate", "error-proportion"),
  ...[0.5, 0.95, 0.99].map((q) => metric(`latency_p${q * 100}`, "latency-quantile", q)),
]

/** A comparison of five minutes at about 20 requests a second, as the store has it. */
function recorded(random: () => number): readonly ComparisonLine[] {
  const histogram = (requests: number) => ({
    kind: "histogram" as const,
    buckets: Array.from({ length: 40 }, (_, i): [number, number] => [
      180 + i,
      Math.round((requests / 40) * (0.5 + random())),
    ]),
  })
  const seen = (name: string, requests: number): Measurement["canary"] =>
    name === "error_rate"
      ? { kind: "proportion", total: requests, bad: Math.round(requests * 0.01 * random()) }
      : histogram(requests)
  const intervals = Array.from({ length: evaluations }, (_, i): ComparisonLine => {
    const [from, to] = [i * every, (i + 1) * every]
    const measurements = metrics.map(({ name }) => ({
      metric: name,
      from,
      to,
      canary: seen(name, 50),
      control: seen(name, 50),
    }))
    return { type: "interval", stage: "shifting", step: 0, from, to, judged: true, measurements }
  })
  const basis = { metrics, minSamples: 100, compared: true, answersWithin: 10_000 }
  return [{ type: "comparison", case: "papi#1 shifting", basis, decisions: defaultTable }, ...intervals]
}

/** Seconds for this many rollouts, from the text that the server sends, and the bytes of one. */
export function replaySpeed(rollouts: number, random: () => number) {
  const texts = Array.from({ length: 50 }, () => JSON.stringify(recorded(random)))
  const policy = { metrics, decisions: defaultTable, regions: [] } as unknown as Policy
  const began = performance.now()
  for (let i = 0; i < rollouts; i++) replay(JSON.parse(texts[i % texts.length] ?? "[]"), "production", policy)
  const bytes = texts.reduce((sum, text) => sum + text.length, 0) / texts.length
  return { seconds: (performance.now() - began) / 1_000, bytes: Math.round(bytes) }
}
