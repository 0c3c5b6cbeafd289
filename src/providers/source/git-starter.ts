import { type ChildProcess, fork } from "node:child_process"
import { fileURLToPath } from "node:url"
import { killGroup } from "../../lib/process-group.ts"
import { type GitResult, type GitRun, inheritedEnvironment, runGit } from "./git-process.ts"

const program = fileURLToPath(
  new URL(
    import.meta.url.endsWith(".ts") ? "./git-starter-process.ts" : "./git-starter-process.js",
    import.meta.url,
  ),
)

/** Up to this much memory, in bytes, a process starts git itself. */
const small = 256 * 1024 * 1024

export type ToStarter =
  | { readonly id: number; readonly run: Omit<GitRun, "signal"> }
  | { readonly id: number; readonly stop: true }
export type FromStarter =
  /** Git runs with this pid. */
  { readonly id: number; readonly git: number } | HelperReply
type HelperReply =
  | { readonly id: number; readonly result: GitResult }
  | { readonly id: number; readonly because: string }

type Waiting = { readonly onOutput: (output: FromStarter) => void; readonly lose: () => void }

/** How long after its timeout or a stop the process may take to respond, in ms. */
const timeoutMs = 5_000

/**
 * Runs git through a small helper process, since starting a process from a large one copies its memory
 * tables. If the helper dies, started runs fail and all others start here.
 */
export class GitStarter {
  readonly #small: number
  readonly #timeoutMs: number
  #child: ChildProcess | undefined
  readonly #waiting = new Map<number, Waiting>()
  #last = 0

  constructor(smallBytes = small, patienceMs = timeoutMs) {
    this.#small = smallBytes
    this.#timeoutMs = patienceMs
  }

  get pid(): number | undefined {
    return this.#child?.pid
  }

  /** Runs git as `runGit` does. */
  async run(run: GitRun): Promise<GitResult> {
    if (process.memoryUsage.rss() <= this.#small || run.signal.aborted) return runGit(run)
    const response = await this.#send(run)
    if (response === undefined) return runGit(run)
    if ("because" in response) throw new Error(response.because)
    return response.result
  }

  /** Undefined when the helper did not start the run; rejects when it did and the result is unknown. */
  #send({ signal, ...run }: GitRun): Promise<HelperReply | undefined> {
    const child = this.#child ?? this.#start()
    child.channel?.ref()
    this.#last += 1
    const id = this.#last
    const send = (what: ToStarter, lost: () => void): void =>
      void child.send(what, (error) => error && lost())
    const killIfUnresponsive = (): void => void (this.#waiting.has(id) && this.#end(child))
    // After a delay of this process, the response may be waiting to be read.
    const within = (ms: number) => setTimeout(() => setImmediate(killIfUnresponsive), ms)
    let timer = within(run.timeoutMs + this.#timeoutMs)
    const stop = (): void => {
      send({ id, stop: true }, () => undefined)
      clearTimeout(timer)
      timer = within(this.#timeoutMs)
    }
    return new Promise<HelperReply | undefined>((resolve, reject) => {
      let git: number | undefined
      const lose = (): void => {
        this.#waiting.delete(id)
        if (git === undefined) return resolve(undefined)
        killGroup(git)
        reject(new Error(`git ${run.args[0]} was killed: its parent process exited`))
      }
      const onOutput = (output: FromStarter): void => {
        if ("git" in output) git = output.git
        else resolve(output)
      }
      this.#waiting.set(id, { onOutput, lose })
      signal.addEventListener("abort", stop)
      send({ id, run }, lose)
    }).finally(() => {
      clearTimeout(timer)
      signal.removeEventListener("abort", stop)
      this.#waiting.delete(id)
      if (this.#waiting.size === 0) child.channel?.unref()
    })
  }

  #start(): ChildProcess {
    const child = fork(program, [], {
      env: inheritedEnvironment(),
      execArgv: [
        "--max-old-space-size=64",
        "--max-semi-space-size=1",
        "--disable-warning=ExperimentalWarning",
      ],
      serialization: "advanced",
      stdio: ["ignore", "ignore", "ignore", "ipc"],
    })
    this.#child = child
    child.unref()
    child.on("message", (output) =>
      this.#waiting.get((output as FromStarter).id)?.onOutput(output as FromStarter),
    )
    const end = (): void => this.#end(child)
    child.on("error", end)
    // On `disconnect` and not on `exit`, since messages may arrive after the exit.
    child.on("disconnect", end)
    return child
  }

  /** Stops the helper and all waits for it. */
  #end(child: ChildProcess): void {
    if (this.#child !== child) return
    this.#child = undefined
    child.kill("SIGKILL")
    for (const { lose } of [...this.#waiting.values()]) lose()
  }
}
