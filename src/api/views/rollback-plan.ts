import { decide } from "../../core/decide.ts"
import type { Refusal } from "../../core/evolve/draft.ts"
import { evolve } from "../../core/evolve.ts"
import {
  buildOf,
  changedKeys,
  changesBetween,
  commitOf,
  rotatedSecrets,
} from "../../core/model/configuration.ts"
import { shortCommit } from "../../core/model/ids.ts"
import type { Instant } from "../../core/model/time.ts"
import { serverWithout } from "../../core/releases/artifact-retention.ts"
import { commitsSince } from "../../core/releases/data-barrier.ts"
import { usesOtherDatabase } from "../../core/releases/database-switch.ts"
import {
  commandToUndoValues,
  defaultTarget,
  namedTarget,
  previousIn,
} from "../../core/releases/rollback-target.ts"
import { whyUnsafeToStart } from "../../core/releases/unsafe-start.ts"
import type { Application, Region, Release } from "../../core/state/application.ts"
import type { Event } from "../../core/state/events.ts"
import type { Command } from "../../core/state/input.ts"
import { newestRelease } from "../../core/state/newest-release.ts"
import { activeIn, displacedIn, productionRegions, servedIn, stableIn } from "../../core/state/places.ts"
import type { Rollout } from "../../core/state/rollout.ts"
import { isSound } from "../../core/state/soundness.ts"
import type { RollbackPlan } from "../contract/rollback-plan.ts"
import { releaseCommandConsequences } from "./release-command.ts"
import { settingConsequences } from "./rollback-settings.ts"

type Rollback = Extract<Command, { type: "rollback" | "rollback-app" }>

/** Describes a rollback by deciding it without storing the events, so the plan cannot differ from the command. */
export function rollbackPlan(app: Application, command: Rollback, at: Instant): RollbackPlan | Refusal {
  const decided = decide(app, { ...command, at, by: "operator" })
  if ("refused" in decided) return decided.refused
  const after = decided.events.reduce(evolve, app)
  const events = decided.events.map(({ event }) => event)
  const selected = events.find((event) => event.type === "release-selected")
  const aborted = events.find((event) => event.type === "abort-started")
  const regions = app.regions.filter(({ name }) => events.some((event) => regionOf(app, event) === name))
  const destinations = regions.flatMap((region) => {
    const request = events.find((event) => event.type === "restore-requested" && event.region === region.name)
    const restored = request?.type === "restore-requested" ? request.restore?.release : undefined
    const pool = selected || !aborted ? region.stable : aborted.to
    const release = after.releases[restored ?? app.rollouts[pool ?? 0]?.release ?? ""]
    return release ? [{ region: region.name, release }] : []
  })
  const named = destinations.find(({ release }) => buildOf(release.id) === buildOf(selected?.release ?? ""))
  const target = (named ?? destinations[0])?.release
  const replaced = regions
    .flatMap((region) => [stableIn(app, region), displacedIn(app, region) ?? activeIn(app, region)])
    .flatMap((rollout) => (rollout?.startedAt === undefined ? [] : (app.releases[rollout.release] ?? [])))
  const { commits, keys } = target ? differences(app, after, replaced, target) : { commits: [], keys: [] }
  const release = target && shortCommit(target.id)
  const kept = Object.values(app.releases).filter(({ id }) => id === selected?.release)
  const migrating = after.rollouts[app.releaseJob?.rollout ?? 0]
  const names = regions.map(({ name }) => name)
  const isDefault = command.type === "rollback-app" && command.to === undefined
  const chosen = selected && targetOf(app, command)
  const undo =
    isDefault &&
    chosen &&
    replaced.some(({ id }) => buildOf(id) !== buildOf(chosen.release)) &&
    commandToUndoValues(app)
  return {
    release,
    to: chosen && command.type === "rollback-app" ? shortCommit(chosen.release) : undefined,
    rollout: selected ? undefined : aborted?.rollout,
    regions: names,
    commits,
    keys,
    consequences: [
      ...(target
        ? trafficMoves(destinations)
        : [`${names.join(", ")}: there is no previous release, so nothing serves until you deploy one`]),
      ...artifactConsequences(app, destinations),
      ...(selected ? stillToRollOut(after, selected.release, destinations) : []),
      ...commits.map(({ commit, subject, change }) => `commit ${change}: ${commit} ${subject}`),
      keys.length === 0
        ? "the configuration does not change"
        : `configuration keys that change: ${keys.join(", ")}${"keepConfig" in command && command.keepConfig ? "" : " (--keep-config keeps the values that are serving)"}`,
      ...(target ? secretConsequences(app, after, replaced, target, chosen) : []),
      ...(undo ? [`the latest change was one of values alone; to undo only that, run: ${undo}`] : []),
      ...regions.flatMap((region) => {
        const to = destinations.find((one) => one.region === region.name)?.release
        return to ? settingConsequences(app, region, to) : []
      }),
      ...(migrating
        ? releaseCommandConsequences(app, migrating, migrating.releaseCommand?.stoppedBy !== undefined, at)
        : []),
      ...(replaced.some(({ policy }) => policy.releaseCommand) ? ["migrations are not undone"] : []),
      ...regions
        .filter((region) => usesOtherDatabase(target, servedIn(app, region), region.name))
        .map(
          ({ name }) =>
            `CAREFUL: ${name} returns to another database, which lacks the writes since the switch`,
        ),
      ...incompatibilities(app, regions, target),
      ...regions.flatMap((region) => unsafeStart(app, region, target)),
      ...(replaced.some(({ irreversible, id }) => irreversible && id !== target?.id)
        ? ["CAREFUL: a change that is marked as irreversible stays in the data"]
        : []),
      ...(selected && target ? setAside(app, [target, ...replaced, ...kept]) : []),
      ...events.flatMap(safeguardOf),
    ],
  }
}

/** The rollout whose release a command returns to, before present values are added to it. */
function targetOf(app: Application, command: Rollback): Rollout | undefined {
  if (command.type === "rollback") {
    const region = app.regions.find(({ stable }) => stable === command.rollout)
    return region && previousIn(app, region)
  }
  const target = command.to === undefined ? defaultTarget(app) : namedTarget(app, command.to)
  return target && "code" in target ? undefined : target
}

/** Says which replaced secrets stay, and which return. */
function secretConsequences(
  app: Application,
  after: Application,
  replaced: readonly Release[],
  target: Release,
  chosen: Rollout | undefined,
): readonly string[] {
  const revived = new Set([
    ...replaced.flatMap(({ configuration }) => rotatedSecrets(target.configuration, configuration)),
    ...rotatedSecrets(after.configuration, app.configuration),
  ])
  const original = app.releases[chosen?.release ?? ""]
  const kept = original ? rotatedSecrets(original.configuration, target.configuration) : []
  const isOtherCode = replaced.some(({ id }) => buildOf(id) !== buildOf(target.id))
  const warning = `CAREFUL: the replaced value of ${[...revived].join(", ")} serves again`
  return [
    ...(kept.length > 0 ? [`secrets that keep their new values: ${kept.join(", ")}`] : []),
    ...(revived.size > 0 ? [isOtherCode ? warning : `${warning}, and the code stays as it is`] : []),
  ]
}

/** The migrations since the target that their trial found to break the release before them. */
function incompatibilities(
  app: Application,
  regions: readonly Region[],
  target: Release | undefined,
): readonly string[] {
  return Object.values(app.rollouts).flatMap(({ release, region, migrationTrial, releaseCommand }) => {
    const { builtAt = 0, migratedIn = [] } = app.releases[release] ?? {}
    const isInData =
      releaseCommand && migratedIn.includes(region) && regions.some(({ name }) => name === region)
    const result = migrationTrial?.result
    return isInData &&
      target &&
      builtAt > target.builtAt &&
      result?.kind === "tried" &&
      result.compatibility === "incompatible"
      ? `CAREFUL: the migration of ${shortCommit(release)} breaks older releases; to return with the data, see immunity snapshot list ${app.app}`
      : []
  })
}

/** The warning for a target that is no longer running, and that a trial found unsafe to start. */
function unsafeStart(app: Application, region: Region, target: Release | undefined): readonly string[] {
  const pool = Object.values(app.rollouts).findLast(
    (one) => one.region === region.name && one.release === target?.id && one.phase.name === "succeeded",
  )
  const isRunning = Object.values(region.instances).some((one) => one.pool === pool?.number && !one.retired)
  const unsafe = isRunning ? undefined : whyUnsafeToStart(app, pool)
  return unsafe === undefined ? [] : [`CAREFUL: ${unsafe}`]
}

type Destination = { readonly region: string; readonly release: Release }

const trafficMoves = (destinations: readonly Destination[]): readonly string[] =>
  [...Map.groupBy(destinations, ({ release }) => release)].map(
    ([{ id, subject }, group]) =>
      `${group.map(({ region }) => region).join(", ")}: all traffic moves to ${shortCommit(id)} "${subject}", without a build or a canary`,
  )

function artifactConsequences(app: Application, destinations: readonly Destination[]): readonly string[] {
  const consequences = destinations.flatMap(({ region: name, release }) => {
    const region = app.regions.find((one) => one.name === name)
    const server = region && serverWithout(app, region, release)
    const failure = app.lostArtifacts?.failures[release.digest]
    const image = `the image of ${shortCommit(release.id)}`
    if (server !== undefined)
      return `CAREFUL: ${image} is no longer on server ${server}, so the rollback first waits for its download from the backup or its rebuild${failure ? `. The last attempt failed: ${failure.because}` : ""}`
    return release.wasRecreated
      ? `${image} was lost and built again, so its packages may be newer than those that ran`
      : []
  })
  return [...new Set(consequences)]
}

/** A rollback has no gate, so a region may get the selected release only later. */
function stillToRollOut(
  after: Application,
  id: string,
  destinations: readonly Destination[],
): readonly string[] {
  const later = productionRegions(after).filter((region) => {
    const destination = destinations.find((one) => one.region === region.name)
    return (destination?.release.id ?? stableIn(after, region)?.release) !== id
  })
  if (later.length === 0) return []
  return [
    `${later.map(({ name }) => name).join(", ")}: ${shortCommit(id)} has a commit or values that are new there, so it follows as a normal rollout, with any gate`,
  ]
}

function regionOf(app: Application, event: Event): string | undefined {
  if (event.type === "restore-requested" || event.type === "pools-released") return event.region
  return event.type === "abort-started" ? app.rollouts[event.rollout]?.region : undefined
}

function differences(
  app: Application,
  after: Application,
  replaced: readonly Release[],
  target: Release,
): Pick<RollbackPlan, "commits" | "keys"> {
  const removed = new Set(replaced.flatMap(({ id }) => commitsSince(app, target.id, id)))
  const added = new Set(replaced.flatMap(({ id }) => commitsSince(app, id, target.id)))
  const changes = [
    ...replaced.flatMap(({ configuration }) => changesBetween(configuration, target.configuration)),
    ...changesBetween(app.configuration, after.configuration),
  ]
  return {
    commits: [...removed, ...added].reverse().map((commit) => ({
      commit: shortCommit(commit.id),
      subject: commit.subject,
      change: removed.has(commit) ? "removed" : "added",
    })),
    keys: [...new Set(changes.map((change) => changedKeys([change])))],
  }
}

function setAside(app: Application, involved: readonly Release[]): readonly string[] {
  const newest = newestRelease(app)
  if (!newest || !isSound(app, newest) || involved.some(({ id }) => id === newest.id)) return []
  const commit = shortCommit(commitOf(newest.id))
  return [
    `${commit} is no longer promoted; to continue with it later, run: immunity deploy ${app.app} ${commit}`,
  ]
}

function safeguardOf(event: Event): readonly string[] {
  if (event.type === "quarantined")
    return [`${shortCommit(event.release)} is quarantined and is not deployed again automatically`]
  return event.type === "locked" ? ["deployments are locked until an operator releases the lock"] : []
}
