import { fork } from "node:child_process"
import { join } from "node:path"
import type { Row } from "./row.ts"
import type { Task } from "./worker.ts"

/** Returns the rows in the order of the tasks. A row does not depend on the process that replays it. */
export async function replayAll(
  tasks: readonly Task[],
  processes: number,
  onRow: (row: Row) => void = () => undefined,
): Promise<readonly Row[]> {
  const rows: Row[] = []
  const waiting = tasks.entries()
  const work = async (): Promise<void> => {
    const child = fork(join(import.meta.dirname, "worker.ts"), { env: { ...process.env, TZ: "UTC" } })
    try {
      for (const [index, task] of waiting) {
        rows[index] = await new Promise<Row>((resolve, reject) => {
          child.removeAllListeners("exit").once("message", resolve).send(task)
          child.once("exit", () => reject(new Error(`the replay of "${task.name}" crashed`)))
        })
        onRow(rows[index])
      }
    } finally {
      if (child.connected) child.disconnect()
    }
  }
  await Promise.all(Array.from({ length: Math.min(processes, tasks.length) }, work))
  return rows
}
