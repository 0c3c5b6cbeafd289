/** One cause of a state. The manual has a row for each. */
export type Meaning = {
  readonly means: string
  /** The page of the manual that explains it. */
  readonly see?: string
}

type Meanings = Readonly<Record<string, readonly Meaning[]>>

const usersAffected = {
  Down: [
    {
      means: "A production region has no healthy instance, and no request is known to succeed",
      see: "docs/operate/troubleshooting.md#hung-instances",
    },
  ],
  "Service down": [
    { means: "A service of the serving release is restarting or has failed", see: "docs/deploy/services.md" },
  ],
  "Crash loop": [
    {
      means: "A process keeps crashing",
      see: "docs/operate/troubleshooting.md#an-application-does-not-start",
    },
  ],
  Errors: [
    { means: "Requests are failing, or the router turns users away" },
    {
      means: "A region has no listener, or a host name has no certificate",
      see: "docs/deploy/host-names.md",
    },
  ],
  "Rolling back": [
    { means: "Traffic is returning to an earlier release", see: "docs/operate/rolling-back.md" },
  ],
  "Restoring data": [
    {
      means: "An administrator is restoring a snapshot, or replacing the data of a service",
      see: "docs/operate/get-your-data-back.md",
    },
  ],
  "Restore failed": [
    {
      means:
        "A restore failed and may have changed the data, or the release does not work with the restored data. The region stays stopped",
      see: "docs/operate/get-your-data-back.md",
    },
  ],
  "Moving data": [{ means: "A region is being renamed with its data", see: "docs/deploy/losses.md" }],
  Maintenance: [
    {
      means: "The router serves a 503 page at an operator's request",
      see: "docs/operate/emergencies.md#maintenance-mode",
    },
  ],
  "Being removed": [{ means: "An operator is removing the application" }],
  Removed: [{ means: "An operator has removed the application" }],
} satisfies Meanings

const blockers = "docs/operate/troubleshooting.md#blockers"

const releaseStopped = {
  Locked: [{ means: "A failure or an operator has locked deployments", see: blockers }],
  Halted: [
    {
      means: "A rollout has lost its traffic, or has not started, because of a finding that may be intended",
      see: "docs/analysis/intended-changes.md",
    },
  ],
  "Needs a decision": [
    { means: "A gate or a proposal waits for an operator, or a metric has had no data for too long" },
  ],
  Investigating: [
    {
      means: "A region or an endpoint is worse than before the latest release, and an experiment is running",
      see: "docs/analysis/watching.md",
    },
  ],
  Held: [
    { means: "A rollout or a build waits for something that the status names, such as capacity or a hook" },
    {
      means: "The application's new source does not contain the live commit",
      see: "docs/deploy/repositories.md#change-the-source",
    },
    {
      means: "A backup was restored, and the servers run newer releases than it knows",
      see: "docs/operate/backup-and-restore.md",
    },
  ],
  Stalled: [
    { means: "A build, a test, a hook or an instance cannot proceed" },
    {
      means: "A required check is overdue, or the Git host cannot be read",
      see: "docs/deploy/git-hosts.md#wait-for-ci",
    },
  ],
  Paused: [{ means: "An operator has paused the application", see: blockers }],
  Suspended: [{ means: "The kill switch is set, or the journal cannot be read, as after a downgrade" }],
  "Rollback failed": [{ means: "The traffic could not be returned in time" }],
  "Routing failed": [
    { means: "A router rejects the routes of a rollout, for example because a port is in use" },
  ],
  "Disk full": [
    {
      means: "The disk is too full for new builds, rollouts and backups, or for any write at all",
      see: "docs/operate/capacity-and-cost.md#disk-space",
    },
  ],
} satisfies Meanings

const commitNotDeployed = {
  Refused: [{ means: "The commit's `immunity.yaml` is invalid, or bypasses a pin" }],
  "Build failed": [
    { means: "The build failed or timed out. One that downloads packages needs `build.network: allowed`" },
  ],
  "Checks failed": [
    {
      means: "A required check failed, or was skipped or cancelled",
      see: "docs/deploy/git-hosts.md#wait-for-ci",
    },
  ],
  Inconclusive: [
    {
      means: "There was too little evidence, and the possible harm was not small",
      see: "docs/concepts/analysis.md#too-little-traffic-to-tell",
    },
  ],
  Blocked: [{ means: "The release has failed, and is quarantined", see: blockers }],
} satisfies Meanings

const needsAttention = {
  Degraded: [
    {
      means: "A region or an endpoint is worse than before the latest release, and was not rolled back",
      see: "docs/analysis/watching.md",
    },
    {
      means: "The live release has an error or a crash that no earlier release has had",
      see: "docs/analysis/watching.md#new-errors-and-crashes",
    },
    { means: "Health checks fail, although requests succeed" },
    { means: "The repository cannot be read" },
    { means: "A server, a router or an instance has a problem, and no request is known to fail" },
    {
      means: "A worker did not exit in time, and was killed",
      see: "docs/operate/troubleshooting.md#cut-responses-and-killed-workers",
    },
    {
      means: "The requests of a single client keep failing",
      see: "docs/operate/troubleshooting.md#one-misbehaving-client",
    },
  ],
  "Data at risk": [
    {
      means: "An instance has written files that are not kept, or a removed one has left a copy of them",
      see: "docs/deploy/data-folders.md#files-that-are-not-kept",
    },
  ],
  "Backup failed": [
    {
      means: "A backup or its test restore failed, or a backup is overdue",
      see: "docs/operate/backup-and-restore.md",
    },
  ],
  Unprotected: [
    {
      means: "A migration trial, a snapshot or its restore cannot work in a region",
      see: "docs/operate/troubleshooting.md#missing-protection",
    },
    {
      means: "A server has lost the image of the previous or the serving release",
      see: "docs/operate/rolling-back.md#lost-images",
    },
  ],
  "Schedule failed": [
    {
      means: "The latest run of a scheduled command failed",
      see: "docs/deploy/processes.md#scheduled-commands",
    },
  ],
  "Drill failed": [
    {
      means: "A drill or a planned failure found a problem",
      see: "docs/advanced.md#planned-failures-and-drills",
    },
  ],
  Withdrawn: [{ means: "The branch no longer has the live commit, as after a force push" }],
  "Unused region": [
    { means: "A region that still runs is no longer in `immunity.yaml`", see: "docs/deploy/losses.md" },
  ],
} satisfies Meanings

const noActionNeeded = {
  Healthy: [{ means: "A release is serving production" }],
  Live: [
    {
      means: "A release is serving production, but some usual endpoints have not been used with it yet",
      see: "docs/analysis/watching.md#verification-by-use",
    },
  ],
  "No release": [{ means: "Nothing has reached production yet" }],
  "Waiting for CI": [{ means: "The commit's required checks have not finished" }],
  Building: [{ means: "A commit is being built" }],
  Queued: [{ means: "A rollout waits for its turn" }],
  Exploring: [{ means: "A browser is comparing the release with the previous one" }],
  Deploying: [{ means: "A rollout is in progress" }],
  Stopping: [{ means: "A rollout is ending without a promotion" }],
  Bisecting: [{ means: "The commits of a failed release are being tested" }],
} satisfies Meanings

const externalAnalysis = {
  "No analysis": [{ means: "Nothing has been analyzed yet", see: "docs/start/analyze.md" }],
  Analyzing: [{ means: "An analysis is in progress" }],
  Passed: [{ means: "The latest analysis found no regression" }],
  Failed: [{ means: "The latest analysis found a regression" }],
  "No data": [{ means: "The latest analysis could not read its metrics" }],
  Superseded: [{ means: "The latest analysis was replaced before it had a result" }],
} satisfies Meanings

/** Every state of an application, under the headings of the manual. A state without an entry does not compile. */
export const stateMeanings = {
  "Users are affected": usersAffected,
  "A release is stopped": releaseStopped,
  "The newest commit is not deployed": commitNotDeployed,
  "The application serves, but needs attention": needsAttention,
  "All is well, or work is in progress": noActionNeeded,
  "Another system deploys the application": externalAnalysis,
}

type KeysOfEach<T> = T extends unknown ? keyof T : never

export type ApplicationState = KeysOfEach<(typeof stateMeanings)[keyof typeof stateMeanings]>
