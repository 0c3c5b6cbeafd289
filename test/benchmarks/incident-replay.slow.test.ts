import { availableParallelism } from "node:os"
import { describe, expect, it } from "vitest"
import { sets } from "../../bench/incidents/sets.ts"
import { changedOutcomes, recordedWith } from "../../bench/replay/expected.ts"
import type { Task } from "../../bench/replay/worker.ts"
import { replayAll } from "../../bench/replay/workers.ts"
import { isFullSweep } from "../support/sweep.ts"

const taskOf = ({ name }: { readonly name: string }): Task => ({ name, settings: recordedWith })

const remedy =
  "Compare a changed case over several seeds, as bench/incidents/README.md describes. " +
  "If the change is intended, run `npm run bench -- replay --update` and explain it in the commit"

const step = isFullSweep ? 12 : 36

// All cases take half an hour of CPU time. The suite `replay` compares them.
describe("the replay of the incident benchmark", { timeout: 60 * 60_000 }, () => {
  it(`has the recorded outcome for one case in ${step} of each set`, async () => {
    const sample = Object.values(sets).flatMap(({ cases }) => cases.filter((_, index) => index % step === 0))
    const rows = await replayAll(sample.map(taskOf), availableParallelism())
    expect(changedOutcomes(rows), remedy).toEqual([])
  })

  it("gives the same result whichever cases ran before", async () => {
    const [task, other] = [taskOf({ name: "pages are empty" }), taskOf({ name: "the API returns HTML" })]
    const [first, , again] = await replayAll([task, other, task], 1)
    expect(again).toEqual(first)
  })
})
