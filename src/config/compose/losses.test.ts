import { expect, it } from "vitest"
import { lossesBetween } from "../../core/losses/losses.ts"
import { policyIn, readProduct } from "./compose.fixture.ts"

const declared = (volume: string, web: object = {}, db = "service") => ({
  policy: policyIn(
    readProduct(
      { compose: { services: { web: { role: "instance", port: 80, ...web }, db } } },
      {
        "compose.yml": `services: { web: { image: a, volumes: ["${volume}"] }, db: { image: "postgres:17" } }\nvolumes: { a: , b: }`,
      },
    ),
  ),
})

it.each([
  ["nothing if a volume gets another target", declared("a:/files"), []],
  ["a volume that is renamed", declared("b:/data"), ["folder"]],
  ["a volume that becomes writable", declared("a:/data", { writable: ["/data"] }), ["folder"]],
  ["a service that no longer runs", declared("a:/data", {}, "none"), ["service"]],
])("the check for losses finds %s", (_, next, kinds) => {
  expect(lossesBetween(declared("a:/data"), next).map(({ kind }) => kind)).toEqual(kinds)
})
