import { errorText } from "../../src/lib/error-text.ts"

/** Reports the progress of a long test at once, with the time of day. */
export function progress(line: string): void {
  process.stderr.write(`${new Date().toISOString().slice(11, 19)}  ${line}\n`)
}

/** Runs one step of a scenario, and reports its duration and the text that it returns. Errors name the step. */
export async function step(title: string, run: () => Promise<unknown>): Promise<void> {
  const startedAt = performance.now()
  const result = await run().catch((cause: unknown) => {
    throw new Error(`${title}: ${errorText(cause)}`, { cause })
  })
  const seconds = Math.round((performance.now() - startedAt) / 1_000)
  progress(`ok ${title} (${seconds}s)${typeof result === "string" ? `: ${result}` : ""}`)
}
