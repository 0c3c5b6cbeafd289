import { expect, it } from "vitest"
import { LogCursor, logSize } from "./log-cursor.ts"

const log = "one\ntwo\nthr"
const read = async (from: number) => ({
  text: log.slice(from, from + 5),
  next: Math.min(from + 5, log.length),
})

it("joins lines that span chunks, and stops advancing at the end of the log", async () => {
  const cursor = new LogCursor()
  const lines: string[] = []
  for (let chunk = await cursor.next(read); chunk?.bytes; chunk = await cursor.next(read))
    lines.push(...cursor.linesOf(chunk.text))
  expect([lines, cursor.partialLine, cursor.position]).toEqual([["one", "two"], "thr", await logSize(read)])
})
