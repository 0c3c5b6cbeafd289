// Runs the tests that the arguments select, as `vitest run` does. Without arguments, it runs those of `npm test`.
import { spawnSync } from "node:child_process"

const selected = process.argv.slice(2)
const args = selected.length > 0 ? selected : ["--project=static", "--project=unit", "--project=integration"]
const { status } = spawnSync(process.execPath, ["node_modules/vitest/vitest.mjs", "run", ...args], {
  stdio: "inherit",
})
process.exitCode = status ?? 1
