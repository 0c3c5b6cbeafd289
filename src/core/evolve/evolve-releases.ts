import { commitOf as commitOfRelease, configuredRelease, reconfigured } from "../model/configuration.ts"
import type { RolloutNumber } from "../model/ids.ts"
import type { Policy } from "../model/policy.ts"
import type { Instant } from "../model/time.ts"
import type { Application, Commit, CommitState } from "../state/application.ts"
import type { Recorded } from "../state/events.ts"
import { builtAtOf } from "../state/newest-release.ts"
import { isOpen } from "../state/rollout.ts"
import { withoutTrialsOn } from "./evolve-migration-trial.ts"
import { inPool, inRegion, inRelease } from "./update.ts"

const keptCommits = 50

export function commitOf(
  recorded: Recorded,
  event: { commit: string; subject: string; author: string; email: string; committedAt: number },
): Omit<Commit, "files" | "irreversible" | "state"> {
  return {
    id: event.commit,
    subject: event.subject,
    author: event.author,
    email: event.email,
    at: event.committedAt,
    foundAt: recorded.at,
  }
}

/** Reuses an equal policy object, so that a state holds it only once; most commits do not change it. */
export function knownPolicy(app: Application, policy: Policy): Policy {
  const before = app.commits.at(-1)?.state
  const known = before && "policy" in before ? before.policy : Object.values(app.releases).at(-1)?.policy
  return known && JSON.stringify(known) === JSON.stringify(policy) ? known : policy
}

export const withCommit = (app: Application, commit: Commit): Application => ({
  ...app,
  commits: [...app.commits.filter((known) => known.id !== commit.id), commit].filter(
    ({ state }, i, all) => i >= all.length - keptCommits || state.name === "building",
  ),
})

export const inState = (
  app: Application,
  id: string,
  change: (state: CommitState) => CommitState,
): Application => ({
  ...app,
  commits: app.commits.map((commit) =>
    commit.id === id ? { ...commit, state: change(commit.state) } : commit,
  ),
})

export function onBranch(app: Application, ids: readonly string[], has: boolean): Application {
  const marked = <T extends { readonly id: string; readonly withdrawn?: boolean | undefined }>(one: T): T => {
    if (!ids.includes(commitOfRelease(one.id))) return one
    const { withdrawn: _, ...others } = one
    return (has ? others : { ...others, withdrawn: true }) as T
  }
  return {
    ...app,
    commits: app.commits.map(marked),
    releases: Object.fromEntries(Object.entries(app.releases).map(([id, release]) => [id, marked(release)])),
  }
}

export function configured(
  app: Application,
  { changes, release, reverts = [] }: Extract<Recorded["event"], { type: "configuration-changed" }>,
  by: string,
): Application {
  const { revertedRelease: _, ...marked } = reverts.reduce(
    (state, id) => inRelease(state, id, (known) => ({ ...known, reverted: true })),
    app,
  )
  const configuration = reconfigured(app.configuration, changes)
  const next = { ...marked, configuration, ...(reverts[0] ? { revertedRelease: reverts[0] } : {}) }
  return release ? released(next, release, by) : next
}

/** Creates a release from an earlier build with the present configuration. */
export function released(
  app: Application,
  { of, order }: { readonly of: string; readonly order: number },
  by: string,
  keepsOrder?: true,
): Application {
  const { configuration } = app
  const base = app.releases[of]
  if (!base) return app
  const { selected: _selected, reverted: _reverted, migratedIn: _migrated, exploration, ...before } = base
  // An exploration uses no configuration, so its result still holds.
  const explored = exploration?.result && { exploration }
  const id = configuredRelease(before.id, configuration.version)
  // Settings that move to another commit keep their authors, who may not approve them.
  const since = keepsOrder ? base.configuration.version + 1 : configuration.version
  const authors = Object.values(app.releases).flatMap((known) =>
    known.configuration.version >= since ? known.configuredBy.slice(-1) : [],
  )
  return {
    ...app,
    nextRelease: order + 1,
    releases: {
      ...app.releases,
      [id]: {
        ...before,
        ...explored,
        id,
        order: keepsOrder ? base.order : order,
        configuration,
        configuredBy: [...before.configuredBy, ...authors, by],
      },
    },
  }
}

export function selected(
  app: Application,
  { release, order }: Extract<Recorded["event"], { type: "release-selected" }>,
): Application {
  const ranked = inRelease(app, release, ({ reverted: _, ...known }) => ({ ...known, order, selected: true }))
  return Object.values(app.rollouts)
    .filter((rollout) => rollout.release === release && !isOpen(rollout))
    .reduce((state, { number }) => inPool(state, number, (rollout) => ({ ...rollout, repeatable: true })), {
      ...ranked,
      nextRelease: order + 1,
    })
}

export function releaseCommandStarted(
  app: Application,
  { job, rollout, server }: Extract<Recorded["event"], { type: "release-command-started" }>,
  startedAt: Instant,
): Application {
  const builtAt = builtAtOf(app, app.rollouts[rollout]?.release)
  return {
    ...app,
    releaseJob: { job, rollout, server, startedAt },
    migratedUpTo: Math.max(app.migratedUpTo ?? 0, builtAt),
  }
}

export function releaseCommandEnded(
  { releaseJob: _, ...app }: Application,
  event: Extract<Recorded["event"], { type: "release-command-ended" }>,
): Application {
  if (event.failure !== undefined) return app
  const { region = "", pause } = app.rollouts[event.rollout] ?? {}
  const changed = withoutTrialsOn(migrated(app, event.rollout), region)
  return pause?.purpose === "cutover"
    ? inRegion(changed, region, (known) => ({ ...known, kept: [] }))
    : changed
}

export function migrated(app: Application, number: RolloutNumber): Application {
  const rollout = app.rollouts[number]
  if (!rollout) return app
  return inRelease(app, rollout.release, (release) => {
    const { [rollout.region]: again, ...elsewhere } = release.migratesAgainFrom ?? {}
    return {
      ...release,
      migratedIn: [...(release.migratedIn ?? []), rollout.region],
      ...(again !== undefined && { migratesAgainFrom: elsewhere }),
    }
  })
}
