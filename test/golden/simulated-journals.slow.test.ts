import { expect, it } from "vitest"
import { recordedJournals, seeds, simulateJournal } from "./simulated-journals.ts"

const recorded = recordedJournals()

it.each(seeds)("seed %i produces its recorded journal", async (seed) => {
  const journal = await simulateJournal(seed)
  const expected = recorded[seed] ?? []
  const first = expected.findIndex((line, index) => line !== journal[index])
  const advice = "if this change is intended, run: node test/golden/simulated-journals.ts"
  expect(journal[first], `event ${first + 1} differs; ${advice}`).toBe(expected[first])
  expect(journal.length, advice).toBe(expected.length)
})
