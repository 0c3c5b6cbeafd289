import { expect, it } from "vitest"
import { failureOfConnecting } from "./instance-side.ts"

it.each([
  ["ECONNREFUSED", "connect-refused"],
  ["EHOSTUNREACH", "connect-no-response"],
  ["ETIMEDOUT", "connect-no-response"],
  ["EMFILE", "exhausted"],
  ["ENOTFOUND", "connect-broken"],
])("classifies a connection error by its code %s, whatever its message says", (code, failure) => {
  expect(failureOfConnecting(Object.assign(new Error("connect ENETUNREACH"), { code }))).toBe(failure)
})
