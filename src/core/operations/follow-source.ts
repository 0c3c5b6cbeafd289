import type { Draft } from "../evolve/draft.ts"
import { canonicalJson } from "../model/canonical-json.ts"
import { describeChecks } from "../model/commit-checks.ts"
import { matchesAny } from "../model/glob.ts"
import { touchesDependencies } from "../releases/major.ts"
import { migrationsIn } from "../releases/migrations.ts"
import { type Application, type SkipCause, type Source, sameSource } from "../state/application.ts"
import type { Fact } from "../state/input.ts"
import { namesOf } from "../state/names.ts"
import { liveCommits } from "../state/places.ts"

export function commitSeen(draft: Draft, fact: Extract<Fact, { type: "commit-seen" }>): undefined {
  // The repository may have changed since this poll began.
  if (draft.state.removed || isElsewhere(draft.state.source, fact.source)) return
  if (draft.state.commits.some((known) => known.id === fact.commit)) return
  const { commit, subject, author, email, committedAt } = fact
  if ("problems" in fact.config) {
    // It was renamed during this poll, and the next one reads the commit again.
    if (namesOf(draft.state).includes(fact.config.meantFor ?? "")) return
    draft.conclude(
      {
        type: "commit-refused",
        commit,
        subject,
        author,
        email,
        committedAt,
        ...fact.config,
        changed: fact.changed.slice(0, maxRemembered),
      },
      "its immunity.yaml is invalid; running instances are unaffected",
    )
    return
  }
  const { policy } = fact.config
  const migrations = migrationsIn(policy, [...changedBefore(draft), ...fact.changed])
  const skipped = whySkipped(draft.state, fact.skips)
  const irreversibleFile = fact.changed.find((path) => matchesAny(policy.rollback.irreversible, path))
  draft.conclude(
    {
      type: "commit-found",
      commit,
      subject,
      author,
      email,
      committedAt,
      files: fact.changed.length,
      irreversible: irreversibleFile !== undefined,
      ...(irreversibleFile && { irreversibleFile }),
      ...(touchesDependencies(fact.changed) ? { dependencies: true as const } : {}),
      ...(migrations ? { migrations } : {}),
      ...(skipped ? { skipped } : {}),
      policy,
    },
    skipped ? `not deployed, because ${skipReasons[skipped]}` : "new on the branch",
  )
}

export const skipReasons: Readonly<Record<SkipCause, string>> = {
  message: "its message says to skip the deployment",
  "other-history": "the new source does not contain the commit that is live",
}

function whySkipped(app: Application, asksToSkip: true | undefined): SkipCause | undefined {
  if (leavesLiveCommit(app)) return "other-history"
  // Adding an application or a preview is itself a request to deploy.
  return asksToSkip && app.commits.some(({ state }) => state.name !== "refused") ? "message" : undefined
}

/**
 * Whether a source that was just changed lacks a commit that is live. Its head may be much older or another project,
 * so only an operator may deploy it. A live commit that the state has forgotten is older than all known ones.
 */
const leavesLiveCommit = (app: Application): boolean =>
  app.formerSource !== undefined &&
  liveCommits(app).some((live) => (app.commits.find(({ id }) => id === live) ?? app.commits[0])?.withdrawn)

export function sourceRead(draft: Draft, fact: Extract<Fact, { type: "source-read" }>): undefined {
  if (draft.state.formerSource && sameSource(draft.state.source, fact.source))
    draft.conclude({ type: "source-read" }, "its commits were compared with the known ones")
}

export function checksReported(
  draft: Draft,
  { source, commit, report }: Extract<Fact, { type: "checks-reported" }>,
): undefined {
  const state = draft.state.commits.find(({ id }) => id === commit)?.state
  if (state?.name !== "waiting" || isElsewhere(draft.state.source, source)) return
  if (!state.checks || canonicalJson(state.checks) !== canonicalJson(report))
    draft.conclude({ type: "checks-reported", commit, report }, describeChecks(report.required))
}

/** Withdraws commits that left the branch. Its head is built again if one of them had superseded it. */
export function branchRewritten(draft: Draft, fact: Extract<Fact, { type: "branch-rewritten" }>): undefined {
  if (draft.state.removed || isElsewhere(draft.state.source, fact.source)) return
  const marked = (ids: readonly string[], withdrawn: boolean) =>
    draft.state.commits.filter((one) => ids.includes(one.id) && (one.withdrawn === true) === withdrawn)
  const gone = marked(fact.gone, false).map(({ id }) => id)
  const back = marked(fact.back, true).map(({ id }) => id)
  const {
    source: { branch },
    formerSource,
  } = draft.state
  if (back.length > 0)
    draft.conclude({ type: "commits-returned", commits: back }, `the commits are on ${branch} again`)
  if (gone.length > 0)
    draft.conclude(
      { type: "commits-withdrawn", commits: gone, head: fact.head },
      formerSource ? "the new source does not contain them" : `removed from ${branch} by a force push`,
    )
  // The new source could never provide the files for this build.
  for (const { id, state } of formerSource ? draft.state.commits : [])
    if (state.name === "building" && gone.includes(id))
      draft.conclude(
        { type: "commit-superseded", commit: id, supersededBy: fact.head },
        "the source has changed",
      )
  if (leavesLiveCommit(draft.state)) return
  const head = draft.state.commits.find(({ id }) => id === fact.head)
  if (gone.length > 0 && head?.state.name === "superseded" && gone.includes(head.state.by))
    draft.conclude({ type: "commit-chosen", commit: head.id }, `it is the head of ${branch} again`)
}

const isElsewhere = (known: Source, read: Source | undefined): boolean =>
  read !== undefined && !sameSource(read, known)

const maxRemembered = 500

/** Paths changed by refused commits just before this one, whose invalid policy could not classify them. */
function changedBefore({ state }: Draft): readonly string[] {
  const lastRead = state.commits.findLastIndex(({ state: { name } }) => name !== "refused")
  return state.commits.slice(lastRead + 1).flatMap(({ changed }) => changed ?? [])
}
