import { dataStories, orderAt } from "../../data-stories.ts"
import { FaultsDuring } from "../../faults.ts"
import { defaultWorld } from "../../generate-defaults.ts"
import type { InitPlan, ScenarioEvent, Story } from "../../scenario.ts"
import type { DirectedScenario } from "../directed-scenario.ts"

const worldOf = (
  story: Story,
  more: readonly ScenarioEvent[],
  init: Partial<InitPlan> = {},
): DirectedScenario => ({
  scenario: defaultWorld(
    { ...story, happenings: [...story.happenings, ...more], init: { ...story.init, ...init } },
    { sandbox: false },
  ),
})

/** A full minute, some time after the second release has succeeded. */
const dueAt = 640_000

/** Worlds with findings, snapshots and restores. */
export const dataScenarios = {
  "the trial of a halted commit fails after a rotation": worldOf(
    dataStories.migration("destructive", { "migration-trial": ["normal", "failed"] }),
    [orderAt("halted", "rotate-secret")],
  ),
  "the trial for a database secret never ends": worldOf(
    dataStories.migration("destructive", { "migration-trial": ["normal", "silent"] }),
    [orderAt("halted", "rotate-database-secret")],
  ),
  "an operator acts while a restore is writing": worldOf(dataStories.restore([], ["slow"]), [
    orderAt("writing", "run", 5_000),
    orderAt("writing", "maintenance", 10_000),
  ]),
  "the data of a failed restore is restored": worldOf(dataStories.restore([], ["partial", "unchanged"]), [
    orderAt("uncertain", "restore-in-place"),
    orderAt("uncertain", "undo-restore", 40_000),
  ]),
  "a scheduled command is on its way when a restore begins": {
    ...worldOf(
      dataStories.migration("unknown", { "restore-snapshot": ["slow"] }),
      [{ at: dueAt - 2_000, kind: "operator", order: "restore-in-place", pick: 1 }],
      { hasSchedule: true },
    ),
    faults: () => new FaultsDuring("plane1>agent.run-job", "delay", dueAt, dueAt + 20_000, 25_000),
  },
  "clients return after an unknown trial": worldOf(dataStories.brokenEndpoint("unknown", 330_000), []),
} satisfies Readonly<Record<string, DirectedScenario>>
