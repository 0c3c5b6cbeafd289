import { expect, it } from "vitest"
import { copyPolicy } from "../../config/release-command.ts"
import { oneRegion, served } from "../../testing/core-scenarios.ts"
import { migrationFinding } from "../migration/effects-on-data.ts"
import { statusOf } from "../status/status.ts"

it.each(["db/migrate/irreversible", "sql/drop"])("a pinned trial halts the deletion in %s", (file) => {
  const world = served(oneRegion())
  const copy = { ...copyPolicy({}, []), pinned: true } as const
  const migrations = { paths: ["sql/*"], contract: ["sql/drop"], shared: [] }
  const releaseCommand = { command: "migrate", timeout: 60_000, copy }
  world.push("b2", oneRegion({ releaseCommand, migrations }), [file])
  world.settle()
  const findings = [migrationFinding("data", "orders", "would delete 2 of 2 rows of orders")]
  const lists = { findings, changes: [], gaps: [], untouched: [] }
  const job = world.state.rollouts[2]?.migrationTrial?.job?.id ?? ""
  world.dispatch({ type: "job-ended", job, outcome: { kind: "tried", compatibility: "unknown", ...lists } })
  expect(statusOf({ app: world.state, conditions: [], at: world.now }).name).toBe("Halted")
})
