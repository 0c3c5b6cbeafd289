import { expect, it } from "vitest"
import { readPolicy } from "./read-policy.ts"

const read = (lines: string) =>
  readPolicy(
    `version: 1\napp: shop\nstart: node .\nregions: [{ name: prod, listen: 8101, tests: [browser] }]\n${lines}\n`,
    { file: "immunity.yaml" },
  )

it("makes the browser check a test that a region can name", () => {
  expect(read('browser: { pages: [/, "/a?b=c#d"] }')).toMatchObject({
    policy: { tests: [{ name: "browser", pages: ["/", "/a?b=c#d"] }] },
  })
})

it.each(["https://shop.test/", "//shop.test", "/\\shop.test", "cart", "/a b"])(
  "rejects the page %s",
  (page) => {
    expect(read(`browser: { pages: ['${page}'] }`)).toMatchObject({
      problems: [{ message: expect.stringContaining("a path such as /pricing") }],
    })
  },
)

it("allows a test command named browser only without the browser check", () => {
  const command = "tests: { browser: { run: npm test } }"
  expect(read(command)).toHaveProperty("policy")
  expect(read(`${command}\nbrowser: { pages: [/] }`)).toMatchObject({ problems: [{ code: "C201" }] })
})
