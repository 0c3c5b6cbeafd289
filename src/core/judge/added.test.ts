import { describe, expect, it } from "vitest"
import { metricOf } from "../../testing/metric.ts"
import type { MetricPolicy } from "../model/policy.ts"
import { only, second } from "./fixtures.ts"
import { type JudgeState, observe, startJudge } from "./judge.ts"

const queue = metricOf("queue", "gauge", {
  source: { type: "scrape", path: "/metrics", query: "queue" },
  critical: true,
  tolerateRatio: 0.2,
})
const level = (value: number) => ({ kind: "gauge" as const, values: [value] })

/** Two minutes with this queue length on the canary; the baseline may lack the metric. */
function watched(policy: MetricPolicy, canary: number | undefined, baseline?: number): JudgeState {
  let state = startJudge([policy], { added: ["queue"] })
  for (let i = 0; i < 120; i++) {
    const seen = canary === undefined ? undefined : level(canary + (i % 3) / 10)
    const other = baseline === undefined ? undefined : level(baseline + (i % 3) / 10)
    state = observe(state, second(i, policy, seen, other))
  }
  return state
}

describe("a metric that came with the release", () => {
  it("does not block if the baseline lacks it, and reports when comparison starts", () => {
    expect(only(watched(queue, 10))).toMatchObject({
      kind: "ok",
      because: expect.stringContaining("compared starting with the next one"),
    })
  })

  it("is checked against its own limit immediately", () => {
    expect(only(watched({ ...queue, max: 50 }, 10)).kind).toBe("ok")
    expect(only(watched({ ...queue, max: 50 }, 100)).kind).toBe("worse")
  })

  it("is compared where the old version has it after all", () => {
    expect(only(watched(queue, 100, 10)).kind).toBe("worse")
  })

  it("has no data if the canary does not report it either", () => {
    expect(only(watched(queue, undefined)).kind).toBe("nodata")
  })
})
