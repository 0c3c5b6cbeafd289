import { EventEmitter } from "node:events"
import { syncBuiltinESMExports } from "node:module"
import threads from "node:worker_threads"
import { soon } from "./time.ts"

/** The CPU time that the router's thread is assumed to need for one sample. */
const sampleMs = 0.3

/** Runs the router's thread for sampled responses in this one, because a real thread would not follow the clock. */
export async function installInspectorThread(): Promise<void> {
  let current: EventEmitter | undefined
  const parentPort = Object.assign(new EventEmitter(), {
    postMessage: (reply: unknown) => current?.emit("message", reply),
  })
  class Worker extends EventEmitter {
    postMessage(message: unknown): void {
      soon(() => {
        current = this
        parentPort.emit("message", message)
      })
    }

    unref(): void {}

    terminate(): void {}
  }
  Object.assign(threads, { Worker, parentPort })
  process.threadCpuUsage = () => ({ user: 1_000 * sampleMs, system: 0 })
  syncBuiltinESMExports()
  await import("../../../src/router/samples/inspector-thread.ts")
}
