import { expect, it } from "vitest"
import { papiPolicy } from "../../testing/core-world.ts"
import { differencesFromProduction } from "./differences.ts"

it("the keys are listed in which the rehearsal in pre-production differs from production", () => {
  const [first, second] = papiPolicy().regions
  if (!first || !second) throw new Error("no regions")
  const sandbox = {
    ...first,
    production: false,
    mirror: { from: "b", sample: 1, timeout: 1, deny: [], headers: [] },
  }
  const production = { ...sandbox, name: "b", listen: "127.0.0.1:1", production: true, mirror: undefined }
  expect(differencesFromProduction({ regions: [sandbox, production] })).toEqual([])
  const larger = { ...production, size: 9, sticky: { by: "cookie", name: "user" } as typeof first.sticky }
  expect(differencesFromProduction({ regions: [sandbox, larger] })).toEqual(["size", "sticky"])
})
