import { type Draft, type Refusal, refuse } from "../evolve/draft.ts"
import { builtRelease } from "../model/configuration.ts"
import { type CommitId, shortCommit } from "../model/ids.ts"

/** Takes the image that CI built as the artifact of a commit. A commit keeps its first artifact. */
export function releaseImage(
  draft: Draft,
  wanted: CommitId,
  image: string,
  reason: string,
): Refusal | undefined {
  const { commits, quarantine, source } = draft.state
  const commit = commits.find(({ id }) => id.startsWith(wanted))
  if (!commit || commit.withdrawn)
    return refuse(
      "unknown",
      `${wanted} was not found on ${source.branch}; push the commit before you release its image`,
    )
  const name = shortCommit(commit.id)
  const blocked = quarantine[builtRelease(commit.id)]
  if (blocked)
    return refuse(
      "quarantined",
      `${name} is quarantined: ${blocked.because}. To deploy it anyway, use immunity retry`,
    )
  switch (commit.state.name) {
    case "refused":
      return refuse("wrong-phase", `the commit's immunity.yaml is invalid: ${commit.state.problems[0] ?? ""}`)
    case "built":
      return refuse("wrong-phase", `${name} already has an artifact; use immunity deploy`)
    case "building":
      return commit.state.image === image
        ? undefined
        : refuse(
            "wrong-phase",
            `${name} is already being built; set build.by: ci to use images from CI instead`,
          )
    default:
      draft.add({ type: "commit-chosen", commit: commit.id, image }, reason)
      return undefined
  }
}
