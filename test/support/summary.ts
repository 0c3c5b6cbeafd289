import type { Reporter, SerializedError, TestModule, Vitest } from "vitest/node"
import { exit } from "../../src/lib/exit.ts"

/** Ends a run with one line of counts. A run that skipped a test has not passed, and exits with code 77. */
export class Summary implements Reporter {
  #selectsByName = false

  onInit({ config }: Vitest): void {
    this.#selectsByName = config.testNamePattern !== undefined
  }

  onTestRunEnd(modules: readonly TestModule[], errors: readonly SerializedError[]): void {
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
