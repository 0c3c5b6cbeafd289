import { type Mutant, mutantsOf } from "./mutant.ts"

/** Mutants of the rules for shared harm, late faults and default rollouts. Only their directed scenarios have a history. */
export const historyMutants: readonly Mutant[] = [
  ...mutantsOf("src/core/watch/follow-watch.ts", {
    "history: an experiment starts during maintenance": [
      "region.maintenance || isHeldForOutage(rollout) || since !==",
      "since !==",
      { scenario: "a release fails late during maintenance" },
    ],
    "history: a late fault is ignored": [
      "handleLateFault(draft, rollout, assessment)",
      "return",
      { scenario: "a release fails after its rollout" },
    ],
  }),
  ...mutantsOf("src/core/evolve/evolve-crashes.ts", {
    "history: the count of crashes starts again after a minute of uptime": [
      "[...earlierRounds, at]",
      "[...(ranStably ? [] : earlierRounds), at]",
      { scenario: "a release crashes every two minutes" },
    ],
  }),
  ...mutantsOf("src/core/rollout/supersede.ts", {
    "way out: a halted irreversible release blocks its fix": [
      "if (newer === undefined || !(isStuck(rollout) || isInDoubt(rollout))) return",
      "return",
      { scenario: "a fix follows a halted irreversible release" },
    ],
    "way out: a halted irreversible release gets all users before its fix": [
      "return sharesRoute(draft, rollout)",
      "return sharesRoute(draft, rollout) && false",
      { scenario: "a fix follows a halted irreversible release" },
    ],
  }),
  ...mutantsOf("src/core/status/restrictions.ts", {
    "way out: the status of a lock lacks its command": [
      'commandLine(app, { type: "unlock",',
      'commandLine(app, { type: "pause",',
      { scenario: "a fix follows a halted irreversible release" },
    ],
  }),
  ...mutantsOf("src/core/watch/suspicions.ts", {
    "history: experiments are not limited": [
      ">= maxExperiments",
      ">= 100 * maxExperiments",
      { scenario: "five outages follow a rollout" },
    ],
  }),
  ...mutantsOf("src/core/watch/shared-harm.ts", {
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
  ...mutantsOf("src/core/releases/return-rule.ts", {
    "defaults: a revoked key returns": [
      "return keys.length > 0",
      "return keys.length < 0",
      { scenario: "a client keeps sending a revoked key" },
    ],
    "defaults: only the commit of a hotfix closes older releases": [
      "(contains(app, newer.release, one) &&",
      "(false &&",
      { scenario: "a later commit carries a hotfix" },
    ],
    "defaults: an undeclared migration is taken to be compatible": [
      "!declaresMigrations(rollout.policy) &&",
      "false &&",
      { scenario: "errors follow an undeclared migration" },
    ],
  }),
  ...mutantsOf("src/core/rollout/failing-baseline.ts", {
    "defaults: failing probes skip steps": [
      "const isGone = baselineIsGone(",
      "const isGone = baselineFailsProbes(",
      { scenario: "the baseline fails only its probes" },
    ],
  }),
  ...mutantsOf("src/engine/analysis/rehearsal-run.ts", {
    "defaults: failing probes skip the rehearsal": [
      ', ...of(previous, "unready")',
      "",
      { scenario: "the baseline fails only its probes" },
    ],
  }),
  ...mutantsOf("src/core/instances/hung-instances.ts", {
    "defaults: a hung instance stays": ["dueAt <= draft.at", "false", { scenario: "an instance hangs" }],
  }),
  ...mutantsOf("src/core/rollout/supersede.ts", {
    "history: a fix waits behind a hold for harm": [
      "awaitsRecovery(phase.hold))",
      '(awaitsRecovery(phase.hold) && phase.hold.why !== "shared-harm"))',
      { scenario: "a fix arrives while a migration does harm" },
    ],
  }),
]
