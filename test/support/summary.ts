import { writeFileSync } from "node:fs"
import type { Reporter, SerializedError, TestModule, Vitest } from "vitest/node"
import type { FileResult } from "../../scripts/jobs/results.ts"
import { exit } from "../../src/lib/exit.ts"

const report = process.env.IMMUNITY_TEST_REPORT

/**
 * Ends a run with one line of counts. A run that skipped a test has not passed, and exits with code 77.
 * If IMMUNITY_TEST_REPORT names a file, it receives the result of each test file.
 */
export class Summary implements Reporter {
  #selectsByName = false
  readonly #startedAt = new Map<string, number>()
  readonly #files: Record<string, FileResult> = {}

  onInit({ config }: Vitest): void {
    this.#selectsByName = config.testNamePattern !== undefined
  }

  onTestModuleQueued({ moduleId }: TestModule): void {
    this.#startedAt.set(moduleId, performance.now())
  }

  onTestModuleEnd(module: TestModule): void {
    const hasSkipped = [...module.children.allTests("skipped")].length > 0
    this.#files[module.relativeModuleId] = {
      outcome: !module.ok() ? "failed" : hasSkipped ? "skipped" : "passed",
      seconds: Math.round((performance.now() - (this.#startedAt.get(module.moduleId) ?? 0)) / 1_000),
    }
  }

  onTestRunEnd(modules: readonly TestModule[], errors: readonly SerializedError[]): void {
    if (report) writeFileSync(report, JSON.stringify(this.#files))
    const tests = (state: "passed" | "failed" | "skipped") =>
      modules.flatMap((module) => [...module.children.allTests(state)])
    const passed = tests("passed").length
    // A failure outside a test, such as in a file's setup, counts as one.
    const failed = tests("failed").length || errors.length || modules.filter((module) => !module.ok()).length
    const skipped = tests("skipped")
    if (!this.#selectsByName && failed === 0)
      for (const test of skipped) console.log(`skipped: ${test.module.relativeModuleId} > ${test.fullName}`)
    console.log(`${passed} passed, ${failed} failed, ${skipped.length} skipped`)
    const isComplete = passed > 0 && (this.#selectsByName || skipped.length === 0)
    if (failed === 0 && !isComplete) process.exitCode ||= exit.skipped
  }
}
