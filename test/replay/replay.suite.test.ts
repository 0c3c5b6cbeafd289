import { availableParallelism } from "node:os"
import { describe, expect, it } from "vitest"
import { allCases } from "../../bench/incidents/sets.ts"
import { changedOutcomes, recordedWith } from "../../bench/replay/expected.ts"
import type { Task } from "../../bench/replay/worker.ts"
import { replayAll } from "../../bench/replay/workers.ts"
import { inPart } from "../support/part.ts"

const taskOf = ({ name }: { readonly name: string }): Task => ({ name, settings: recordedWith })

const remedy =
  "Compare a changed case over several seeds, as bench/incidents/README.md describes. " +
  "If the change is intended, run `npm run bench -- replay --update` and explain it in the commit"

// All cases take half an hour of CPU time. A part uses one process, because other jobs run beside it.
const cases = inPart(allCases)
const processes = cases.length < allCases.length ? 1 : availableParallelism()

describe("the replay of the incident benchmark", () => {
  it("has the recorded outcome for each case", async () => {
    const rows = await replayAll(cases.map(taskOf), processes)
    expect(changedOutcomes(rows), remedy).toEqual([])
  })

  it("gives the same result whichever cases ran before", async () => {
    const [task, other] = [taskOf({ name: "pages are empty" }), taskOf({ name: "the API returns HTML" })]
    const [first, , again] = await replayAll([task, other, task], 1)
    expect(again).toEqual(first)
  })
})
