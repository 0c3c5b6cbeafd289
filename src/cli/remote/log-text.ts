import { safe } from "../../lib/terminal.ts"

// biome-ignore lint/suspicious/noControlCharactersInRegex: a terminal reads colours after this one
const kept = /(\u001b\[[\d;]{0,40}m|\t)/

/** A log for a terminal keeps its colours, up to its end; a carriage return would hide the text before it. */
export function logText(text: string): string {
  const parts = text.replaceAll(/\r\n?/g, "\n").split(kept)
  const shown = parts.map((part, at) => (at % 2 === 1 ? part : safe(part))).join("")
  return shown.includes("\u001b") ? `${shown}\u001b[0m` : shown
}
