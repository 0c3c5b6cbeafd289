import { commitOf } from "../model/configuration.ts"
import type { ReleaseId } from "../model/ids.ts"
import type { Instant } from "../model/time.ts"
import type { Application, CommitState, Release } from "./application.ts"

/** The newest release that matches `wanted`. */
export const newestRelease = (
  app: Pick<Application, "releases">,
  wanted: (release: Release) => boolean = () => true,
): Release | undefined =>
  Object.values(app.releases)
    .filter(wanted)
    .reduce<Release | undefined>(
      (newest, release) => (newest && newest.order > release.order ? newest : release),
      undefined,
    )

/** The release of the latest built commit, whose immunity.yaml is current even if an older release ranks higher. */
export function headRelease(app: Pick<Application, "commits" | "releases">): Release | undefined {
  const head = app.commits.findLast(({ state, withdrawn }) => isBuilt(state) && !withdrawn)
  return newestRelease(app, ({ id, withdrawn }) => (head ? commitOf(id) === head.id : !withdrawn))
}

const isBuilt = (state: CommitState): boolean =>
  state.name === "built" || (state.name === "building" && state.rebuilds !== undefined)

/** Zero for a release that the state has forgotten, which is older than all that it knows. */
export const builtAtOf = (
  { releases }: Pick<Application, "releases">,
  release: ReleaseId | undefined,
): Instant => releases[release ?? ""]?.builtAt ?? 0
