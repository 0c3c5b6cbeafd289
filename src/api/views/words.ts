import { describeExternal } from "../../core/external/describe.ts"
import { type ConfigChange, changedKeys } from "../../core/model/configuration.ts"
import { formatDuration } from "../../core/model/durations.ts"
import { shortCommit } from "../../core/model/ids.ts"
import { unreachable } from "../../core/model/unreachable.ts"
import { verdictLabels } from "../../core/model/verdict.ts"
import type { Event } from "../../core/state/events.ts"
import { holdTitle } from "../../core/status/rollout-state.ts"
import { causeLabels, experimentLabels } from "../../core/status/suspicions.ts"
import { percent } from "../../core/status/text.ts"
import { describeDeclarationEvent } from "./declarations.ts"
import { describeServiceEvent, describeTestRestore } from "./services.ts"
import { describeSource } from "./source.ts"

/** An event as a line of a timeline. */
export function titleOf(event: Event): string {
  switch (event.type) {
    case "app-added":
      return `Application added from ${event.source.url}`
    case "app-renamed":
      return `Renamed to ${event.name}`
    case "source-changed":
      return `Source changed to ${describeSource(event.source)}`
    case "preview-password-changed":
      return "The password of the preview changed"
    case "source-read":
      return "The new source was read"
    case "checks-reported":
      return `Required checks of ${shortCommit(event.commit)} reported`
    case "app-protected":
    case "analysis-started":
    case "analysis-progressed":
    case "analysis-ended":
    case "analysis-rollback":
      return describeExternal(event)
    case "service-declared":
    case "service-applied":
    case "service-retired":
    case "service-reported":
    case "service-data-changed":
    case "data-switch-advanced":
      return describeServiceEvent(event)
    case "backup-tested":
      return describeTestRestore(event.test)
    case "app-removed":
      return "Application removed: closing its routes and stopping its instances"
    case "app-cleared":
      return "All instances stopped"
    case "region-removed":
      return `Region ${event.region} removed: closing its route and stopping its instances`
    case "override-granted":
      return `Locks and freezes${event.region === undefined ? "" : ` of ${event.region}`} overridden until ${new Date(event.until).toISOString()}: ${event.reason}`
    case "addresses-served":
      return `The router serves the changed addresses of ${event.region}`
    case "addresses-withdrawn":
      return `No longer served in ${event.region}: ${event.addresses.join(", ")}`
    case "app-shared":
      return `${event.other} may ${event.isShared ? "" : "no longer "}forward paths to this application`
    case "app-paused":
      return "Paused"
    case "servers-ahead":
      return `The servers are ahead of the journal: ${event.seen.join(", ")}`
    case "app-resumed":
      return "Resumed"
    case "commit-found":
      return `Commit ${shortCommit(event.commit)} "${event.subject}"`
    case "commit-refused":
      return `Commit ${shortCommit(event.commit)} rejected: ${event.problems[0] ?? ""}`
    case "commit-superseded":
      return `Commit ${shortCommit(event.commit)} superseded by ${shortCommit(event.supersededBy)}`
    case "commit-chosen":
      return `Commit ${shortCommit(event.commit)} selected for deployment`
    case "build-started":
      return `${event.rebuilds === undefined ? "Build" : "Rebuild"} of ${shortCommit(event.commit)} started`
    case "build-succeeded":
      return `Built ${shortCommit(event.commit)} as ${event.digest.slice(0, 19)}`
    case "build-failed":
      return `Build of ${shortCommit(event.commit)} failed`
    case "configuration-changed":
      if (event.reverts) return `Configuration ${event.version} reverts ${changedKeys(event.changes)}`
      return `Configuration ${event.version}: ${event.changes.map(describeChange).join(", ")}`
    case "configuration-applied":
      return `Configuration ${event.version} applied to ${shortCommit(event.release.of)}`
    case "release-selected":
      return `Release ${shortCommit(event.release)} selected`
    case "restore-requested":
      return `Rollback of ${event.region} to ${event.restore ? shortCommit(event.restore.release) : "its stable release"} requested`
    case "schedule-assigned":
      return `Command ${event.name} scheduled for ${event.when} on ${event.server} in ${event.region}`
    case "schedule-removed":
      return `Command ${event.name} is no longer scheduled in ${event.region}`
    case "schedule-ran": {
      const counts =
        event.passed + event.failed > 1 ? ` (${event.passed} runs succeeded and ${event.failed} failed)` : ""
      return `Scheduled command ${event.name} ${event.failure ? "failed" : "succeeded"} in ${event.region}${counts}`
    }
    case "run-started":
      return `Command ${event.job} started on ${shortCommit(event.release)} in ${event.region}: ${event.command}`
    case "run-ended":
      return `Command ${event.job} ${"exitCode" in event.result ? `exited with code ${event.result.exitCode}` : `failed: ${event.result.failure}`}`
    case "process-unchecked":
      return `Process ${event.process} is stopped and not checked`
    case "scaled":
      return `Scaled ${event.process} to ${event.size} in ${event.region}`
    case "maintenance-started":
      return `Maintenance started in ${event.region}`
    case "maintenance-ended":
      return `Maintenance ended in ${event.region}`
    case "release-command-started":
      return `Release command started on ${event.server}`
    case "release-command-interrupted":
      return "Stopping the release command before it has finished"
    case "release-command-skipped":
      return "Release command skipped"
    case "release-command-ended":
      return `Release command ${event.failure === undefined ? "succeeded" : "failed"}`
    case "rollout-expedited":
      return "The remaining steps are merged into one, because the baseline is failing"
    case "commits-withdrawn":
      return `Removed from the branch: ${event.commits.map(shortCommit).join(", ")}`
    case "commits-returned":
      return `On the branch again: ${event.commits.map(shortCommit).join(", ")}`
    case "exploration-started":
      return `Exploration started, beside ${shortCommit(event.baseline ?? "")}`
    case "exploration-ended":
      return event.result.kind === "explored" ? "Explored" : "Not explored"
    case "lost-artifacts-reported":
      return `Retained images that are missing on ${event.server}: ${event.digests.length}`
    case "artifact-recovery-started":
      return `Recovering the image of ${shortCommit(event.recovery.release)}`
    case "artifact-recovered":
      return `The image of ${shortCommit(event.release)} ${event.rebuilt ? "was built again" : "is back"}`
    case "artifact-recovery-failed":
      return `The image of ${shortCommit(event.release)} could not be recovered`
    case "data-folders-reported":
    case "declarations-compared":
    case "data-left-behind":
    case "region-move-advanced":
    case "region-renamed":
    case "region-move-ended":
      return describeDeclarationEvent(event)
    case "declarations-accepted":
      return "No finding of the declaration check is open"
    case "declarations-halted":
    case "exploration-halted":
    case "migration-halted":
      return "Halted"
    case "exploration-passed":
      return event.gate === "opened" ? "Waiting for approval" : "No finding of the exploration is open"
    case "migration-trial-started":
      return event.ahead ? `Migration trial started on the data of ${event.ahead}` : "Migration trial started"
    case "migration-trial-ended":
      return event.result.kind === "tried" ? "Migration tried on a copy" : "Migration not tried"
    case "pause-planned":
      return event.purpose === "cutover" ? "Cutover planned" : "Pause planned for a bridge"
    case "pause-started":
      return "Stopping the previous release for the migration"
    case "bridge-started":
      return event.bridging.step === "before" ? "Preparing bridges" : "Setting the defaults of bridges"
    case "bridge-ended":
      if (event.failure !== undefined) return "Bridging failed"
      return event.step === "before" ? "Bridges prepared" : "Bridging finished"
    case "migration-accepted":
      return "No finding of the migration trial is open"
    case "snapshot-started":
      return "Taking a snapshot of the data"
    case "snapshot-ended":
      return event.taken === undefined ? "No snapshot taken" : `Snapshot ${event.taken} taken`
    case "snapshot-restore-requested":
      return `Restore of snapshot ${event.snapshot.id} requested, ${event.inPlace ? "in place of" : "beside"} the data in ${event.region}`
    case "snapshot-restore-checked":
      return "The snapshot can be restored"
    case "writers-stopped":
      return `All instances in ${event.region} stopped`
    case "snapshot-restore-ended":
      if (event.isUncertain) return "Restore of a snapshot ended with an unknown outcome"
      return event.failure === undefined ? "Snapshot restored" : "Restore of a snapshot failed"
    case "writers-restarted":
      return `Instances in ${event.region} started again`
    case "rollout-queued":
      return event.gate && !event.explores
        ? `Waiting for approval in ${event.region}`
        : `Queued for ${event.region}`
    case "contract-held":
      return `Contract migration waiting: ${event.because}`
    case "older-pools-closed":
      return `Releases before ${event.commits.map(shortCommit).join(", ")} closed to open tabs`
    case "pools-released":
      return event.only === undefined
        ? `Standby pools released in ${event.region}`
        : `Oldest standby pool released in ${event.region}`
    case "gate-approved":
      return event.signedIn ? "Approved by a signed-in user" : "Approved"
    case "gate-rejected":
      return "Rejected"
    case "gate-expired":
      return "Approval request expired"
    case "rollout-superseded":
      return `Superseded by ${shortCommit(event.supersededBy)}`
    case "rollout-reinstated":
      return "Held again"
    case "capacity-lacking":
      return "Waiting for capacity"
    case "rollout-started":
      return "Rollout started"
    case "provisioning-started":
      return `Starting instances for step ${event.step + 1}`
    case "verifying-started":
      return event.tests.length > 0 ? "Tests started" : "No tests to run"
    case "test-repeated":
      return "Retrying a failed test"
    case "test-passed":
      return "Test passed"
    case "test-failed":
      return `Test failed: ${event.because}`
    case "hook-called":
      return `Hook ${event.hook} called${event.attempt > 1 ? " again" : ""}`
    case "hook-responded":
      return `Hook ${event.hook} ${event.passed ? "passed" : `failed: ${event.because ?? ""}`}`
    case "mirroring-started":
      return `Mirroring read-only requests from ${event.from}`
    case "mirroring-skipped":
      return `Mirroring skipped: ${event.because}`
    case "step-started":
      return `Shifting traffic to ${percent(event.weight)}`
    case "step-reached":
      return "The router acknowledged the weight"
    case "evaluated":
      return `Check ${event.evaluation.number}: ${event.evaluation.verdicts.map((v) => `${v.metric} ${verdictLabels[v.kind]}`).join(", ") || "nothing to compare"}`
    case "window-extended":
      return "Analysis extended: not enough evidence yet"
    case "held":
      return event.hold.why === "halted" ? "Halted" : `${holdTitle(event.hold)}: ${event.hold.because}`
    case "hold-ended":
      return event.declined ? `Proposed ${event.declined.action} declined` : "Rollout resumed"
    case "experiment-started":
      return `Experiment: ${experimentLabels[event.experiment]}`
    case "harm-reported":
      return `Worse than before the release: ${causeLabels[event.cause]}`
    case "errors-announced":
      return "New error announced"
    case "repeat-started":
      return "Repeating a failed request"
    case "repeat-ended":
      return "Repeats ended"
    case "diversion-widened":
      return "Experiment widened"
    case "suspicion-ended":
      return event.dismissed ? "Suspicion dismissed" : "Suspicion ended"
    case "bake-started":
      return "All steps completed; bake started"
    case "rollout-succeeded":
      return event.stopgap ? "Live until a newer release replaces it" : "Succeeded"
    case "abort-started":
      return event.then === "rolled-back" ? "Rolling back" : "Stopping"
    case "weight-returned":
      return "All traffic is back on the previous release"
    case "rolled-back":
      return "Rolled back"
    case "rollout-failed":
      return "Failed before receiving traffic"
    case "rollout-not-proven":
      return "Inconclusive: traffic is back on the previous release"
    case "rollout-cancelled":
      return "Cancelled"
    case "rollback-failed":
      return "The rollback failed"
    case "locked":
      return "Locked: new rollouts are blocked"
    case "unlocked":
      return "Unlocked"
    case "bisection-started":
      return "Bisection started"
    case "bisection-narrowed":
      return `${shortCommit(event.commit)} ${event.was === "skipped" ? "could not be tested" : `is ${event.was}`}`
    case "bisection-ended":
      return event.fault
        ? `Bisection found the faulty commit ${shortCommit(event.fault)}`
        : "Bisection ended without a result"
    case "incident-reported":
      if (event.finding === "other") return `Rollout ${event.rollout} was not the cause`
      return event.finding === "false-alarm"
        ? `Rollout ${event.rollout} confirmed as good`
        : `Incident reported for rollout ${event.rollout}`
    case "automation-changed":
      return event.automatic ? `${event.action} is now automatic` : `${event.action} requires approval again`
    case "quarantined":
      return `${shortCommit(event.release)} quarantined`
    case "responses-accepted":
      return `Changes accepted: ${event.paths.join(", ")}`
    case "responses-withdrawn":
      return `No longer accepted: ${event.paths.join(", ")}`
    case "quarantine-lifted":
      return `Quarantine of ${shortCommit(event.release)} lifted`
    case "server-left":
      if (event.lost !== undefined) return `Server ${event.server} is unreachable`
      return event.drained === undefined
        ? `Server ${event.server} is available`
        : `Server ${event.server} is drained`
    case "instance-requested":
      return `Instance ${event.instance} ${event.group ? "created" : "requested"}`
    case "platform-observed":
      return `Server ${event.server} ${event.managesGroups ? "manages" : "no longer manages"} groups of instances`
    case "group-requested":
      return `Group ${event.group} set to size ${event.size}`
    case "group-resized":
      return `Group ${event.group} autoscaled to size ${event.size}`
    case "group-retired":
      return `Group ${event.group} is draining`
    case "group-removed":
      return `Group ${event.group} removed`
    case "instance-ready":
      return `Instance ${event.instance} is healthy`
    case "instance-unready":
      return `Instance ${event.instance} is failing its health check`
    case "instance-crashed":
      if (event.restarts !== undefined && event.lost)
        return `Instance ${event.instance} was restarted with its machine`
      return `Instance ${event.instance} ${event.lost ? "was lost" : "crashed"}`
    case "crashes-excused":
      return "Its latest crashes do not count against the release"
    case "instance-modified":
      return modifiedInWords(event)
    case "instance-condemned":
      return `Instance ${event.instance} will be replaced`
    case "instance-retired":
      return `Instance ${event.instance} is draining`
    case "instance-released":
      return `Instance ${event.instance} released by the router`
    case "instance-stopped":
      return `Instance ${event.instance} stopped`
    case "drill-started":
      return `Drill ${event.drill}: starting a temporary copy of ${event.region}`
    case "drill-ready":
      return `Drill ${event.drill}: instances are healthy`
    case "drill-test-ended":
      return `Drill ${event.drill}: test ${event.passed ? "passed" : "failed"}`
    case "drill-ended":
      return `Drill ${event.result.number} of ${event.result.region} ${event.result.kind === "gave-way" ? "cancelled" : event.result.kind}`
    case "drill-cleared":
      return `Drill ${event.drill}: temporary instances removed`
    case "failure-planned":
      return event.kind === "age"
        ? `Instance ${event.instance} reached its maximum age and is being replaced`
        : `Planned failure: stopping instance ${event.instance}`
    case "failure-passed":
      return event.full
        ? `Full capacity restored in ${event.region} after ${formatDuration(event.tookMs)}`
        : `The planned failure in ${event.region} was interrupted by a new release`
    case "strength-missing":
      return `${event.region} has not recovered from a planned failure: ${event.ready} of ${event.size} instances ready`
    case "certificate-failing":
      return event.until === undefined
        ? `${event.host} has no certificate`
        : `The certificate for ${event.host} expires on ${new Date(event.until).toISOString().slice(0, 10)}`
    case "alert-raised":
      return `Alert: ${event.alert.state}`
    case "alert-ended":
      return `Alert ended: ${event.alert.state}`
    case "certificate-mended":
      return `The certificate problem for ${event.host} is resolved`
    case "weights-observed":
      return `Weights in ${event.region}: ${
        Object.entries(event.weights)
          .map(([pool, weight]) => `r${pool} ${weight}%`)
          .join(", ") || "none"
      }`
    default:
      return unreachable(event)
  }
}

/** A configuration change in a few words, without the values of secrets. */
export function describeChange({ key, region, value }: ConfigChange): string {
  const where = region === undefined ? "" : ` in ${region}`
  if (value === undefined) return `${key} removed${where}`
  return "plain" in value ? `${key}=${shortened(value.plain)}${where}` : `secret ${key} set${where}`
}

const longestShown = 60
const shortened = (text: string): string =>
  text.length > longestShown ? `${text.slice(0, longestShown)}…` : text

function modifiedInWords(event: Extract<Event, { type: "instance-modified" }>): string {
  const found = event.differences.map(({ path, what }) => `${path} ${what}`).join(", ")
  return event.differences.every(({ what }) => what === "written")
    ? `Instance ${event.instance} wrote files outside its own directory: ${found}`
    : `Instance ${event.instance} was modified${event.stays ? " and keeps running" : ""}: ${found}`
}
