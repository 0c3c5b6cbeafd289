import { expect, it } from "vitest"
import { type Ending, judgesOtherwise, summaryOf } from "./replay.ts"

it("reports a rollout's alternative outcome and its cost in failed requests", () => {
  const before: Ending = {
    action: "rollback",
    because: "error_rate: 30% of 76 requests failed",
    after: 3_000,
    harmed: 23,
  }
  const then: Ending = { action: "over", because: "no decision", after: 9_000, harmed: 60 }
  const rollout = { case: "papi#2 shifting", unmeasured: [] }
  const because = "error_rate: 30% of 76 requests failed (after 3s"
  expect(judgesOtherwise({ ...rollout, before, then })).toBe(
    `papi#2 shifting would be left undecided instead of rolled back: ${because}; 37 more failed requests)`,
  )
  expect(judgesOtherwise({ ...rollout, before: then, then: before })).toBe(
    `papi#2 shifting would be rolled back instead of left undecided: ${because}; 37 fewer failed requests)`,
  )
  expect(judgesOtherwise({ ...rollout, before, then: { ...then, harmed: 23 } })).toBe(
    `papi#2 shifting would be left undecided instead of rolled back: ${because})`,
  )
})

it.each([
  ["rollback", "halt", "halted instead of rolled back"],
  ["advance", "hold", "held instead of advanced"],
  ["advance", "over", "left undecided instead of advanced"],
  ["over", "advance", "advanced instead of left undecided"],
] as const)("reports a change from %s to %s", (before, then, words) => {
  const ending = (action: Ending["action"]): Ending => ({ action, because: "a row", after: 3_000, harmed: 0 })
  const rollout = { case: "papi#2 shifting", unmeasured: [], before: ending(before) }
  const { changed } = summaryOf([
    { ...rollout, then: ending(then) },
    { ...rollout, then: ending(before) },
  ])
  expect(changed.map(judgesOtherwise)).toEqual([`papi#2 shifting would be ${words}: a row (after 3s)`])
})
