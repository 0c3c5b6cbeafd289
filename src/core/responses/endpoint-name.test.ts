import { expect, it } from "vitest"
import { isAccepted } from "./accepted.ts"
import { endpointOf } from "./endpoint-name.ts"

it.each([
  ["/TVxfeb", "/:id"],
  ["/s/xkQpa", "/s/:id"],
  ["/patients/jane-doe/kqzvwxhtplmrsbdf", "/patients/:id/:id"],
  ["/locker/open/4821-7720?a=b", "/locker/open/:id"],
  ["/assets/app-Aa11bb22.js", "/assets/*.js"],
])("names %s %s", (target, name) => expect(endpointOf("GET", target)).toBe(`GET ${name}`))

it.each([
  "/",
  "/en/api/v2/healthcheck",
  "/Account/LogIn",
  "/getPdf",
  "/smsSettings",
  "/rss.xml",
  "/users/me",
])("keeps %s", (path) => expect(endpointOf("GET", path)).toBe(`GET ${path}`))

it("still accepts a change by the name that earlier versions gave its endpoint", () => {
  expect(
    isAccepted(["GET /blog/top-10 status"], { endpoint: endpointOf("GET", "/blog/top-10"), path: "status" }),
  ).toBe(true)
  expect(isAccepted(["GET /blog/10 status"], { endpoint: "GET /blog/:id", path: "status" })).toBe(false)
})
