import { expect, it, vi } from "vitest"
import { served } from "../../testing/core-scenarios.ts"
import { papiPolicy } from "../../testing/core-world.ts"
import { earnAutomation } from "./earn-automation.ts"

it("reports an application's error and continues with the others and the next round", async () => {
  const { state } = served(papiPolicy({ autonomy: { ...papiPolicy().autonomy, earned: "automatic" } }))
  const engine = { appsEarningAutomation: () => ["blog", "shop"], state: () => state, submit: vi.fn() }
  const histories = { of: vi.fn().mockRejectedValue(new Error("store unavailable")), similarTo: vi.fn() }
  const stop = new AbortController()
  let rounds = 2
  const sleep = async () => {
    if (rounds-- === 0) stop.abort()
  }
  const warn = vi.fn()
  await earnAutomation(engine, histories, { clock: { sleep }, log: { warn } }, stop.signal)
  expect(histories.of.mock.calls.flat()).toEqual(["blog", "shop", "blog", "shop"])
  expect(warn).toHaveBeenCalledWith(
    { app: "blog", part: "automation" },
    expect.stringContaining("store unavailable"),
  )
})
