import { expect, it } from "vitest"
import type { RunningInstance } from "../../ports/compute.ts"
import { reusedWhileIdle } from "./idle-list.ts"

function idleServer() {
  const server = { now: 0, reads: 0, changes: 0 as number | undefined, address: "a:1" as string | undefined }
  const read = async () => {
    server.reads++
    return [{ state: "running", address: server.address } as RunningInstance]
  }
  const list = reusedWhileIdle(read, () => server.changes, { mono: () => server.now })
  /** The reads that a poll every second causes. */
  async function readsIn(seconds: number, maxAge?: number) {
    const before = server.reads
    for (let second = 0; second < seconds; second++, server.now += 1_000)
      await list(AbortSignal.abort(), maxAge)
    return server.reads - before
  }
  return { server, readsIn }
}

it("reads less often a minute after the last change, and at once after the next", async () => {
  const { server, readsIn } = idleServer()
  expect([await readsIn(60, 5_000), await readsIn(60, 5_000)]).toEqual([60, 12])
  server.changes = 1
  expect(await readsIn(10, 5_000)).toBe(10)
})

it("always reads for a caller that needs it, without events, and while an instance starts", async () => {
  expect(await idleServer().readsIn(100)).toBe(100)
  for (const difference of [{ changes: undefined }, { address: undefined }]) {
    const { server, readsIn } = idleServer()
    Object.assign(server, difference)
    expect(await readsIn(100, 5_000)).toBe(100)
  }
})
