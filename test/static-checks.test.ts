import { spawnSync } from "node:child_process"
import { readFileSync } from "node:fs"
import { expect, it } from "vitest"

const { scripts } = JSON.parse(readFileSync("package.json", "utf8")) as { readonly scripts: object }

it.each(Object.keys(scripts).filter((name) => name.startsWith("check:")))("%s finds no problem", (script) => {
  const { status, stdout, stderr } = spawnSync(process.execPath, ["--run", script], { encoding: "utf8" })
  expect(status, stdout + stderr).toBe(0)
})
