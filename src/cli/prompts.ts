// Questions of commands that take several steps, each of which stays done if the user cancels a later one.
import { password, select, text } from "@clack/prompts"
import { errorText } from "../lib/error-text.ts"
import { exit, Stop } from "../lib/exit.ts"
import { line, safe } from "../lib/terminal.ts"

export const askText = async (message: string): Promise<string> =>
  entered<string>(await text({ message: safe(message) })).trim()

/** The input is not shown. */
export const askSecret = async (message: string): Promise<string> =>
  (entered<string | undefined>(await password({ message: safe(message) })) ?? "").trim()

/** It reads a whole line. If one key decided, the Enter that follows it by habit would skip the next question. */
export const askYesOrNo = (message: string, byDefault = true): Promise<boolean> =>
  untilAccepted(async () => {
    const reply = await askText(`${message} (${byDefault ? "Y/n" : "y/N"})`)
    if (!/^(y|yes|n|no)?$/i.test(reply))
      throw new Stop(exit.usage, `enter yes or no, not ${JSON.stringify(reply)}`)
    return reply === "" ? byDefault : /^y/i.test(reply)
  })

/** Returns a key of `labels`. The first one is the default. */
export async function askChoice<Key extends string>(
  message: string,
  labels: Readonly<Record<Key, string>>,
): Promise<Key> {
  const options = Object.entries<string>(labels).map(([value, label]) => ({ value, label }))
  return entered(await select({ message: safe(message), options })) as Key
}

/** Shows the error of a step and repeats it, so that a typing mistake does not end the command. */
export async function untilAccepted<T>(step: () => Promise<T>): Promise<T> {
  for (;;)
    try {
      return await step()
    } catch (error) {
      if (error instanceof Stop && error.code === exit.interrupted) throw error
      line(errorText(error), "bad")
    }
}

function entered<T>(value: T | symbol): T {
  if (typeof value === "symbol")
    throw new Stop(exit.interrupted, "cancelled; the steps that were completed are kept")
  return value
}
