import { instancesFor } from "../../core/instances/schedule.ts"
import { changedKeys } from "../../core/model/configuration.ts"
import { shortCommit } from "../../core/model/ids.ts"
import type { Instant } from "../../core/model/time.ts"
import { isDeclaredIrreversible } from "../../core/releases/data-barrier.ts"
import { undoingSettings } from "../../core/releases/revert-configuration.ts"
import { evidenceToOverrule } from "../../core/rollout/overruled.ts"
import { isInterruptible } from "../../core/rollout/release-command.ts"
import { fallbackPool } from "../../core/rollout/rollback.ts"
import type { Application } from "../../core/state/application.ts"
import { nameOf } from "../../core/state/names.ts"
import { isDisplaced } from "../../core/state/places.ts"
import { proposedStop } from "../../core/state/proposal.ts"
import { type Rollout, regionPolicy, terminal } from "../../core/state/rollout.ts"
import { percent } from "../../core/status/text.ts"
import { costView } from "./cost.ts"
import { releaseCommandConsequences } from "./release-command.ts"
import { rollbackPlan } from "./rollback-plan.ts"
import { settingConsequences } from "./rollback-settings.ts"

/** The consequences of an action on a rollout, shown for confirmation. */
export function consequencesOf(app: Application, rollout: Rollout, action: string, at: Instant): string[] {
  const commit = shortCommit(rollout.release)
  const { region, phase } = rollout
  const proposed = proposedStop(rollout)?.action
  switch (action) {
    case "approve":
      if (proposed)
        return [
          `the proposed ${proposed} of ${commit} is applied, which the track record counts as agreement`,
          ...consequencesOf(app, rollout, proposed, at),
        ]
      return phase.name === "holding"
        ? [`${commit} advances to its next step in ${region}, or completes its rollout`, ...voidWhen]
        : [...goesOn(rollout, commit), ...costView(app, rollout, at).says, ...voidWhen]
    case "reject":
      if (phase.name === "queued") return [`${commit} is not deployed to ${region}; traffic is unaffected`]
      return [
        `${commit} is rolled back`,
        ...consequencesOf(app, rollout, "rollback", at),
        ...(proposed
          ? [
              `to decline the proposed ${proposed} and keep ${commit}, run instead: immunity resume ${nameOf(app)}#${rollout.number}`,
            ]
          : []),
      ]
    case "halt":
      return [
        ...trafficBack(app, rollout),
        "its instances keep running for debugging",
        ...releaseCommandConsequences(app, rollout, false, at),
        ...locks(rollout, "halt"),
      ]
    case "rollback":
      if (terminal(phase) && phase.name !== "succeeded" && !isDisplaced(app, rollout))
        return [...releaseCommandConsequences(app, rollout, isInterruptible(app, rollout, at), at)]
      return (
        fromPlan(app, rollout, at) ?? [
          ...trafficBack(app, rollout),
          ...releaseCommandConsequences(app, rollout, isInterruptible(app, rollout, at), at),
          ...elsewhere(app, rollout),
          `${commit} is quarantined: it will not be redeployed automatically`,
          ...locks(rollout, "rollback"),
          ...irreversible(app, rollout),
          ...settings(app, rollout),
          ...fileSettings(app, rollout),
        ]
      )
    case "resume":
      return [
        ...(proposed
          ? [`the proposed ${proposed} is declined, which the track record counts as disagreement`]
          : []),
        ...(phase.name === "succeeded"
          ? []
          : proposed
            ? declining(rollout, commit)
            : [`${commit} continues from its current step in ${region}, with the same analysis`]),
        ...(rollout.suspicion
          ? [
              `the suspicion is dismissed, and ${commit} is no longer rolled back for this kind of symptom in ${region}`,
            ]
          : []),
      ]
    case "bisect":
      return [
        `the commits in ${commit} are tested individually in ${region}, without live traffic`,
        "locks are unchanged, and a newer commit takes priority",
      ]
    case "retry":
      return [
        `attempt ${rollout.attempt + 1} starts in ${region} with the same artifact`,
        `${commit} is no longer quarantined`,
      ]
    default:
      return []
  }
}

function declining(rollout: Rollout, commit: string): string[] {
  const { metrics, tests } = evidenceToOverrule(rollout)
  const names = [...metrics.map(({ metric }) => metric), ...tests.map((name) => `test ${name}`)]
  return [
    `${commit} continues from its current step in ${rollout.region}, and can reach all of its users`,
    `the present findings${names.length > 0 ? ` (${names.join(", ")})` : ""} no longer stop this rollout; new or much graver harm still does`,
  ]
}

function fromPlan(app: Application, rollout: Rollout, at: Instant): string[] | undefined {
  const needsArtifact = rollout.phase.name === "succeeded" && fallbackPool(app, rollout) === undefined
  if (!needsArtifact && !isDisplaced(app, rollout)) return undefined
  const plan = rollbackPlan(app, { type: "rollback", rollout: rollout.number, reason: "plan" }, at)
  return "code" in plan ? undefined : plan.consequences
}

function settings(app: Application, rollout: Rollout): string[] {
  const changes = undoingSettings(app, rollout)
  return changes.length > 0 ? [`configuration keys that change: ${changedKeys(changes)}`] : []
}

function fileSettings(app: Application, rollout: Rollout): readonly string[] {
  const region = app.regions.find(({ stable }) => stable === rollout.number)
  const target = app.releases[app.rollouts[fallbackPool(app, rollout) ?? 0]?.release ?? ""]
  return region && target ? settingConsequences(app, region, target) : []
}

const voidWhen = ["the approval applies only to this artifact, configuration and evidence"]

function goesOn(rollout: Rollout, commit: string): string[] {
  const { region, schedule } = rollout
  const { size, servers } = regionPolicy(rollout)
  const first = schedule[0]
  const count = first ? instancesFor(first, size) : size
  const shares = schedule.map(({ weight }) => percent(weight)).join(", then ")
  return [
    `${commit} starts ${count} new instance${count === 1 ? "" : "s"} in ${region} (${servers.join(", ")})`,
    `after passing the tests, it receives ${shares} of traffic`,
    "a regression is rolled back automatically if the autonomy settings allow it",
  ]
}

const withoutOlder = ({ regions }: Application, { region, phase }: Rollout): string =>
  phase.name === "holding" && phase.hold.weight === "zero"
    ? `${region}: it no longer receives traffic; its instances stop`
    : regions.some(({ name, stable }) => name === region && stable !== undefined)
      ? `${region}: there is no previous release to roll back to, so it keeps its traffic`
      : `${region}: there is no previous release, so this region will be down until you deploy one`

function trafficBack(app: Application, rollout: Rollout): string[] {
  if (!rollout.hadTraffic) return [`${rollout.region}: it receives no traffic; its instances stop`]
  const to = fallbackPool(app, rollout)
  const release = to === undefined ? undefined : app.rollouts[to]?.release
  return release === undefined
    ? [withoutOlder(app, rollout)]
    : [`${rollout.region}: all traffic returns to ${shortCommit(release)} immediately`]
}

/** Other production regions roll back too when the policy says so. */
function elsewhere(app: Application, rollout: Rollout): string[] {
  if (rollout.policy.rollback.scope !== "production" || !regionPolicy(rollout).production) return []
  return app.regions.flatMap(({ name, stable, policy }) => {
    const there = stable === undefined ? undefined : app.rollouts[stable]
    if (name === rollout.region || !policy.production || there?.release !== rollout.release) return []
    return trafficBack(app, there)
  })
}

function locks(rollout: Rollout, on: "halt" | "rollback"): string[] {
  const { lock, app } = rollout.policy
  if (!lock.on.includes(on) || !(rollout.hadTraffic || on === "halt")) return []
  const what = { app, production: `production of ${app}`, region: rollout.region }[lock.scope]
  return [`${what} is locked: no new rollout starts until an operator releases the lock`]
}

function irreversible(app: Application, rollout: Rollout): string[] {
  if (!isDeclaredIrreversible(app, rollout)) return []
  const globs = rollout.policy.rollback.irreversible.join(", ")
  return [
    `CAREFUL: this release changes ${globs}; check that the previous release is compatible with those changes`,
  ]
}
