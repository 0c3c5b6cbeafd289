import Value from "typebox/value"
import { expect, it } from "vitest"
import { parse } from "yaml"
import { withAliases } from "./aliases.ts"
import { readPolicy } from "./read-policy.ts"
import { FileSchema } from "./schema.ts"

const template = `version: 1
app: shop
start: node server.js
answers|responses: { ask|paths: [/items] }
hooks: { board: { at: before-traffic, ask|webhook: board } }
previews: { most|max: 2 }
surge: { budget: 9h, then: ask|approve }
decisions: { default: hold, rules: [{ id: a, when: { control|baseline: ok, all: ok }, then: advance }] }
regions:
  - { name: sandbox, listen: 8101, mirror: prod }
  - { name: prod, listen: 8102, compare: { blindLimit|noDataTimeout: 3m, undecided: ask|approve } }
`
const old = template.replace(/\|\w+/g, "")
const read = (text: string) => readPolicy(text, { file: "immunity.yaml" })

it("resolves old and current names to the same stored policy", () => {
  expect(read(template.replace(/\w+\|/g, ""))).toEqual(read(old))
  expect(read(old)).toMatchObject({
    policy: {
      hooks: [{ webhook: "board" }],
      previews: { most: 2 },
      surge: { then: "approve" },
      decisions: { rules: [{ when: { control: "ok" } }] },
      regions: [{}, { compare: { noDataTimeout: 180_000, undecided: "approve" } }],
    },
  })
})

it("reports the position of an error under an old name", () => {
  expect(read(old.replace("/items", "items"))).toMatchObject({ problems: [{ line: 4, column: 18 }] })
})

it("rejects a key that is set under both names", () => {
  expect(read(old.replace("most: 2", "most: 2, max: 3"))).toMatchObject({ problems: [{ code: "C210" }] })
})

it("publishes a JSON Schema that accepts old and current names", () => {
  const accepts = (text: string) => Value.Check(withAliases(FileSchema), parse(text))
  expect([old, template.replace(/\w+\|/g, ""), template].map(accepts)).toEqual([true, true, false])
})
