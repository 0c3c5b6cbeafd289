import { fork } from "node:child_process"
import { join } from "node:path"
import type { Row } from "./row.ts"
import type { Task } from "./worker.ts"

/** A replay makes much short-lived garbage. */
const youngHeap = ["--min-semi-space-size=64", "--max-semi-space-size=64"]

/** Returns the rows in the order of the tasks. A row does not depend on the process that replays it. */
export const replayAll = (
  tasks: readonly Task[],
  processes: number,
  onRow: (row: Row) => void = () => undefined,
): Promise<readonly Row[]> => runInWorkers(join(import.meta.dirname, "worker.ts"), tasks, processes, onRow)

/** Sends each task to one of several processes of the program `worker`, which replies with one message. */
export async function runInWorkers<Reply>(
  worker: string,
  tasks: readonly { readonly name: string }[],
  processes: number,
  onReply: (reply: Reply) => void,
): Promise<readonly Reply[]> {
  const replies: Reply[] = []
  const waiting = tasks.entries()
  const work = async (): Promise<void> => {
    const child = fork(worker, {
      execArgv: [...process.execArgv, ...youngHeap],
      env: { ...process.env, TZ: "UTC" },
    })
    try {
      for (const [index, task] of waiting) {
        const reply = await new Promise<Reply>((resolve, reject) => {
          child.removeAllListeners("exit").once("message", resolve).send(task)
          child.once("exit", () => reject(new Error(`the replay of "${task.name}" crashed`)))
        })
        replies[index] = reply
        onReply(reply)
      }
    } finally {
      if (child.connected) child.disconnect()
    }
  }
  await Promise.all(Array.from({ length: Math.min(processes, tasks.length) }, work))
  return replies
}
