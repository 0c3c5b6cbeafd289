import { changesBetween, commitOf, noConfiguration } from "../../core/model/configuration.ts"
import { type CommitId, shortCommit } from "../../core/model/ids.ts"
import { commitsSince } from "../../core/releases/data-barrier.ts"
import type { Application } from "../../core/state/application.ts"
import type { Rollout } from "../../core/state/rollout.ts"
import type { Changes } from "../contract/dashboard.ts"
import type { ApiParts } from "../parts.ts"

const maxFiles = 30
const maxCached = 100
const timeoutMs = 2_000

/** Reads the differences from the previous release. File lists are cached, because a live page reloads often. */
export function changesReader(
  source: ApiParts["source"],
): (app: Application, rollout: Rollout) => Promise<Changes> {
  const cache = new Map<string, Changes["files"]>()
  const filesBetween = async (app: Application, from: CommitId, to: CommitId): Promise<Changes["files"]> => {
    if (from === to) return { paths: [], omitted: 0 }
    const key = `${app.app} ${from} ${to}`
    if (cache.has(key)) return cache.get(key)
    const [head] = await source
      .commits(app.source, from, to, 1, AbortSignal.timeout(timeoutMs))
      .catch(() => [])
    if (!head) return undefined
    if (cache.size >= maxCached) cache.clear()
    cache.set(key, {
      paths: head.changed.slice(0, maxFiles),
      omitted: Math.max(0, head.changed.length - maxFiles),
    })
    return cache.get(key)
  }
  return async (app, { release, from, region }) => {
    const previous = app.rollouts[from ?? -1]?.release
    const configurationOf = (id = "") => app.releases[id]?.configuration ?? noConfiguration
    const keys = changesBetween(configurationOf(previous), configurationOf(release))
      .filter((change) => (change.region ?? region) === region)
      .map(({ key }) => key)
    return {
      commits: commitsSince(app, previous ?? "", release)
        .map(({ id, subject, author }) => ({ commit: shortCommit(id), subject, author }))
        .reverse(),
      files:
        previous === undefined ? undefined : await filesBetween(app, commitOf(previous), commitOf(release)),
      keys: [...new Set(keys)],
    }
  }
}
