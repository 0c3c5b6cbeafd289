import { builtRelease } from "../model/configuration.ts"
import { type CommitId, shortCommit } from "../model/ids.ts"
import { type Draft, type Refusal, refuse } from "../state/draft.ts"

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
    return refuse("unknown", `${wanted} is not known on ${source.branch}; push it before its image`)
  const name = shortCommit(commit.id)
  const blocked = quarantine[builtRelease(commit.id)]
  if (blocked)
    return refuse("quarantined", `${name} is quarantined: ${blocked.because}. Use retry with a reason`)
  switch (commit.state.name) {
    case "refused":
      return refuse("wrong-phase", `its immunity.yaml is not valid: ${commit.state.problems[0] ?? ""}`)
    case "built":
      return refuse("wrong-phase", `${name} has its artifact already; release it with deploy`)
    case "building":
      return commit.state.image === image
        ? undefined
        : refuse("wrong-phase", `${name} is being built now; build.by: ci leaves that to CI`)
    default:
      draft.add({ type: "commit-chosen", commit: commit.id, image }, reason)
      return undefined
  }
}
