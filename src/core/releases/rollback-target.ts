import { type Refusal, refuse } from "../evolve/draft.ts"
import { buildOf, commitOf, rotatedSecrets } from "../model/configuration.ts"
import { type ReleaseId, type RolloutNumber, shortCommit } from "../model/ids.ts"
import type { Application, Quarantine, Region } from "../state/application.ts"
import { productionRegions, stableIn } from "../state/places.ts"
import type { Rollout } from "../state/rollout.ts"
import { receivedTraffic } from "../state/soundness.ts"
import { pinnedArtifacts } from "./artifact-retention.ts"

/** A rollout's place in the history. A rollback takes that of its target, so that the next one goes further back. */
export const originOf = (rollout: Rollout): RolloutNumber =>
  rollout.purpose === "restore" ? rollout.origin : rollout.number

/** The successful production rollouts whose release can be started again, newest first. */
export function retainedRollouts(
  app: Application,
  regions: readonly Region[] = productionRegions(app),
  isExcused: (block: Quarantine) => boolean = () => false,
): readonly Rollout[] {
  const stored = pinnedArtifacts(app)
  return Object.values(app.rollouts)
    .filter(({ phase, region, release, stopgap }) => {
      const [digest, block] = [app.releases[release]?.digest, app.quarantine[release]]
      const wasGood =
        phase.name === "succeeded" && !stopgap && !(block && receivedTraffic(app, block) && !isExcused(block))
      return (
        wasGood &&
        regions.some(({ name }) => name === region) &&
        digest !== undefined &&
        stored.includes(digest)
      )
    })
    .sort((a, b) => originOf(b) - originOf(a))
}

/** The last good release before the one that serves a region. */
export const previousIn = (app: Application, region: Region): Rollout | undefined => earlierIn(app, region)[0]

/** The same, but of another build, so that changes of values alone are passed over. */
export function previousCodeIn(app: Application, region: Region): Rollout | undefined {
  const serving = buildOf(stableIn(app, region)?.release ?? "")
  return earlierIn(app, region).find(({ release }) => buildOf(release) !== serving)
}

/** The good releases that led to the one that serves a region, newest first. */
function earlierIn(app: Application, region: Region): readonly Rollout[] {
  const serving = stableIn(app, region)
  if (!serving) return []
  const rollbacks = Object.values(app.rollouts).filter(
    (one) => one.region === region.name && one.purpose === "restore" && one.phase.name === "succeeded",
  )
  const wasUndone = (rollout: Rollout): boolean =>
    rollbacks.some((later) => later.number > rollout.number && originOf(later) < originOf(rollout))
  return retainedRollouts(app, [region]).filter(
    (rollout) =>
      originOf(rollout) < originOf(serving) &&
      rollout.release !== serving.release &&
      !app.quarantine[rollout.release] &&
      !wasUndone(rollout),
  )
}

/** The target of a rollback that names none: the previous code, or without any, the previous values unless a secret would return. */
export function defaultTarget(app: Application): Rollout | undefined {
  const region = productionRegions(app).find(({ stable }) => stable !== undefined)
  const serving = region && stableIn(app, region)
  if (!region || !serving) return undefined
  const previous = previousIn(app, region)
  return (
    previousCodeIn(app, region) ??
    (secretsRotatedSince(app, previous, serving).length > 0 ? undefined : previous)
  )
}

export function secretsRotatedSince(
  app: Application,
  older: Rollout | undefined,
  newer: Rollout,
): readonly string[] {
  const before = app.releases[older?.release ?? ""]
  const after = app.releases[newer.release]
  return before && after ? rotatedSecrets(before.configuration, after.configuration) : []
}

/** Whether a rollout brought the build that its region was serving, with other values. */
export const changesOnlyValues = ({ rollouts }: Application, { from = 0, release }: Rollout): boolean =>
  buildOf(rollouts[from]?.release ?? "") === buildOf(release)

/** The command that undoes production's latest change, if that changed only values. */
export function commandToUndoValues(app: Application): string | undefined {
  const [serving] = productionRegions(app).flatMap((region) => stableIn(app, region) ?? [])
  const previous = serving && app.rollouts[serving.from ?? 0]
  return previous && serving.purpose === "deploy" && changesOnlyValues(app, serving)
    ? `immunity rollback ${app.app} --to ${shortCommit(previous.release)} --reason WHY`
    : undefined
}

/** `name`: such as `7be2d4e` or `7be2d4e.b2.c3`. The release of that name goes before its reconfigurations and rebuilds. */
export function namedTarget(app: Application, name: string): Rollout | Refusal {
  const prefix = commitOf(name.toLowerCase())
  const suffix = name.toLowerCase().slice(prefix.length)
  const isExact = (id: ReleaseId): boolean => id === `${commitOf(id)}${suffix}`
  const isNamed = (id: ReleaseId): boolean =>
    prefix.length >= 4 && id.startsWith(prefix) && (suffix === "" || isExact(id) || isExact(buildOf(id)))
  const matches = retainedRollouts(app).filter(({ release }) => isNamed(release))
  if (new Set(matches.map(({ release }) => commitOf(release))).size > 1)
    return refuse("bad-request", `to: "${name}" matches several commits. ${availableTargets(app)}`)
  const found =
    matches.find(({ release }) => isExact(release)) ??
    matches.find(({ release }) => isExact(buildOf(release))) ??
    matches[0]
  if (found) return found
  const [id, block] = Object.entries(app.quarantine).find(([release]) => isNamed(release)) ?? []
  if (id !== undefined && block?.rollout !== undefined)
    return refuse(
      "quarantined",
      `${shortCommit(id)} is quarantined (${block.because}). To deploy it again, run: immunity retry ${app.app}#${block.rollout} --reason WHY`,
    )
  return refuse(
    "unknown",
    `to: "${name}" is not a retained release that has served production. ${availableTargets(app)}`,
  )
}

export function availableTargets(app: Application): string {
  const names = new Set(retainedRollouts(app).map(({ release }) => shortCommit(release)))
  return names.size > 0
    ? `Retained releases, newest first: ${[...names].join(", ")}`
    : "No release is retained; push a commit instead"
}

/** Refuses a command that would compete with a rollback which has not started yet. */
export function pendingRollback({ regions }: Application): Refusal | undefined {
  const region = regions.find(({ restore }) => restore)
  return (
    region && refuse("wrong-phase", `${region.name} is being rolled back; try again when that has finished`)
  )
}
