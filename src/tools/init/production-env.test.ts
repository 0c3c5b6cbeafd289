import { writeFileSync } from "node:fs"
import { beforeEach, expect, it } from "vitest"
import { testFolder } from "../../testing/folders.ts"
import { productionFile, productionValues, textOf } from "./production-env.ts"

beforeEach(() => {
  const before = process.cwd()
  process.chdir(testFolder())
  return () => process.chdir(before)
})

it("reads a # inside a value as config import does", () => {
  writeFileSync(productionFile, "PASSWORD=pass#word\nweb.NAME=shop   # a comment\n")
  expect(productionValues()).toEqual({ PASSWORD: "pass#word", "web.NAME": "shop" })
})

it.for(["pass#word", "two #words", '["a"]', "it's", `it's "$A"`, "A=1\nB=2", "a\\nb", ""])(
  "reads the value %j as it has written it",
  (value) => {
    writeFileSync(productionFile, `${textOf({ name: "KEY", value, comment: "your own value" })}\n`)
    expect(productionValues()).toEqual({ KEY: value })
  },
)
