import { mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { expect, it } from "vitest"
import { testFolder } from "../../testing/folders.ts"
import { contextPaths } from "./build-context.ts"

const own = [".immunity.schema.json", "immunity.yaml", "web/immunity.yaml"]
const others = ["Dockerfile", "my-immunity.yaml", "web/server.js"]

it.for([
  ["leaves out Immunity's own files", "COPY . .", others],
  ["sends them if the Dockerfile names one", "COPY immunity.yaml .", [...own, ...others]],
] as const)("%s", async ([, instruction, expected]) => {
  const folder = testFolder()
  mkdirSync(join(folder, "web"))
  for (const file of [...own, ...others]) writeFileSync(join(folder, file), "")
  writeFileSync(join(folder, "Dockerfile"), `FROM scratch\n${instruction}\n`)
  expect((await contextPaths(folder, "Dockerfile", false)).toSorted()).toEqual([...expected, "web"].sort())
})
