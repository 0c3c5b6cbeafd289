import { expect, it } from "vitest"
import { CoreWorld, papiPolicy } from "../../testing/core-world.ts"

it("checks pages once per rollout, against an instance of the previous release", () => {
  const policy = papiPolicy({
    tests: [{ name: "browser", pages: ["/"], timeout: 60_000 }],
    regions: papiPolicy()
      .regions.slice(0, 1)
      .map((region) => ({ ...region, name: "prod", tests: ["browser"], size: 2, strategy: "one-at-a-time" })),
  })
  const world = new CoreWorld()
  const checksOf = (commit: string): readonly unknown[] => {
    const checks = new Map<string, unknown>()
    world.push(commit, policy)
    for (let turn = 0; turn < 60; turn++) {
      for (const effect of world.wants())
        if (effect.kind === "run-job" && "browser" in effect.job)
          checks.set(effect.job.id, effect.job.browser)
      world.turn()
    }
    return [...checks.values()]
  }
  expect(checksOf("a1")).toEqual([{ pages: ["/"], baseline: undefined }])
  const [previous] = Object.values(world.region("prod")?.instances ?? {})
  expect(checksOf("b2")).toEqual([{ pages: ["/"], baseline: `http://${previous?.address}` }])
  expect(world.region("prod")?.stable).toBe(2)
})
