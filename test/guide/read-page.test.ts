import { readFileSync } from "node:fs"
import { expect, it } from "vitest"
import { missingIn, stepsOf } from "./read-page.ts"

it("the first steps have commands, and outputs that a program can look for", () => {
  const steps = stepsOf(readFileSync("docs/start/getting-started.md", "utf8"))
  expect(steps.length).toBeGreaterThan(8)
  expect(steps.filter(({ printed }) => printed.length > 0).length).toBeGreaterThan(6)
  for (const { commands } of steps) expect(commands.trim()).not.toBe("")
})

it("a text in a later section is no output", () => {
  const block = (kind: string, body: string) => `\`\`\`${kind}\n${body}\n\`\`\`\n`
  const page = `${block("sh", "one")}${block("text", "1")}${block("sh", "two")}## Next\n${block("text", "3")}`
  expect(stepsOf(page)).toEqual([
    { commands: "one\n", printed: ["1"] },
    { commands: "two\n", printed: [] },
  ])
})

it("an output is the one of the page whatever its numbers and ids are, and no other one", () => {
  const page = [
    "app  1bffc9a has all of production and is still watched: 31 s of 5 min.",
    "  You need to do nothing.",
  ]
  const now =
    "app  77aa201 has all of production and is still watched: 2 min 1 s of 5 min.\n  You need to do nothing.\n"
  expect(missingIn(now, page)).toEqual([])
  expect(missingIn("app  Locked: 77aa201\n  You need to do nothing.\n", page)).toEqual([page[0]])
})

it("recognizes a commit whose ID looks like a duration", () => {
  expect(missingIn("Halted: 1242d5d is halted", ["Halted: e155b25 is halted"])).toEqual([])
})
