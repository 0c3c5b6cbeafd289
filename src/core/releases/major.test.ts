import { expect, it } from "vitest"
import { newest, served } from "../../testing/core-scenarios.ts"
import { papiPolicy, verdict } from "../../testing/core-world.ts"

/** A rollout to prod3 of a release that changes these paths, on top of one that serves. */
function changing(paths: readonly string[], major?: "slower") {
  const policy = papiPolicy()
  const regions = policy.regions.map((region) => ({ ...region, ...(major && { major }) }))
  const world = served({ ...policy, regions })
  world.push("b2", { ...policy, regions }, paths)
  for (let i = 0; i < 10 && newest(world, "prod3").phase.name === "succeeded"; i++) {
    world.settle()
    world.approveAll()
    world.evaluate([verdict("ok", true)])
  }
  return newest(world, "prod3")
}
const files = (count: number) => Array.from({ length: count }, (_, i) => `src/${i}.ts`)

it.each([
  [["server.js", "package-lock.json"], ["dependencies changed"]],
  [files(120), ["120 files changed"]],
  [["server.js"], undefined],
] as const)("a major change is flagged with its reasons (%#)", (paths, reasons) => {
  expect(changing(paths).major).toEqual(reasons)
})

it("a region can start major changes at a lower weight", () => {
  const usual = changing(files(120)).schedule
  expect(changing(files(120), "slower").schedule).toEqual([{ ...usual[0], weight: 0.05 }, ...usual])
  expect(changing(["server.js"], "slower").schedule).toEqual(usual)
})
