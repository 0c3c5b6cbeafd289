import { execFileSync } from "node:child_process"
import { existsSync } from "node:fs"
import { expect, it } from "vitest"

it.skipIf(!existsSync(".git"))("the newest commits have subjects of at most 72 characters", () => {
  const log = execFileSync("git", ["log", "-50", "--no-merges", "--format=%s"], { encoding: "utf8" })
  expect(log.split("\n").filter((subject) => subject.length > 72)).toEqual([])
})
