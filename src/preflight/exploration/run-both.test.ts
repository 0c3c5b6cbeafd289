import { setImmediate } from "node:timers/promises"
import { expect, it } from "vitest"
import { megabyte } from "../../lib/free-memory.ts"
import { runBoth } from "./run-both.ts"

const logging = (events: string[], name: string) => async () => {
  events.push(`start ${name}`)
  await setImmediate()
  events.push(`end ${name}`)
  return name
}

it.each([
  [700, "start a,end a,start b,end b"],
  [2000, "start a,start b,end a,end b"],
])("starts only the browsers that fit into %i MB", async (free, order) => {
  const events: string[] = []
  expect(await runBoth(logging(events, "a"), logging(events, "b"), free * megabyte)).toEqual(["a", "b"])
  expect(events.join()).toBe(order)
})

it("reports a failure only after the other run has ended", async () => {
  const events: string[] = []
  const failing = () => Promise.reject(new Error("crashed"))
  await expect(runBoth(failing, logging(events, "b"), 2000 * megabyte)).rejects.toThrow("crashed")
  expect(events).toEqual(["start b", "end b"])
})
