import { errorText } from "../../../../src/lib/error-text.ts"
import { sleep } from "../../../../src/testing/wait.ts"
import type { ControlPlane } from "../../../support/control-plane.ts"

/** An event in the journal, with the reason given for it. */
export type JournalEntry = { readonly stream: string; readonly version: number; readonly because: string }

const app = "ledger"

/**
 * Sends commands continuously and records the acknowledged ones. A command without a response is repeated under
 * its key until it has one, and must take effect exactly once.
 */
export class AcknowledgedCommands {
  readonly acknowledged: string[] = []
  /** The number of commands that were repeated because a response was lost. */
  repeated = 0
  /** The longest time from the first sending of a command to its response, in milliseconds. */
  slowest = 0
  readonly #planes: readonly ControlPlane[]
  readonly #everyMs: number
  #over = false
  #work: Promise<void> | undefined
  #stoppedBy: unknown

  constructor(planes: readonly ControlPlane[], everyMs: number) {
    this.#planes = planes
    this.#everyMs = everyMs
  }

  /** The repository of this application does not exist, so that no release disturbs its commands. */
  async start(): Promise<void> {
    const url = "/nowhere/ledger"
    await this.#insist("/v1/apps", { url, app }, "open")
    this.#work = this.#submit().catch((error: unknown) => {
      this.#stoppedBy = error
    })
  }

  async stop(): Promise<void> {
    this.#over = true
    await this.#work
    if (this.#stoppedBy) throw this.#stoppedBy
  }

  /** The acknowledged commands that are not in the journal exactly once. */
  missingIn(booked: readonly JournalEntry[]): readonly string[] {
    const found = new Map<string, number>()
    for (const { stream, because } of booked)
      if (stream === app) found.set(because, (found.get(because) ?? 0) + 1)
    return this.acknowledged.filter((command) => found.get(command) !== 1)
  }

  async #submit(): Promise<void> {
    for (let number = 0; !this.#over; number++) {
      const reason = `order ${number}`
      const path = `/v1/apps/${app}/${number % 2 === 0 ? "pause" : "resume"}`
      const sentAt = performance.now()
      await this.#insist(path, { reason }, reason)
      this.acknowledged.push(reason)
      this.slowest = Math.max(this.slowest, performance.now() - sentAt)
      await sleep(this.#everyMs)
    }
  }

  /** Repeats a request until a control plane responds. */
  async #insist(path: string, body: object, key: string): Promise<void> {
    const began = performance.now()
    for (let tries = 0; ; tries++) {
      const plane = this.#planes[tries % this.#planes.length]
      try {
        await plane?.call("POST", path, body, key)
        return
      } catch (error) {
        const message = errorText(error)
        // A refusal is a mistake of the test, or shows that earlier commands were lost.
        if (/: 4\d\d /.test(message)) throw error
        if (tries === 0) this.repeated++
        // After `stop`, a command without a response is given up.
        if (this.#over && performance.now() - began > 60_000) throw error
        await sleep(50)
      }
    }
  }
}
