import { expect, it } from "vitest"
import { selects } from "./label-selector.ts"

it.each([
  ["app", "In", ["shop"], true],
  ["app", "In", ["other"], false],
  ["tier", "In", [""], false],
  ["app", "NotIn", ["shop"], false],
  ["tier", "NotIn", ["web"], true],
  ["app", "Exists", undefined, true],
  ["tier", "Exists", undefined, false],
  ["app", "DoesNotExist", undefined, false],
  ["tier", "DoesNotExist", undefined, true],
])("the expression %s %s %j selects app=shop: %s", (key, operator, values, expected) => {
  expect(selects({ matchExpressions: [{ key, operator, ...(values && { values }) }] }, { app: "shop" })).toBe(
    expected,
  )
})
