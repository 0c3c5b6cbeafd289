import { spawnSync } from "node:child_process"
import { expect, it } from "vitest"

const checks = [
  "tsc -p . --noEmit --incremental --tsBuildInfoFile node_modules/.cache/types.tsbuildinfo",
  "tsc -p tsconfig.core.json",
  "tsc -p src/browser/runner",
  "tsc -p web/live --noEmit",
  "biome check --error-on-warnings .",
  "depcruise --config .dependency-cruiser.cjs --output-type err src web sim conformance bench",
  "knip --no-progress",
]

// The checks only compute, so a time limit would measure the load of the machine.
it.each(checks)("%s finds no problem", { timeout: 0 }, (command) => {
  const { status, stdout, stderr } = spawnSync(`node_modules/.bin/${command}`, {
    encoding: "utf8",
    shell: true,
  })
  expect(status, stdout + stderr).toBe(0)
})
