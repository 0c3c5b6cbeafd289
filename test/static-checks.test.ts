import { spawnSync } from "node:child_process"
import { readFileSync } from "node:fs"
import { expect, it } from "vitest"

const { scripts } = JSON.parse(readFileSync("package.json", "utf8")) as { readonly scripts: object }

// The checks only compute, so a time limit would measure the load of the machine.
it.each(Object.keys(scripts).filter((name) => name.startsWith("check:")))(
  "%s finds no problem",
  { timeout: 0 },
  (script) => {
    const { status, stdout, stderr } = spawnSync(process.execPath, ["--run", script], { encoding: "utf8" })
    expect(status, stdout + stderr).toBe(0)
  },
)
