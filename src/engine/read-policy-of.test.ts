import { expect, it } from "vitest"
import { papiPolicy, regionOf } from "../testing/core-world.ts"
import { AppNames } from "./app-names.ts"
import { policyReader } from "./read-policy-of.ts"

it("a path reaches an application that the file calls by its new name", async () => {
  const names = new AppNames((app) => app === "api")
  names.record("api", ["api", "backend"])
  const policy = papiPolicy({
    regions: [regionOf("prod", { paths: [{ prefix: "/api", app: "backend", region: "prod" }] })],
  })
  const parts = {
    policies: { get: async () => undefined, set: async () => {} },
    readPolicy: () => ({ policy }),
    namesOf: names.of,
  }
  const read = await policyReader(parts, "papi", { url: "/git/papi", branch: "main" })
  expect(await read("", "unread")).toMatchObject({ policy: { regions: [{ paths: [{ app: "api" }] }] } })
})
