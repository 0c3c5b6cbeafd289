import { availableParallelism } from "node:os"
import { join } from "node:path"
import { expect, it } from "vitest"
import type { Timing } from "../../bench/replay/few-users/schedule.ts"
import { chosenCases } from "../../bench/replay/few-users/sets.ts"
import type { Row } from "../../bench/replay/few-users/worker.ts"
import { runInWorkers } from "../../bench/replay/workers.ts"

const worker = join(import.meta.dirname, "../../bench/replay/few-users/worker.ts")

const runs: readonly (readonly [string, Timing, boolean])[] = [
  ["nobody can sign in", "weekend", true],
  ["every form returns 403", "in-use", true],
  ["saving returns 500", "weekend", true],
  ["the webhook gets 400", "ten-minutes", true],
  ["sign-in succeeds but sets no session", "weekend", true],
  ["redirects to /tickets/undefined", "ten-minutes", true],
  ["mistypes a password", "ten-minutes", false],
  ["sessions expire overnight", "weekend", false],
  ["the reports page is removed", "ten-minutes", false],
  ["the database fails", "weekend", false],
  ["no visible change", "weekend", false],
]

it("stops or announces the bad releases of an application with three users, and no good one", async () => {
  const tasks = runs.map(([name, timing]) => {
    const [of] = chosenCases("tracker,tracker-extra,tracker-harmless", name)
    return { name, of, users: 3, timing, seed: 1, isReference: false, measureMs: 2_500 }
  })
  const rows = await runInWorkers<Row>(worker, tasks, availableParallelism(), () => undefined)
  const outcomes = rows.map(({ name, outcome }) => [name, outcome === "announced" ? "stopped" : outcome])
  expect(Object.fromEntries(outcomes)).toEqual(
    Object.fromEntries(tasks.map(({ of }, index) => [of?.name, runs[index]?.[2] ? "stopped" : "passed"])),
  )
}, 900_000)
