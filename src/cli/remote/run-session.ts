import type { Readable } from "node:stream"
import { setTimeout as sleep } from "node:timers/promises"
import {
  clientTimeout,
  maxInputBytes,
  type RunResult,
  type SessionRequest,
  type SessionView,
  type WindowSize,
} from "../../api/contract/session.ts"
import type { Client } from "../../lib/api-client.ts"
import { exit, Stop } from "../../lib/exit.ts"
import { SerialQueue } from "../../lib/serial-queue.ts"
import { safe } from "../../lib/terminal.ts"

const retryMs = 100
const heartbeatMs = 5_000
const requestTimeoutMs = 15_000

/** The client side of a one-off command. Requests are retried, so it survives a control-plane restart. */
export class RunSession {
  readonly #client: Client
  readonly #path: string
  readonly #closed = new AbortController()
  /** Sent with every request, since any single one may arrive before the agent has the command. */
  #cancel = false
  readonly #resizes = new SerialQueue()

  constructor(client: Client, path: string) {
    this.#client = client
    this.#path = path
  }

  /** Prints the output until the command ends. `setLive`: called with true on output, and with false at the end. */
  async output(setLive: (isLive: boolean) => void): Promise<RunResult> {
    // Polling pauses while a reader such as a pager blocks the output.
    const heartbeat = setInterval(() => this.#notify({}), heartbeatMs)
    try {
      for (let cursor = 0; ; ) {
        const { output, result } = await this.#request({ cursor })
        if (cursor === 0 && output.length > 0) setLive(true)
        cursor += output.length
        for (const { stream, data } of output)
          await new Promise((resolve) => process[stream].write(Buffer.from(data, "base64"), resolve))
        if (result) return result
        if (output.length === 0) await sleep(retryMs)
      }
    } finally {
      clearInterval(heartbeat)
      this.#closed.abort()
      setLive(false)
    }
  }

  /** A read error cancels the command, which would otherwise take partial input as complete. */
  forward(stdin: Readable): void {
    this.#sendAll(stdin).catch((error: unknown) => {
      if (this.#closed.signal.aborted) return
      process.stderr.write(safe(`immunity: input could not be forwarded: ${error}\n`))
      this.cancel()
    })
  }

  resize(size: WindowSize): void {
    void this.#resizes.run(() => this.#notify({ size }))
  }

  cancel(): void {
    this.#cancel = true
    void this.#notify({})
  }

  async #sendAll(stdin: AsyncIterable<Buffer>): Promise<void> {
    let index = 0
    const send = async (data: string, end: boolean): Promise<void> => {
      while ((await this.#request({ input: { index, data, end } })).accepted <= index) await sleep(retryMs)
      index++
    }
    for await (const bytes of stdin)
      for (let at = 0; at < bytes.length; at += maxInputBytes)
        await send(bytes.toString("base64", at, at + maxInputBytes), false)
    if (!this.#cancel) await send("", true)
  }

  /** Errors are left to the output loop, which receives them too. */
  #notify(request: SessionRequest): Promise<unknown> {
    return this.#request(request).catch(() => undefined)
  }

  async #request(request: SessionRequest): Promise<SessionView> {
    const closed = this.#closed.signal
    const deadline = performance.now() + clientTimeout
    for (;;) {
      const signal = AbortSignal.any([closed, AbortSignal.timeout(requestTimeoutMs)])
      const response = await this.#client
        .send<SessionView>("post", this.#path, { ...request, cancel: this.#cancel }, signal)
        .catch((error: Error): SessionView => {
          // `unknown`: this control plane may not have read the run from the journal yet.
          if (error instanceof Stop && error.code !== exit.broken && error.problem !== "unknown") throw error
          return { output: [], accepted: 0, waiting: error.message }
        })
      if (response.waiting === undefined) return response
      if (performance.now() > deadline)
        throw new Stop(
          exit.broken,
          `no contact with the command for ${clientTimeout / 1_000}s, so it is being stopped: ${response.waiting}`,
        )
      await sleep(retryMs, undefined, { signal: closed })
    }
  }
}
