import { type ChildProcess, spawn } from "node:child_process"
import { homedir } from "node:os"
import { extname, join } from "node:path"
import { lowerSessionPriority, lowPriority } from "../../agent/jobs/low-priority.ts"
import { firstVictim } from "../../lib/first-victim.ts"
import type { Compute, ComputeSpec, InstanceSockets, RunningInstance } from "../../ports/compute.ts"
import type { Fence } from "../../ports/router.ts"
import type { JobPriority } from "../../ports/sandbox.ts"

export type SupervisorCalls = {
  readonly runGateway: (entrance: string) => Promise<void>
  readonly runService: (argv: readonly string[], env: Readonly<Record<string, string>>) => Promise<void>
  readonly start: (spec: ComputeSpec, fence: Fence) => Promise<void>
  readonly stop: (id: string, grace: number) => Promise<void>
  readonly list: () => Promise<readonly RunningInstance[]>
  readonly forget: (id: string) => Promise<void>
  readonly listeners: (id: string) => Promise<InstanceSockets | undefined>
}

export type Call = {
  readonly id: number
  readonly name: keyof SupervisorCalls
  readonly args: readonly unknown[]
}
export type Reply = { readonly id: number; readonly result?: unknown; readonly error?: string }

/** The command line of a program in this folder. */
export const commandOf = (name: string): readonly [string, ...string[]] => [
  process.execPath,
  "--no-warnings",
  join(import.meta.dirname, `${name}${extname(import.meta.filename)}`),
]

/** A child process that starts the processes of an environment. They end with it, and it ends with this process. */
export class Supervisor {
  readonly #child: ChildProcess
  readonly #pending = new Map<number, (reply: Reply) => void>()
  readonly #ended: Promise<Error>
  #calls = 0

  readonly compute: Compute = {
    start: (spec, fence) => this.call("start", spec, fence),
    stop: (id, grace) => this.call("stop", id, grace),
    list: () => this.call("list"),
    forget: (id) => this.call("forget", id),
    listeners: (id) => this.call("listeners", id),
  }

  /** `prefix`: the command that isolates it. */
  constructor(dir: string, prefix: readonly string[], priority?: JobPriority) {
    const [file = "", ...args] = [
      ...firstVictim,
      ...(priority === "low" ? lowPriority : []),
      ...prefix,
      ...commandOf("supervisor-main"),
      dir,
    ]
    // An application that runs as the same user can read this environment.
    const env = { PATH: process.env.PATH, HOME: homedir() }
    const stdio = ["ignore", "ignore", "pipe", "ipc"] as const
    this.#child = spawn(file, args, { cwd: "/", env, detached: true, stdio: [...stdio] })
    if (priority === "low") lowerSessionPriority(this.#child)
    this.#child.on("message", (reply: Reply) => this.#pending.get(reply.id)?.(reply))
    let output = ""
    this.#child.stderr?.on("data", (chunk: Buffer) => {
      output = `${output}${chunk}`.slice(-500)
    })
    this.#ended = new Promise((resolve) => {
      this.#child.on("error", resolve)
      this.#child.on("exit", () =>
        setImmediate(() =>
          resolve(new Error(`the throwaway environment ended: ${output.trim() || "no output"}`)),
        ),
      )
    })
  }

  async call<Name extends keyof SupervisorCalls>(
    name: Name,
    ...args: Parameters<SupervisorCalls[Name]>
  ): Promise<Awaited<ReturnType<SupervisorCalls[Name]>>> {
    const id = ++this.#calls
    const replied = new Promise<Reply>((resolve) => this.#pending.set(id, resolve))
    this.#child.send({ id, name, args } satisfies Call, () => undefined)
    const reply = await Promise.race([replied, this.#ended])
    this.#pending.delete(id)
    if (reply instanceof Error) throw reply
    if (reply.error !== undefined) throw new Error(reply.error)
    return reply.result as Awaited<ReturnType<SupervisorCalls[Name]>>
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#child.connected) this.#child.disconnect()
    await this.#ended
  }
}
