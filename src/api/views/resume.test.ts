import { expect, it } from "vitest"
import { served } from "../../testing/core-scenarios.ts"
import { resumeView } from "./resume.ts"

it("resuming an application behind its servers first names the consequences", () => {
  const { state } = served()
  expect(resumeView(state)).toBeUndefined()
  const ahead = { ...state, ahead: { at: 1, seen: ["papi-prod3-r9-1"], latest: 9 } }
  const summary = resumeView(ahead)?.join("\n")
  expect(summary).toContain("has no record of papi-prod3-r9-1")
  expect(summary).toMatch(/prod3 returns to [0-9a-f]{7}, the live release according to the journal/)
  expect(resumeView({ ...ahead, removed: { at: 1, by: "Mira", reason: "gone" } })?.at(-1)).toContain(
    "its instances stop",
  )
})

it("the resume confirmation shows the actor and reason of the pause", () => {
  const paused = { by: "Mira", reason: "the fair", at: 1 }
  expect(resumeView({ ...served().state, paused })).toEqual([
    "it is paused by Mira: the fair",
    "pending rollouts continue",
  ])
})
