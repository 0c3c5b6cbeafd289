import { availableParallelism } from "node:os"
import { describe, expect, it } from "vitest"
import { sets } from "../bench/incidents/sets.ts"
import { changedOutcomes, recordedWith } from "../bench/replay/expected.ts"
import type { Task } from "../bench/replay/worker.ts"
import { replayAll } from "../bench/replay/workers.ts"

const taskOf = ({ name }: { readonly name: string }): Task => ({ name, settings: recordedWith })

const remedy =
  "Compare a changed case over several seeds, as bench/incidents/README.md describes. " +
  "If the change is intended, run `npm run bench -- replay --update` and explain it in the commit"

describe("the replay of the incident benchmark", { timeout: 30 * 60_000 }, () => {
  it.each(Object.entries(sets))("has the recorded outcomes for the set %s", async (_, { cases }) => {
    const rows = await replayAll(cases.map(taskOf), availableParallelism())
    expect(changedOutcomes(rows), remedy).toEqual([])
  })

  it("gives the same result whichever trials ran before", async () => {
    const [task, other] = [taskOf({ name: "pages are empty" }), taskOf({ name: "the API returns HTML" })]
    const [first, , again] = await replayAll([task, other, task], 1)
    expect(again).toEqual(first)
  })
})
