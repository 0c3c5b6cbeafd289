// Runs the tests and ends with one line of counts, in which skipped tests are not passed ones.
import { spawnSync } from "node:child_process"
import { mkdtempSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

const folder = mkdtempSync(join(tmpdir(), "immunity-test-"))
const report = join(folder, "report.json")
const run = spawnSync(
  process.execPath,
  [
    "node_modules/vitest/vitest.mjs",
    "run",
    "--reporter=default",
    "--reporter=json",
    `--outputFile.json=${report}`,
    ...(process.argv.length > 2 ? process.argv.slice(2) : ["--project=system", "--project=unit"]),
  ],
  { stdio: "inherit" },
)
const { numPassedTests, numFailedTests, numPendingTests, numTodoTests } = JSON.parse(
  readFileSync(report, "utf8"),
)
rmSync(folder, { recursive: true, force: true })
// A failure outside a test, such as in a file's setup, counts as one.
const failed = numFailedTests || (run.status === 0 ? 0 : 1)
console.log(`${numPassedTests} passed, ${failed} failed, ${numPendingTests + numTodoTests} skipped`)
process.exit(failed === 0 && numPassedTests > 0 ? 0 : 1)
