import { clearScreenDown, moveCursor } from "node:readline"
import type { RolloutSummary } from "../../api/contract/views.ts"
import { safe } from "../../lib/terminal.ts"

export const regions = ["sandbox1", "sandbox2", "prod3", "prod4"] as const

type Progress = Pick<RolloutSummary, "number" | "region" | "phase" | "weight" | "sentence">
type Output = NodeJS.WritableStream & { readonly isTTY?: boolean; readonly columns?: number }

const barWidth = 10

/** The demo's output. A terminal shows one live row per region; any other stream gets a line per change. */
export class Display {
  readonly #output: Output
  readonly #startedAt = Date.now()
  readonly #reported = new Set<string>()
  #rows = ""

  constructor(output: Output) {
    this.#output = output
  }

  /** Prints a permanent line, which also freezes the rows above it. */
  readonly line = (text: string): void => {
    const seconds = Math.floor((Date.now() - this.#startedAt) / 1_000)
    const stamp = `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, "0")}`
    this.#rows = ""
    this.#output.write(`${stamp.padStart(5)}  ${safe(text)}\n`)
  }

  progress(rollouts: readonly Progress[]): void {
    if (this.#output.isTTY && process.env.TERM !== "dumb") this.#draw(rollouts)
    else
      for (const { number, phase, region, sentence } of rollouts) {
        if (!this.#reported.has(`${number} ${phase}`)) this.line(`${region}: ${sentence}`)
        this.#reported.add(`${number} ${phase}`)
      }
  }

  #draw(rollouts: readonly Progress[]): void {
    // A wrapped row would break the count of lines to erase.
    const width = (this.#output.columns || 80) - 1
    const rows = regions
      .map((name) =>
        row(
          name,
          rollouts.findLast(({ region }) => region === name),
        ),
      )
      .map((text) => `${text.length > width ? `${text.slice(0, width - 1)}…` : text}\n`)
      .join("")
    if (rows === this.#rows) return
    if (this.#rows !== "") moveCursor(this.#output, 0, -regions.length)
    clearScreenDown(this.#output)
    this.#output.write(rows)
    this.#rows = rows
  }
}

function row(region: string, rollout: Progress | undefined): string {
  const bar = "█".repeat(Math.ceil(((rollout?.weight ?? 0) * barWidth) / 100)).padEnd(barWidth, "░")
  return `  ${region.padEnd(9)}${bar} ${safe(rollout?.sentence ?? "Not started").replace(/\s+/g, " ")}`
}
