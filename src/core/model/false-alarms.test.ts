import { expect, it } from "vitest"
import { readPolicy } from "../../config/read-policy.ts"
import { sumOf } from "./counts.ts"
import { alphaOfRollout, defaultAlpha, divideAlpha } from "./false-alarms.ts"
import { signalNames } from "./signal-table.ts"

it.each([0, 1, 3])(
  "divides a stage's alpha among all signals, %d endpoint metrics and the other metrics",
  (count) => {
    const { ofSignal, ofEndpointMetric, ofMetrics } = divideAlpha(signalNames, count)
    expect(ofMetrics).toBeGreaterThan(defaultAlpha / 4)
    expect(sumOf(signalNames, ofSignal) + (count && count * ofEndpointMetric) + ofMetrics).toBeCloseTo(
      defaultAlpha,
      10,
    )
  },
)

it("counts every stage of a rollout, which gives about 1 in 90 with a rehearsal and a bake", () => {
  const read = readPolicy("version: 1\napp: a\nstart: a\nregions: [{ name: p, listen: 8000 }]\n", {
    file: "immunity.yaml",
  })
  const region = ("policy" in read && read.policy.regions[0]) || expect.unreachable()
  expect(Math.round(1 / alphaOfRollout(region, true))).toBe(91)
  expect(alphaOfRollout({ ...region, bake: 0 }, false)).toBe(defaultAlpha)
})
