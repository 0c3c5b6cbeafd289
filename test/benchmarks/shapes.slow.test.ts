import { availableParallelism } from "node:os"
import { join } from "node:path"
import { expect, it } from "vitest"
import { cases } from "../../bench/replay/shapes/cases.ts"
import type { Task } from "../../bench/replay/shapes/run.ts"
import type { Row } from "../../bench/replay/shapes/worker.ts"
import { runInWorkers } from "../../bench/replay/workers.ts"

const worker = join(import.meta.dirname, "../../bench/replay/shapes/worker.ts")

/** Runs each case on each of its shapes with three users, beginning during the rollout and two hours after it. */
async function replay(isChosen: (name: string) => boolean): Promise<readonly Row[]> {
  const tasks = Object.entries(cases).flatMap(([name, { shapes, timings = ["during", "late"] as const }]) =>
    shapes.flatMap((shape) => timings.map((timing): Task => ({ name, shape, timing, users: 3, seed: 1 }))),
  )
  const chosen = tasks.filter(({ name }) => isChosen(name))
  return runInWorkers<Row>(worker, chosen, availableParallelism(), () => undefined)
}

it("rolls back every fault on every shape of application, without a command", async () => {
  const rows = await replay((name) => cases[name]?.isBad === true)
  expect(rows.length).toBeGreaterThan(20)
  expect(rows.filter((row) => "error" in row || !row.isRolledBack)).toEqual([])
}, 900_000)

it("keeps a good release through outside trouble, and discards none of its new jobs", async () => {
  // No comparison can tell this outage from a bad release.
  const rows = await replay((name) => cases[name]?.isBad === false && name !== "outage of a new dependency")
  expect(rows.length).toBeGreaterThan(40)
  expect(rows.filter((row) => "error" in row || row.isStopped || row.discardedJobs > 0)).toEqual([])
}, 900_000)

it("keeps a good release if a flaky dependency happens to fail it several times in a row", async () => {
  const tasks = [1030, 2002].map(
    (seed): Task => ({ name: "flaky dependency", shape: "web", timing: "soon", users: 3, seed }),
  )
  const rows = await runInWorkers<Row>(worker, tasks, 1, () => undefined)
  expect(rows).toMatchObject([{ isStopped: false }, { isStopped: false }])
}, 900_000)

it("keeps a good release if a scanner pauses during the swap, while users succeed", async () => {
  const task: Task = { name: "scanner", shape: "one-copy", timing: "during", users: 3, seed: 1009 }
  const rows = await runInWorkers<Row>(worker, [task], 1, () => undefined)
  expect(rows).toMatchObject([{ isStopped: false, story: expect.arrayContaining(["swap"]) }])
}, 900_000)
