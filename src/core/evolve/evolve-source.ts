import type { AppName } from "../model/ids.ts"
import type { Instant } from "../model/time.ts"
import { type Application, type Commit, type Source, sameSource } from "../state/application.ts"
import type { Event } from "../state/events.ts"
import { namesOf } from "../state/names.ts"
import { rebuildFailed } from "./evolve-builds.ts"
import { inState } from "./evolve-releases.ts"

export function renamed(app: Application, name: AppName): Application {
  const [, ...later] = namesOf(app)
  const names = [app.app, ...later.filter((known) => known !== name), name]
  return { ...app, names, commits: withoutLastRefused(app.commits) }
}

export function sourceChanged(app: Application, source: Source): Application {
  if (sameSource(app.source, source)) return { ...app, source }
  const isSameFolder = (app.source.folder ?? "") === (source.folder ?? "")
  const changed = { ...app, source, formerSource: app.formerSource ?? app.source }
  if (isSameFolder) return changed
  const idle =
    app.rebuild?.state === "building"
      ? rebuildFailed(changed, app.rebuild.commit, "the application's folder has changed")
      : changed
  return { ...idle, commits: withoutLastRefused(idle.commits.map(ofFormerFolder)) }
}

export const sourceRead = ({ formerSource: _, ...app }: Application): Application => app

/** Its policy belongs to the files of the former folder, so it must not be built from the new one. */
function ofFormerFolder(commit: Commit): Commit {
  const { state } = commit
  if (state.name === "built") return { ...commit, state: { name: "built", origin: "former-folder" } }
  if (!("policy" in state) || (state.name === "building" && state.bisects)) return commit
  return {
    ...commit,
    state: { name: "refused", problems: ["it was read before the application's folder changed"] },
  }
}

/** The next poll reads them again, because the change may have made them valid. */
const withoutLastRefused = (commits: readonly Commit[]): readonly Commit[] =>
  commits.slice(0, commits.findLastIndex(({ state }) => state.name !== "refused") + 1)

export const checksReported = (
  app: Application,
  { commit, report }: Extract<Event, { type: "checks-reported" }>,
  since: Instant,
): Application =>
  inState(app, commit, (state) => (state.name === "waiting" ? { ...state, checks: report, since } : state))

/** Keeps the report of a commit that is waiting already, so that the status does not forget it. */
export const commitChosen = (
  app: Application,
  { commit, image, skipsChecks }: Extract<Event, { type: "commit-chosen" }>,
  since: Instant,
): Application =>
  inState(app, commit, (state) => {
    if (!("policy" in state)) return state
    const { image: _, ...waiting } = state.name === "waiting" ? state : { image }
    return {
      ...(app.source.checks && { since }),
      ...waiting,
      name: "waiting",
      policy: state.policy,
      ...(image !== undefined && { image }),
      ...(skipsChecks && { skipsChecks }),
    }
  })
