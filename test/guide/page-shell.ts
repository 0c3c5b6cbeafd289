import { ok } from "node:assert/strict"
import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process"
import { sleep, until } from "../../src/testing/wait.ts"
import { step } from "../support/steps.ts"
import { missingIn, type Step } from "./read-page.ts"

const timeoutMs = 12 * 60_000
/** These commands are repeated until their output matches the page, which says that it may take a moment. */
const query = /^(immunity (status|why)|curl|kubectl .*get )/

export type PageShellParts = {
  readonly dir: string
  readonly env: NodeJS.ProcessEnv
  /** Names of the page, and what stands for them on this machine. */
  readonly here?: Readonly<Record<string, string>>
  /** Called before a step, with the commands of the page. */
  readonly before?: (commands: string) => Promise<void>
}

/** A shell that follows the commands of a page in order, and compares their output with the page. */
export class PageShell {
  readonly #parts: PageShellParts
  readonly #shell: ChildProcessWithoutNullStreams
  #output = ""
  #typed = 0

  constructor(parts: PageShellParts) {
    this.#parts = parts
    this.#shell = spawn("bash", ["--norc"], {
      cwd: parts.dir,
      detached: true,
      stdio: ["pipe", "pipe", "pipe"],
      env: parts.env,
    })
    for (const stream of [this.#shell.stdout, this.#shell.stderr])
      stream.setEncoding("utf8").on("data", (text) => (this.#output += text))
  }

  /** Throws at the first step whose exit code or output differs from the page. */
  async follow(steps: readonly Step[]): Promise<void> {
    ok(steps.length > 0, "the page has no commands")
    for (const { commands, printed } of steps) {
      await this.#parts.before?.(commands)
      await step(commands.trim().split("\n").join("; "), () => this.#expectOutput({ commands, printed }))
      // A server in the background needs a moment, or much longer on a busy machine.
      if (/&( +#.*)?$/.test(commands.trimEnd()))
        await this.#type("for _ in $(seq 60); do sleep 1; immunity status >/dev/null 2>&1 && break; done")
    }
  }

  end(): void {
    this.#shell.stdin.end()
  }

  async #expectOutput({ commands, printed }: Step): Promise<void> {
    const deadline = performance.now() + timeoutMs
    for (;;) {
      const { text, code } = await this.#type(commands)
      const missing = missingIn(text, printed)
      if (code === 0 && missing.length === 0) return
      if (!query.test(commands) || performance.now() > deadline)
        throw new Error(`exit code ${code}; not printed: ${missing.join(" | ")}\n${text.slice(-1_500)}`)
      await sleep(1_000)
    }
  }

  /** Types commands; returns their output and the last exit code. */
  async #type(commands: string): Promise<{ readonly text: string; readonly code: number }> {
    const from = this.#output.length
    const end = `end-of-step-${this.#typed++}`
    const own = Object.entries(this.#parts.here ?? {}).reduce(
      (text, [name, there]) => text.replaceAll(name, there),
      commands,
    )
    this.#shell.stdin.write(`${own}\necho "\n${end} $?"\n`)
    const marker = new RegExp(`${end} (\\d+)`)
    const output = (): string => this.#output.slice(from)
    const findMarker = () => marker.exec(output()) ?? undefined
    const found = await until("the commands to end", findMarker, 5 * timeoutMs, async () => output())
    return { text: output().slice(0, found.index), code: Number(found[1]) }
  }
}
