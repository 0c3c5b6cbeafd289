import { closeSync, ftruncateSync, openSync, readdirSync, rmSync, writeSync } from "node:fs"
import { mkdir } from "node:fs/promises"
import { join } from "node:path"
import type { Clock } from "../../ports/clock.ts"
import type { Containers } from "../../ports/containers.ts"

/** How long the last output of an ended instance may take, in ms. */
const longestOutput = 3_000

type Copying = { readonly ending: AbortController; readonly done: Promise<void>; readonly since: number }

/**
 * Copies containers' output to files. The engine keeps all of it, so a new agent writes the files again; the
 * agent shortens them.
 */
export class ContainerLogs {
  readonly #folder: string
  readonly #containers: Pick<Containers, "output">
  readonly #clock: Clock
  readonly #followed = new Map<string, Copying>()

  constructor(dir: string, containers: Pick<Containers, "output">, clock: Clock) {
    this.#clock = clock
    this.#folder = join(dir, "logs")
    this.#containers = containers
  }

  follow(instance: string, container: string): void {
    if (this.#followed.has(instance)) return
    const ending = new AbortController()
    // A broken stream, such as after a restart of the engine, is resumed at the next poll.
    const done = this.#copy(instance, container, ending.signal).catch(
      () => void this.#followed.delete(instance),
    )
    this.#followed.set(instance, { ending, done, since: this.#clock.mono() })
  }

  /** Resolves when the output of an ended instance is copied, its stream broke, or the wait timed out. */
  copied(instance: string): Promise<void> {
    return this.#wait(instance, longestOutput)
  }

  /** Like `copied`, but it waits only for a copy that has just begun, as for a container that exited at once. */
  async caughtUp(instance: string): Promise<void> {
    const since = this.#followed.get(instance)?.since ?? Number.NEGATIVE_INFINITY
    const left = since + longestOutput - this.#clock.mono()
    if (left > 0) await this.#wait(instance, left)
  }

  async #wait(instance: string, duration: number): Promise<void> {
    const waiting = new AbortController()
    await Promise.race([this.#followed.get(instance)?.done, this.#clock.sleep(duration, waiting.signal)])
    waiting.abort()
  }

  leave(instance: string): void {
    this.#followed.get(instance)?.ending.abort()
    this.#followed.delete(instance)
  }

  async #copy(instance: string, container: string, signal: AbortSignal): Promise<void> {
    await mkdir(this.#folder, { recursive: true })
    const file = openSync(join(this.#folder, `${instance}.log`), "a", 0o600)
    let begun = false
    const write = (chunk: Uint8Array): void => {
      // The engine repeats the output from the start; while it does not respond, the earlier copy stays.
      if (!begun) this.#dropEarlier(instance, file)
      begun = true
      writeSync(file, chunk)
    }
    try {
      await this.#containers.output(container, write, signal)
    } finally {
      closeSync(file)
    }
  }

  #dropEarlier(instance: string, file: number): void {
    ftruncateSync(file)
    for (const name of readdirSync(this.#folder))
      if (name.startsWith(`${instance}.log.`)) rmSync(join(this.#folder, name), { force: true })
  }
}
