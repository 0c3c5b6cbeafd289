import { exit, Stop } from "../lib/exit.ts"
import { safe } from "../lib/terminal.ts"

/** Prints the consequences of a command and asks for consent. Without a terminal, only `--yes` gives it. */
export async function consent(
  options: { readonly yes?: boolean },
  what: string,
  consequences: readonly string[],
): Promise<void> {
  process.stderr.write(safe(`${what}:\n${consequences.map((sentence) => `  - ${sentence}\n`).join("")}`))
  if (options.yes) return
  if (!process.stdin.isTTY) {
    throw new Stop(
      exit.usage,
      `cannot ask for confirmation without a terminal; add --yes to ${what.split(" ")[0]} without a prompt`,
    )
  }
  const { confirm, isCancel } = await import("@clack/prompts")
  const response = await confirm({ message: `Confirm: ${what}?`, initialValue: false })
  if (isCancel(response)) throw new Stop(exit.interrupted, "cancelled; nothing was changed")
  if (!response) throw new Stop(exit.refused, "nothing was changed")
}
