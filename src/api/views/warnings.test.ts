import { expect, it } from "vitest"
import { serverWith } from "../../testing/observed.ts"
import { warningsIn } from "./warnings.ts"

it("lists each warning once, and omits servers that do not run the application", () => {
  const used = serverWith("a", ["papi-1", "papi-2"])
  const instances = used.instances.map((instance) => ({ ...instance, warnings: ["Hidden output."] }))
  const servers = new Map([
    ["a", { ...used, instances, warnings: ["Root."] }],
    ["b", { ...serverWith("b", []), warnings: ["Root."] }],
  ])
  expect(warningsIn({ servers, problems: {} })).toEqual(["Hidden output.", "Server a: Root."])
})
