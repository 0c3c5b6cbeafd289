import { expect, it } from "vitest"
import { policyIn, readProduct } from "../../config/compose/compose.fixture.ts"
import { lossesBetween } from "./losses.ts"

const files = {
  "compose.yml": "services: { proxy: { image: caddy }, other: { image: nginx }, app: { image: a } }",
}
const entry = { role: "instance", port: 80 }
const declared = (roles: object, keys: object = {}) => ({
  policy: policyIn(
    readProduct(
      { compose: { services: { proxy: "none", other: "none", app: "instance", ...roles } }, ...keys },
      files,
    ),
  ),
})
const withPassword = { regions: [{ name: "live", listen: 8101, gate: "button", password: "SITE_PASSWORD" }] }

it.each([
  ["a proxy that no longer runs", declared({ app: entry }), ["open"]],
  ["a proxy that is bypassed", declared({ proxy: "instance", app: entry }), ["open"]],
  ["a product that leaves Compose", { policy: policyIn(readProduct({ start: "serve" }, {})) }, ["open"]],
  ["the entry that accepts it", declared({ app: entry }, { accept: ["lose password live"] }), ["accepted"]],
  ["nothing if the region gets a password", declared({ app: entry }, withPassword), []],
  ["nothing if another proxy takes its place", declared({ other: entry }), []],
  ["nothing if the proxy stays", declared({ proxy: entry }), []],
])("the check for a lost password finds %s", (_, next, states) => {
  expect(lossesBetween(declared({ proxy: entry }), next).map(({ state }) => state)).toEqual(states)
})
