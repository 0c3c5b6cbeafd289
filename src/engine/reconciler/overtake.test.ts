import { expect, it } from "vitest"
import { ManualClock } from "../../testing/manual-clock.ts"
import { defaultPace as pace } from "../dependencies.ts"
import { overtake } from "./overtake.ts"

it("acts on a decision that is made while an observation hangs", async () => {
  const clock = new ManualClock()
  const isDecided = async (): Promise<boolean> => clock.now() > pace.busy
  const result = overtake(new Promise(() => undefined), isDecided, { clock, pace })
  await clock.advance(pace.busy)
  await clock.advance(pace.busy)
  expect(await result).toBe(true)
})

it("does not overtake a prompt observation", async () => {
  expect(await overtake(Promise.resolve(), async () => true, { clock: new ManualClock(), pace })).toBe(false)
})
