import { expect, it } from "vitest"
import { readPolicy } from "./read-policy.ts"

function read(keys: string, region = "") {
  const text = `version: 1\napp: shop\nstart: node server.js\n${keys}\nregions: [{ name: production, listen: 8102, ${region} }]`
  return readPolicy(text, { file: "immunity.yaml" })
}

it("explores only on request, with values as they are written", () => {
  for (const keys of ["", "explore: false"]) expect(read(keys)).not.toHaveProperty("policy.explore")
  expect(read("explore: { env: { ZIP: 01234 }, account: { password: 123456 } }")).toMatchObject({
    policy: { explore: { steps: 100, env: { ZIP: "01234" }, account: { password: "123456" } } },
  })
})

it("asks for the host that the health check names", () => {
  expect(read("explore: true\nrun: { health: { host: shop.example.com } }")).toMatchObject({
    policy: { explore: { url: "https://shop.example.com" } },
  })
})

it.each([
  ["explore: { services: [postgres] }", "", /postgresql/],
  ["explore: { steps: 5000 }", "", /5000 is invalid: must be at most 500/],
  ['explore: { url: "http://shop, MAP * evil" }', "", /an origin without a path/],
  ["explore: { allow: [127.0.0.1] }", "", /a host name/],
  [
    "explore: { allow: [shop.example.com] }",
    "host: shop.example.com",
    /shop\.example\.com is the host of a region/,
  ],
  ["explore: true\nrun: { protocol: grpc }", "", /serves no HTTP\/1\.1/],
  ["", "gate: { when: changed }", /add explore: true/],
])("rejects %s %s", (keys, region, message) => {
  expect(read(keys, region)).toMatchObject({ problems: [{ message: expect.stringMatching(message) }] })
})
