import { expect, it } from "vitest"
import { phasesOf } from "../../bench/release-time/phases.ts"

it("the release-time benchmark assigns all time from the commit to the success to a phase", () => {
  const events: readonly (readonly [at: number, type: string])[] = [
    [1_100, "commit-found"],
    [1_300, "build-succeeded"],
    [1_300, "provisioning-started"],
    [2_000, "step-started"],
    [2_010, "step-reached"],
    [5_000, "looked"],
    [7_010, "provisioning-started"],
    [7_500, "bake-started"],
    [9_500, "rollout-succeeded"],
    [20_000, "instance-stopped"],
  ]
  const entries = events.map(([at, type]) => ({ at, type }))
  expect(phasesOf(1_000, entries)).toEqual([
    { name: "noticing the commit", ms: 100 },
    { name: "build", ms: 200 },
    { name: "step 1: until the instances are healthy", ms: 700 },
    { name: "step 1: shifting traffic", ms: 10 },
    { name: "step 1: analysis", ms: 5_000 },
    { name: "step 2: until the instances are healthy", ms: 490 },
    { name: "bake", ms: 2_000 },
  ])
})
