import type { Draft } from "../evolve/draft.ts"
import {
  type ConfigChange,
  changedKeys,
  changesBetween,
  replacedSecrets,
  sameValues,
} from "../model/configuration.ts"
import { shortCommit } from "../model/ids.ts"
import type { Application, Release } from "../state/application.ts"
import { stableIn } from "../state/places.ts"
import type { Rollout } from "../state/rollout.ts"
import { configurationBase, isSound } from "../state/soundness.ts"
import { changesOnlyValues, secretsRotatedSince } from "./rollback-target.ts"
import { withCurrentConfiguration } from "./selection.ts"

/** The changes that would undo the settings which a rollout introduced in its region. */
export function undoingSettings(
  app: Application,
  { release, from, region }: Rollout,
): readonly ConfigChange[] {
  const previous = from === undefined ? undefined : app.rollouts[from]
  const [own, good] = [app.releases[release], previous && app.releases[previous.release]]
  if (!own || !good) return []
  return changesBetween(own.configuration, good.configuration).filter(
    (change) => (change.region ?? region) === region,
  )
}

/** Returns to the last good configuration, so that the next commit does not inherit a stopped rollout's settings. */
export function revertConfiguration(draft: Draft, rollout: Rollout, isAutomatic = false): void {
  const { state } = draft
  const stopped = state.releases[rollout.release]
  // The code is the likelier cause, and may be why the secret was replaced. The new value gets a rollout of its own.
  const withCode = changesOnlyValues(state, rollout)
    ? []
    : secretsRotatedSince(state, state.rollouts[rollout.from ?? 0], rollout)
  const rotated = [...withCode, ...(isAutomatic ? rotatedElsewhere(state, rollout) : [])]
  const changes = undoingSettings(state, rollout).filter(({ key }) => !rotated.includes(key))
  // A later change may complete or correct this one, so it is judged on its own.
  if (stopped && !sameValues(stopped.configuration, state.configuration)) return carryOver(draft)
  if (stopped && changes.length > 0) revert(draft, stopped, changes)
  if (withCode.length > 0) carryOver(draft)
}

function revert(draft: Draft, stopped: Release, changes: readonly ConfigChange[]): void {
  const { state } = draft
  // Production has already accepted these settings, and only a lagging region has not.
  const isProven = state.regions.some(({ policy, stable = 0 }) => {
    const serving = state.releases[state.rollouts[stable]?.release ?? ""]
    return (
      policy.production &&
      serving &&
      isSound(state, serving) &&
      sameValues(serving.configuration, stopped.configuration)
    )
  })
  if (isProven) return
  const heirs = Object.values(state.releases)
    .filter((release) => release.order > stopped.order && isSound(state, release))
    .filter(({ configuration }) => configuration.version >= stopped.configuration.version)
    .sort((a, b) => a.order - b.order)
  const newest = heirs.at(-1)
  draft.conclude(
    {
      type: "configuration-changed",
      version: state.configuration.version + 1,
      changes,
      release: newest && { of: newest.id, order: state.nextRelease },
      reverts: [stopped, ...heirs].map(({ id }) => id),
    },
    `${shortCommit(stopped.id)} was stopped, so its changes to ${changedKeys(changes)} are reverted`,
  )
}

/** The secrets whose rotation has succeeded in another production region, where a revert would undo it. */
function rotatedElsewhere(app: Application, { from = 0, region: own }: Rollout): readonly string[] {
  const before = app.releases[app.rollouts[from]?.release ?? ""]?.configuration
  return app.regions.flatMap((region) => {
    const serving = app.releases[stableIn(app, region)?.release ?? ""]?.configuration
    const isAhead = before && serving && serving.version > before.version
    return isAhead && region.policy.production && region.name !== own
      ? replacedSecrets(before, serving, region.name)
      : []
  })
}

/** A change that was waiting behind a failed commit is applied to the commit that is serving. */
function carryOver(draft: Draft): void {
  const base = configurationBase(draft.state)
  if (base)
    withCurrentConfiguration(
      draft,
      base,
      "the commit that carried this configuration was stopped",
      "immunity",
    )
}
