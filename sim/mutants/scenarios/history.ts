import { withAdvisedOperator } from "../../advised-operator.ts"
import { watchedWorld } from "../../edge-cases.ts"
import { defaultWorld, stories } from "../../generate-defaults.ts"
import { referenceAt } from "../../generate-history.ts"
import type { ScenarioEvent } from "../../scenario.ts"
import type { DirectedScenario } from "../directed-scenario.ts"

const outage = (after: number, forMs: number): ScenarioEvent => ({
  at: referenceAt + after,
  kind: "sick-world",
  forMs,
})

/** Worlds in which regions are compared with their history. */
export const historyScenarios = {
  "a release fails after its rollout": { scenario: watchedWorld("fails-late") },
  "a release fails late during maintenance": {
    scenario: watchedWorld("fails-late", [
      { at: referenceAt + 150_000, kind: "operator", order: "maintenance", pick: 0 },
      { at: referenceAt + 400_000, kind: "router-restart" },
    ]),
  },
  "an outage ends during a withdrawal": { scenario: watchedWorld("good", [outage(15_000, 80_000)]) },
  "an outage outlasts a shutdown": { scenario: watchedWorld("good", [outage(15_000, 360_000)]) },
  "an outage follows a rollout": { scenario: watchedWorld("good", [outage(120_000, 200_000)]) },
  "five outages follow a rollout": {
    scenario: watchedWorld(
      "good",
      Array.from({ length: 5 }, (_, i) => outage(100_000 + i * 700_000, 65_000)),
      { history: { errorRate: 0.33, watch: 3_600_000 } },
    ),
  },
  "a fix arrives while a migration does harm": {
    scenario: watchedWorld("harmful-migration", [], {
      releases: [
        { at: 0, nature: "good", irreversible: false },
        { at: referenceAt, nature: "harmful-migration", irreversible: false },
        { at: referenceAt + 100_000, nature: "good", irreversible: false },
      ],
    }),
  },
  "a client keeps sending a revoked key": { scenario: defaultWorld(stories.rotation()) },
  "a later commit carries a hotfix": { scenario: defaultWorld(stories.carriedHotfix()) },
  "errors follow an undeclared migration": {
    scenario: defaultWorld(stories.lateErrors(), { init: { traits: ["migrates"], requestsPerSecond: 20 } }),
  },
  "the baseline fails only its probes": { scenario: defaultWorld(stories.failingProbes("good")) },
  "a release crashes every two minutes": {
    scenario: defaultWorld(stories.release("crashes-later"), { init: { traits: [], requestsPerSecond: 2 } }),
  },
  "a fix follows a halted irreversible release": {
    scenario: withAdvisedOperator({
      ...defaultWorld(stories.irreversible("errors")),
      calmFrom: referenceAt + 200_000,
    }),
  },
  "an instance hangs": {
    scenario: defaultWorld({
      releases: [],
      happenings: [{ at: referenceAt, kind: "instance-hang", pick: 1 }],
    }),
  },
} satisfies Readonly<Record<string, DirectedScenario>>
