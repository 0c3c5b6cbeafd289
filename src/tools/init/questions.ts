import { password, select, text } from "@clack/prompts"
import { exit, Stop } from "../../lib/exit.ts"
import { safe } from "../../lib/terminal.ts"

export type Flag =
  | "from"
  | "service"
  | "dockerfile"
  | "database"
  | "data"
  | "role"
  | "release"
  | "copies"
  | "host"

export type Answers = Readonly<Partial<Record<Flag, string | undefined>>>

export type Question = {
  readonly flag: Flag
  readonly text: string
  /** The most likely choice comes first. If the question `isOpen`, any other text is accepted too. */
  readonly options: readonly [string, ...string[]]
  /** What the terminal shows for each option, by its position. */
  readonly labels?: readonly string[]
  readonly isOpen?: boolean
  /** The first option is clearly right, so only the flag chooses another. */
  readonly isSettled?: boolean
  /** Further values that the flag may have. */
  readonly accepts?: (value: string) => boolean
}

export type Ask = (question: Question) => Promise<string>

export const refusal = (because: string): Stop =>
  new Stop(exit.usage, `nothing was written, because ${because}`)

/** The items of an answer that has commas between them. `none` is no item. */
export const listIn = (answer: string | undefined): readonly string[] =>
  answer?.trim() === "none" ? [] : (answer ?? "").split(",").flatMap((item) => item.trim() || [])

/** `because`: why the default is that only one may. */
export const copiesQuestion = (because: string | undefined): Question => {
  const options = [
    ["2", "Yes, so that a release is compared with the previous one, without downtime"],
    [
      "1",
      `No: it runs scheduled jobs, polls a service or keeps state in memory${because ? ` (${because})` : ""}`,
    ],
  ] as const
  const [first, second] = because ? [options[1], options[0]] : options
  return {
    flag: "copies",
    text: "May two copies run at the same time?",
    options: [first[0], second[0]],
    labels: [first[1], second[1]],
  }
}

const maxShown = 6

/** Each answer comes from its flag, or else from the terminal, or else is the best guess. */
export class Questions {
  readonly hasTerminal: boolean
  readonly #flags: Answers
  readonly #used = new Set<Flag>()
  /** The guesses that stood in for answers. */
  readonly choices: string[] = []

  constructor(flags: Answers, hasTerminal: boolean) {
    this.#flags = flags
    this.hasTerminal = hasTerminal
  }

  readonly ask: Ask = async ({ flag, text: message, options, labels, isOpen, isSettled, accepts }) => {
    this.#used.add(flag)
    const [given, [best, ...others]] = [this.#flags[flag], options]
    if (given !== undefined) {
      if (isOpen || options.includes(given) || accepts?.(given)) return given
      throw refusal(`--${flag} ${JSON.stringify(given)} is not possible here; use ${options.join(" or ")}`)
    }
    if (isSettled || (others.length === 0 && !isOpen)) return best
    if (!this.hasTerminal) {
      const rest = others.length > 0 ? ` (others: ${others.slice(0, maxShown).join(", ")})` : ""
      this.choices.push(`${message} Chose --${flag} ${best}${rest}`)
      return best
    }
    return isOpen
      ? askText(message, best)
      : askChoice(
          message,
          options.map((value, at) => [value, labels?.[at] ?? value]),
        )
  }

  /** A flag without its question would have no effect. */
  refuseUnusedFlags(flags: readonly Flag[], source: string): void {
    const unused = flags.find((flag) => this.#flags[flag] !== undefined && !this.#used.has(flag))
    if (unused)
      throw refusal(`--${unused} does not apply to ${source}; remove it, or choose another file with --from`)
  }
}

export const askText = async (message: string, initialValue = ""): Promise<string> =>
  answered(await text({ message: safe(message), initialValue: safe(initialValue) })).trim()

export const askSecret = async (message: string): Promise<string> =>
  answered(await password({ message: safe(message) })).trim()

/** Each option is a value and its label. */
export const askChoice = async (
  message: string,
  options: readonly (readonly [string, string])[],
): Promise<string> =>
  answered(
    await select({ message, options: options.map(([value, label]) => ({ value, label: safe(label) })) }),
  )

function answered(answer: string | symbol | undefined): string {
  if (typeof answer === "symbol") throw new Stop(exit.interrupted, "cancelled; nothing was written")
  return answer ?? ""
}
