import { type Mutant, mutantsOf } from "./mutant.ts"

/** Searches the seeds with the file that `init` writes, if they contain all these texts. */
const inDefaults = (...needs: readonly string[]): Pick<Mutant, "usesDefaults" | "needs"> => ({
  usesDefaults: true,
  needs,
})

/** Mutants of the rules for services, findings, rotations, snapshots and restores. */
export const dataMutants: readonly Mutant[] = [
  ...mutantsOf("src/core/state/service-usage.ts", {
    "services: a removal deletes the storage of any application": [
      "service.isPreview && app.removed",
      "app.removed",
      { needs: ['"service"', '"order":"remove"'] },
    ],
    "services: one that no pool uses is stopped": [
      "!isRetired || isInUse(app, service)",
      "isInUse(app, service)",
      { needs: ['"service"'] },
    ],
  }),
  ...mutantsOf("src/core/operations/services.ts", {
    "services: a release changes one that has data": [
      "known?.hasData && !known.isPreview",
      "false",
      { needs: ["postgresql:18"] },
    ],
  }),
  ...mutantsOf("src/core/rollout/try-migration.ts", {
    "data: a finding of a trial halts nothing": [
      "if (open[0] &&",
      "if (false &&",
      inDefaults('"destructive"'),
    ],
    "data: a rotation waits for its trial as long as a commit does": [
      "keepsCommit(state, rollout) ? configurationCopyTime : time",
      "time",
      { scenario: "the trial for a database secret never ends" },
    ],
  }),
  ...mutantsOf("src/core/rollout/explore.ts", {
    "data: a finding of an exploration halts nothing": [
      "if (open[0] && !isHotfix(draft.state, commitOf(rollout.release)))",
      "if (false)",
      inDefaults("loses-input"),
    ],
  }),
  ...mutantsOf("src/core/releases/migration-trial.ts", {
    "data: a migration runs with neither a trial nor a snapshot": [
      "if (failure === undefined) return []",
      "return []",
      inDefaults('"snapshot":["failed"'),
    ],
    "data: a trial that fails refutes an earlier finding": [
      "[...earlier, ...missing]",
      "[...missing]",
      { scenario: "the trial of a halted commit fails after a rotation" },
    ],
  }),
  ...mutantsOf("src/core/rollout/release-command.ts", {
    "data: a new commit skips its release command like a configuration change": [
      "keepsCommit(app, rollout) && wouldDelayConfiguration(",
      "wouldDelayConfiguration(",
      inDefaults('"copies"'),
    ],
  }),
  ...mutantsOf("src/core/operations/configuration-first.ts", {
    "data: a rotation joins the commit that is halted": [
      "if (!base || (active",
      "if (true || (active",
      inDefaults('"rotate-secret"', '"halted"'),
    ],
  }),
  ...mutantsOf("src/core/operations/restore-snapshot.ts", {
    "data: maintenance ends after a failed restore": [
      "result.failure !== undefined && !result.isUnchanged",
      "false",
      inDefaults('"restore-snapshot":["unknown"'),
    ],
    "data: a restore does not wait for the instances": [
      "!hasInstances &&",
      "",
      inDefaults("restore-in-place"),
    ],
    "data: a restore continues after its check has refused it": [
      'if (restore.step === "checking" && outcome.kind === "passed" && obstacle === undefined)',
      'if (restore.step === "checking" && obstacle === undefined)',
      inDefaults('"restore-check":["failed"'),
    ],
    "data: a restore ends the maintenance of an operator": [
      "if (isOwn &&",
      "if (restore.endsMaintenance &&",
      { scenario: "an operator acts while a restore is writing" },
    ],
    "data: a region opens with a release that has not served its data": [
      "|| isMismatched",
      "|| releaseFor(state, restore.snapshot)",
      { scenario: "the data of a failed restore is restored" },
    ],
    "data: the data that a failed restore has left belongs to the serving release": [
      "!isUnknown &&",
      "",
      { scenario: "the data of a failed restore is restored" },
    ],
  }),
  ...mutantsOf("src/core/state/data-jobs.ts", {
    "data: instances stop during the check": [
      '  restore.step !== "checking" &&\n',
      "",
      inDefaults("restore-in-place"),
    ],
    "data: instances start again after an unknown outcome": [
      "uncertainRestore !== undefined",
      "false",
      inDefaults('"restore-snapshot":["partial"'),
    ],
  }),
  ...mutantsOf("src/core/operations/scheduled-commands.ts", {
    "data: a restore does not wait for a scheduled command in transit": [
      "at < closedAt + inTransit",
      "false",
      { scenario: "a scheduled command is on its way when a restore begins" },
    ],
  }),
  ...mutantsOf("src/core/commands.ts", {
    "data: a one-off command starts during a restore": [
      '  "run",\n',
      "",
      { scenario: "an operator acts while a restore is writing" },
    ],
  }),
  ...mutantsOf("src/core/releases/return-rule.ts", {
    "data: open tabs reach the previous release after an unknown trial": [
      '"open-tabs": ["secret", "hotfix", "irreversible", "other-database", "doubted-data"]',
      '"open-tabs": ["secret", "hotfix", "irreversible"]',
      inDefaults('"migration":"unknown"'),
    ],
    "data: clients are diverted to the previous release after an unknown trial": [
      '"after-rollout": ["secret", "hotfix", "irreversible", "other-database", "unknown-data"]',
      '"after-rollout": ["secret", "hotfix", "irreversible"]',
      { scenario: "clients return after an unknown trial" },
    ],
  }),
  ...mutantsOf("src/core/rollout/pause.ts", {
    "data: a migration does not wait for its region to pause": [
      "if (!isPausing(app, rollout)) return false",
      "return false",
      inDefaults('"migration":"compatible"'),
    ],
  }),
]
