import { expect, it, vi } from "vitest"
import { keepRunning } from "./keep-running.ts"

it("logs each failure and restarts the loop with backoff", async () => {
  const loop = vi
    .fn()
    .mockRejectedValueOnce(new Error("disk full"))
    .mockRejectedValueOnce(new Error("disk full"))
    .mockResolvedValue(7)
  const parts = { clock: { sleep: vi.fn() }, log: { error: vi.fn() } }
  expect(await keepRunning("traces", loop, parts, new AbortController().signal)).toBe(7)
  expect(parts.clock.sleep.mock.calls.map(([delay]) => delay)).toEqual([1_000, 2_000])
  expect(parts.log.error).toHaveBeenCalledWith({ part: "traces" }, expect.stringContaining("disk full"))
})

it("does not restart after shutdown", async () => {
  const stop = new AbortController()
  const loop = vi.fn().mockRejectedValueOnce(new Error("disk full"))
  await keepRunning(
    "traces",
    loop,
    { clock: { sleep: async () => stop.abort() }, log: { error: vi.fn() } },
    stop.signal,
  )
  expect(loop).toHaveBeenCalledOnce()
})
