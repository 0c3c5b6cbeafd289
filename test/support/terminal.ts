import { spawn } from "node:child_process"
import { stripVTControlCharacters } from "node:util"
import { until } from "../../src/testing/wait.ts"

/**
 * A question, and the keys that respond to it. Match the question itself, not an error before it:
 * between two questions the terminal turns Enter into a line feed, which a question ignores.
 */
export type Reply = readonly [question: string | RegExp, keys: string]

const timeoutMs = 20 * 60_000

/** A shell in a real terminal, which `argv` provides. */
export function openTerminal([program = "", ...args]: readonly string[], env = process.env) {
  const shell = spawn(program, args, { env: { ...env, TERM: "xterm" } })
  let output = ""
  for (const stream of [shell.stdout, shell.stderr])
    stream.setEncoding("utf8").on("data", (text) => (output += text))
  shell.stdin.on("error", () => undefined).write("stty cols 300 rows 100\n")
  return {
    /** Types a command, and expects exactly these questions in this order. Returns what it printed. */
    async type(command: string, replies: readonly Reply[] = [], expectedCode = 0): Promise<string> {
      output = ""
      const shown = () => stripVTControlCharacters(output).replaceAll("\r", "")
      const code = () => /exit code (\d+)\.\n/.exec(shown())?.[1]
      const tail = async () => shown().slice(-4_000)
      shell.stdin.write(`${command}; echo "exit code $?."\n`)
      let from = 0
      for (const [question, keys] of replies) {
        const asked = () =>
          typeof question === "string" ? shown().includes(question, from) : question.test(shown().slice(from))
        await until(String(question), () => asked() || code(), timeoutMs, tail)
        if (code()) throw new Error(`${command} did not ask "${question}":\n${await tail()}`)
        from = shown().length
        shell.stdin.write(keys)
      }
      if (Number(await until(command, code, timeoutMs, tail)) !== expectedCode) throw new Error(await tail())
      return shown()
    },
    [Symbol.dispose]: () => void shell.kill("SIGKILL"),
  }
}

export type Terminal = ReturnType<typeof openTerminal>
