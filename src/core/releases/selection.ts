import type { Draft } from "../evolve/draft.ts"
import { type Configuration, changesBetween, configuredRelease, sameValues } from "../model/configuration.ts"
import type { Release } from "../state/application.ts"

/** Makes a release the one that regions converge on, and that configuration changes apply to. */
export function select(draft: Draft, { id }: Release, reason: string): void {
  draft.add({ type: "release-selected", release: id, order: draft.state.nextRelease }, reason)
}

/** The release of the same artifact with the current configuration; created if necessary. */
export function withCurrentConfiguration(
  draft: Draft,
  release: Release,
  reason: string,
  by?: string,
): Release {
  const { configuration, nextRelease } = draft.state
  if (sameValues(release.configuration, configuration)) return release
  const { version } = configuration
  const id = configuredRelease(release.id, version)
  if (!draft.state.releases[id])
    draft.add(
      { type: "configuration-applied", version, release: { of: release.id, order: nextRelease } },
      reason,
      by,
    )
  return draft.state.releases[id] ?? release
}

/** Makes earlier values the current configuration, without creating a release. */
export function adoptConfiguration(draft: Draft, wanted: Configuration, reason: string): void {
  const { configuration } = draft.state
  const changes = changesBetween(configuration, wanted)
  if (changes.length > 0)
    draft.add(
      { type: "configuration-changed", version: configuration.version + 1, changes, release: undefined },
      reason,
    )
}
