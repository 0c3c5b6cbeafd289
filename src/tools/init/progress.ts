import { safe } from "../../lib/terminal.ts"

const quietMs = 20_000

/** Prints each step of a trial, and repeats a long one with the time that it has taken. */
export function progress(): Disposable & { readonly report: (step: string) => void } {
  const print = (text: string): void => void process.stderr.write(`${safe(text)}\n`)
  let startedAt = performance.now()
  const timer = setInterval(
    () => print(`    still running after ${Math.round((performance.now() - startedAt) / 1_000)}s`),
    quietMs,
  ).unref()
  return {
    report(step) {
      startedAt = performance.now()
      timer.refresh()
      print(step)
    },
    [Symbol.dispose]: () => clearInterval(timer),
  }
}
