import { styleText } from "node:util"
import type { Tone } from "../core/status/description.ts"

/** Replaces control and direction characters, which a terminal could execute. */
export const safe = (text: string): string =>
  text.replaceAll(/(?!\n)\p{Cc}|[\u202a-\u202e\u2066-\u2069]/gu, "?")

/** Whether a person can see questions and respond to them. */
export const hasTerminal = (): boolean => Boolean(process.stdin.isTTY && process.stdout.isTTY)

const colours: Readonly<Record<Exclude<Tone, "none">, "green" | "red" | "cyan" | "yellow">> = {
  ok: "green",
  bad: "red",
  busy: "cyan",
  wait: "yellow",
}

/**
 * A tone colours the text if the terminal supports it; the text must be clear without colour. Text after a line
 * break is marked as a continuation, so that a reason cannot imitate an entry.
 */
export const line = (text = "", tone: Tone = "none"): void => {
  const shown = safe(text.replaceAll(/\r?\n|[\u2028\u2029]/g, "\n    | "))
  process.stdout.write(`${tone === "none" ? shown : styleText(colours[tone], shown)}\n`)
}

/** Prints JSON with `--json`, and readable text otherwise. */
export function print(options: { readonly json?: boolean }, value: unknown, printText: () => void): void {
  if (options.json) process.stdout.write(`${JSON.stringify(value)}\n`)
  else printText()
}
