import { reportSkipped } from "../support/skip.ts"

export const print = (line: string): void => void process.stdout.write(`${line}\n`)

/** Prints and counts the results of a suite that runs outside Vitest. */
export class Report {
  readonly #counts = { passed: 0, failed: 0, skipped: 0 }

  /** `run` returns a summary, or throws to fail. */
  async check(name: string, title: string, run: () => Promise<string>): Promise<boolean> {
    const startedAt = performance.now()
    const [passed, detail] = await run().then(
      (text) => [true, text] as const,
      (error: Error) => [false, describe(error)] as const,
    )
    const seconds = Math.round((performance.now() - startedAt) / 1_000)
    print(`${passed ? "ok  " : "FAIL"} ${name}, ${title} (${seconds}s): ${detail}`)
    this.#counts[passed ? "passed" : "failed"]++
    return passed
  }

  skip(name: string, reason: string): void {
    reportSkipped(`${name}: ${reason}`)
    this.#counts.skipped++
  }

  exit(): never {
    const { passed, failed, skipped } = this.#counts
    print(`${passed} passed, ${failed} failed, ${skipped} skipped`)
    process.exit(failed === 0 ? 0 : 1)
  }
}

/** A cleanup that fails after a failed check wraps both errors. */
const describe = (error: Error): string =>
  error instanceof SuppressedError ? `${describe(error.suppressed)}\n${describe(error.error)}` : error.message
