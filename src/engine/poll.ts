import type { CommitId } from "../core/model/ids.ts"
import type { Duration, Instant } from "../core/model/time.ts"
import type { Application } from "../core/state/application.ts"
import type { Input } from "../core/state/input.ts"
import { newestCommit } from "../core/state/soundness.ts"
import type { Dependencies } from "./dependencies.ts"
import { type PolicyParts, policyReader } from "./read-policy-of.ts"

/** The maximum number of commits per poll. */
const maxCommitsPerPoll = 20

/**
 * The time per repository in a polling round: `apart` for the first `few`, then `apartOfMany`, because each
 * poll spawns processes and costs 10ms of CPU.
 */
const apart: Duration = 500
const few = 50
const apartOfMany: Duration = 2_000

const roundOf = (apps: number): Duration =>
  Math.min(apps, few) * apart + Math.max(0, apps - few) * apartOfMany

/**
 * The delay before the next poll. It grows with the age of the newest commit (`foundAt`), up to one full
 * round. A webhook ends it early.
 */
export function pollPause(
  foundAt: Instant | undefined,
  { clock, pace }: Pick<Dependencies, "clock" | "pace">,
  apps: number,
): Duration {
  const quietFor = clock.now() - (foundAt ?? 0)
  return Math.max(pace.poll, Math.min(quietFor / 20, roundOf(apps)))
}

/** A mirror of a repository may lag behind: an older head counts only after this time. */
const mayLag: Duration = 60_000

/** The results of earlier polls of the same head. */
export type Head = {
  /** How long the head has been unchanged. */
  readonly stood: Duration
  /** Whether all its commits were read; a folder's newest commit may be far behind the head. */
  readonly isRead: boolean
}

/** `again`: the delay before the next poll, if the head has not settled yet. */
export type Seen = { readonly inputs: readonly Input[]; readonly again?: Duration }

/** Reads the repository; new commits become inputs, oldest first. Throws when it cannot be read. */
export async function newCommits(
  parts: PolicyParts & Pick<Dependencies, "source" | "clock">,
  app: Application,
  known: (head: CommitId) => Head,
  signal: AbortSignal,
): Promise<Seen> {
  // The application is just being added.
  if (app.source.url === "") return { inputs: [] }
  const head = await parts.source.head(app.source, signal)
  const { stood, isRead } = known(head)
  const { source, formerSource } = app
  if (!formerSource && (isRead || newestCommit(app)?.id === head)) return { inputs: [] }
  const isKnown = app.commits.some(({ id }) => id === head)
  if (isKnown && !formerSource && stood < mayLag) return { inputs: [], again: mayLag - stood }
  const ids = app.commits.map(({ id }) => id)
  const missing = ids.length > 0 ? await parts.source.missing(app.source, ids, head, signal) : []
  const at = parts.clock.now()
  const by = { source, at, by: "immunity" } as const
  const gone = app.commits.filter(({ id, withdrawn }) => !withdrawn && missing.includes(id))
  const back = app.commits.filter(({ id, withdrawn }) => withdrawn && !missing.includes(id))
  const rewritten: readonly Input[] =
    gone.length + back.length === 0
      ? []
      : [{ type: "branch-rewritten", ...by, head, gone: gone.map(idOf), back: back.map(idOf) }]
  // It comes last, so that a poll that is interrupted is repeated as the first one of the new source.
  const read: readonly Input[] = formerSource ? [{ type: "source-read", ...by }] : []
  if (isKnown) return { inputs: [...rewritten, ...read] }
  const since = app.commits.findLast(({ id }) => !missing.includes(id))?.id
  const formerFolder =
    formerSource && formerSource.folder !== source.folder ? (formerSource.folder ?? "") : undefined
  const found = await parts.source.commits(source, since, head, maxCommitsPerPoll, signal, formerFolder)
  const policyOf = await policyReader(parts, app.app, app.source)
  const seen: Input[] = []
  for (const { config: text, ...commit } of found.filter(({ commit }) => !ids.includes(commit))) {
    const config = await policyOf(text, () => parts.source.tree?.(app.source, commit.commit, signal))
    seen.push({ type: "commit-seen", ...by, ...commit, config })
  }
  return { inputs: [...rewritten, ...seen, ...read] }
}

const idOf = ({ id }: { readonly id: CommitId }): CommitId => id
