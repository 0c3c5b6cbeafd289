import { type Mutant, mutantsOf } from "./mutant.ts"

/** Mutants of the rules for shared harm and late faults. Only their directed scenarios have a history. */
export const historyMutants: readonly Mutant[] = [
  ...mutantsOf("src/core/analysis/follow-watch.ts", {
    "history: an experiment starts during maintenance": [
      "region.maintenance || since !==",
      "since !==",
      { scenario: "a release fails late during maintenance" },
    ],
    "history: a late fault is ignored": [
      "handleLateFault(draft, rollout, assessment)",
      "return",
      { scenario: "a release fails after its rollout" },
    ],
  }),
  ...mutantsOf("src/core/analysis/suspicions.ts", {
    "history: experiments are not limited": [
      ">= maxExperiments",
      ">= 100 * maxExperiments",
      { scenario: "five outages follow a rollout" },
    ],
  }),
  ...mutantsOf("src/core/analysis/shared-harm.ts", {
    "history: one recovery is taken for proof": [
      "if (remedy) {",
      "if (remedy || step) {",
      { scenario: "an outage ends during a withdrawal" },
    ],
    "history: a hold outlasts the outage": [
      'return carryOn(draft, rollout, "the region has recovered")',
      "return",
      { scenario: "an outage outlasts a shutdown" },
    ],
  }),
  ...mutantsOf("src/core/instances/experiment-traffic.ts", {
    "history: the kept pool keeps its slice after a report": [
      'stable?.suspicion?.step === "comparison"',
      "stable?.suspicion",
      { scenario: "an outage follows a rollout" },
    ],
  }),
  ...mutantsOf("src/core/rollout/supersede.ts", {
    "history: a fix waits behind a hold for harm": [
      "|| isHeldForHarm(rollout) ||",
      "||",
      { scenario: "a fix arrives while a migration does harm" },
    ],
  }),
]
