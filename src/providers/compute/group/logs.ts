import { appendFileSync, mkdirSync, statSync } from "node:fs"
import { dirname } from "node:path"
import { prefixOf } from "../../../core/model/compose/logs.ts"
import type { Instant } from "../../../core/model/time.ts"
import type { Clock } from "../../../ports/clock.ts"
import type { Container } from "../../../ports/containers.ts"
import type { GroupEngine } from "../../../ports/group-engine.ts"

/** How long the last output of an ended container may take, in ms. */
const longestOutput = 3_000
/** Output without a line break is written once it is this long. */
const maxPending = 64 * 1024

type Copying = {
  readonly startedAt: Instant
  readonly done: Promise<void>
  isBroken?: boolean
  since: Instant
}

/** Copies the output of a group's containers into one file. A later agent continues from the time of its last line. */
export class GroupLog {
  readonly #file: string
  readonly #parts: { readonly engine: Pick<GroupEngine, "output">; readonly clock: Clock }
  readonly #hasPrefixes: boolean
  readonly #since: Instant
  readonly #copying = new Map<string, Copying>()
  readonly #closed = new AbortController()

  constructor(
    file: string,
    hasPrefixes: boolean,
    parts: { readonly engine: Pick<GroupEngine, "output">; readonly clock: Clock },
  ) {
    this.#file = file
    this.#parts = parts
    this.#hasPrefixes = hasPrefixes
    mkdirSync(dirname(file), { recursive: true })
    const found = statSync(file, { throwIfNoEntry: false })
    this.#since = found?.size ? found.mtimeMs : 0
    if (!found) appendFileSync(file, "", { mode: 0o600 })
  }

  /** Call it whenever the container is seen: it resumes after a restart of the container, or of the engine. */
  follow(name: string, { name: container, startedAt }: Container): void {
    const known = this.#copying.get(name)
    if (known?.startedAt === startedAt && !known.isBroken) return
    const since = known?.isBroken ? known.since : known ? startedAt - 1 : this.#since
    let pending = Buffer.alloc(0)
    const write = (chunk: Uint8Array): void => {
      copying.since = this.#parts.clock.now()
      pending = Buffer.concat([pending, chunk])
      const end =
        !this.#hasPrefixes || pending.length > maxPending ? pending.length : pending.lastIndexOf("\n") + 1
      this.#append(name, pending.subarray(0, end))
      pending = pending.subarray(end)
    }
    const done = this.#parts.engine
      .output(container, since, write, this.#closed.signal)
      .then(() => this.#append(name, pending))
      .catch(() => void Object.assign(copying, { isBroken: true }))
    const copying: Copying = { startedAt, done, since }
    this.#copying.set(name, copying)
  }

  /** Resolves when the output of the ended containers is copied, or the wait has timed out. */
  async copied(): Promise<void> {
    const waiting = new AbortController()
    const all = Promise.all([...this.#copying.values()].map(({ done }) => done))
    await Promise.race([all, this.#parts.clock.sleep(longestOutput, waiting.signal)])
    waiting.abort()
  }

  close(): void {
    this.#closed.abort()
  }

  #append(name: string, output: Buffer): void {
    if (output.length === 0 || this.#closed.signal.aborted) return
    if (!this.#hasPrefixes) return appendFileSync(this.#file, output)
    const prefix = Buffer.from(prefixOf(name)).toString("latin1")
    const lines = output.toString("latin1").replace(/\n$/, "").split("\n")
    appendFileSync(this.#file, lines.map((line) => `${prefix}${line}\n`).join(""), "latin1")
  }
}
