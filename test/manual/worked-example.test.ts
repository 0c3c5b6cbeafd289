import { spawnSync } from "node:child_process"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { expect, it } from "vitest"
import { testFolder } from "../../src/testing/folders.ts"

const page = readFileSync("docs/concepts/analysis.md", "utf8")

const csvOf = (requests: number, failures: string) =>
  `time,requests,errors\n${failures
    .split(", ")
    .map((count, minute) => `2026-12-01T12:0${minute}:00Z,${requests},${count}\n`)
    .join("")}`

it("the canaries of the worked example get the results that its table shows", () => {
  const dir = testFolder()
  const [canary, baseline] = [join(dir, "canary.csv"), join(dir, "baseline.csv")]
  writeFileSync(baseline, csvOf(900, /failures per minute were ([\d, ]+):/.exec(page)?.[1] ?? ""))
  const rows = [...page.matchAll(/^\| [A-Z] \| ([\d, ]+) \| .+? \| (\w+) \| (\d+ min) \|$/gm)]
  expect(rows).toHaveLength(4)
  for (const [, failures = "", result, after] of rows) {
    writeFileSync(canary, csvOf(300, failures))
    const { stdout } = spawnSync("bin/immunity", ["simulate", "--canary", canary, "--control", baseline])
    expect(String(stdout)).toMatch(new RegExp(`^${result}: .* ${after}`))
  }
})
