import { mkdirSync, readdirSync, utimesSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { expect, it } from "vitest"
import { testFolder } from "../testing/folders.ts"
import { discardOldest } from "./discard-oldest.ts"

it("removes the oldest files and folders, except the spared one", async () => {
  const folder = testFolder()
  mkdirSync(join(folder, "c"))
  for (const name of ["a", "b", "c/report", "d", "e"]) writeFileSync(join(folder, name), "")
  for (const [age, name] of ["a", "b", "c", "d", "e"].entries())
    utimesSync(join(folder, name), 100 - age, 100 - age)
  await discardOldest(folder, 2, join(folder, "e"))
  expect(readdirSync(folder).sort()).toEqual(["a", "b", "e"])
})
