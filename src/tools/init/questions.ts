import { select, text } from "@clack/prompts"
import { exit, Stop } from "../../lib/exit.ts"
import { safe } from "../../lib/terminal.ts"

export type Flag = "from" | "service" | "dockerfile" | "database" | "data"

export type Question = {
  readonly flag: Flag
  readonly text: string
  /** The most likely choice comes first. If the question `isOpen`, any other text is accepted too. */
  readonly options: readonly [string, ...string[]]
  readonly isOpen?: boolean
  /** The first option is clearly right, so only the flag chooses another. */
  readonly isSettled?: boolean
  /** Further values that the flag may have. */
  readonly accepts?: (value: string) => boolean
}

export type Ask = (question: Question) => Promise<string>

export const refusal = (because: string): Stop =>
  new Stop(exit.usage, `nothing was written, because ${because}`)

const maxShown = 6

/** Each answer comes from its flag, or else from the terminal, or else is the best guess. */
export class Questions {
  readonly #flags: Readonly<Partial<Record<Flag, string>>>
  readonly #hasTerminal: boolean
  readonly #used = new Set<Flag>()
  /** The guesses that stood in for answers. */
  readonly choices: string[] = []

  constructor(flags: Readonly<Partial<Record<Flag, string>>>, hasTerminal: boolean) {
    this.#flags = flags
    this.#hasTerminal = hasTerminal
  }

  readonly ask: Ask = async ({ flag, text: message, options, isOpen, isSettled, accepts }) => {
    this.#used.add(flag)
    const [given, [best, ...others]] = [this.#flags[flag], options]
    if (given !== undefined) {
      if (isOpen || options.includes(given) || accepts?.(given)) return given
      throw refusal(`--${flag} ${JSON.stringify(given)} is not possible here; use ${options.join(" or ")}`)
    }
    if (isSettled || (others.length === 0 && !isOpen)) return best
    if (!this.#hasTerminal) {
      const rest = others.length > 0 ? ` (others: ${others.slice(0, maxShown).join(", ")})` : ""
      this.choices.push(`${message} Chose --${flag} ${best}${rest}`)
      return best
    }
    const answer = isOpen
      ? await text({ message, initialValue: best })
      : await select({ message, options: options.map((value) => ({ value, label: safe(value) })) })
    return answered(answer)
  }

  /** For a project in which nothing suggests a start command. */
  async askForStart(): Promise<string | undefined> {
    const message = "Which command starts the application? It must listen on $PORT."
    return this.#hasTerminal ? answered(await text({ message, placeholder: "node server.js" })) : undefined
  }

  /** A flag without its question would have no effect. */
  refuseUnusedFlags(source: string): void {
    const flags = ["service", "dockerfile", "database"] as const
    const unused = flags.find((flag) => this.#flags[flag] !== undefined && !this.#used.has(flag))
    if (unused)
      throw refusal(`--${unused} does not apply to ${source}; remove it, or choose another file with --from`)
  }
}

function answered(answer: string | symbol): string {
  if (typeof answer !== "string") throw new Stop(exit.interrupted, "cancelled; nothing was written")
  return answer
}
