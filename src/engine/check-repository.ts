import { formatDuration } from "../core/model/durations.ts"
import type { AppName, CommitId } from "../core/model/ids.ts"
import type { Policy } from "../core/model/policy.ts"
import type { Duration } from "../core/model/time.ts"
import type { Source } from "../core/state/application.ts"
import { errorText } from "../lib/error-text.ts"
import { BranchMissing } from "../ports/source.ts"
import type { Dependencies } from "./dependencies.ts"
import { type PolicyParts, policyReader } from "./read-policy-of.ts"

/** The result of checking a repository before it becomes an application's source. */
export type RepositoryCheck =
  /** `missing`: those of the expected commits that its head does not contain. */
  | { readonly kind: "well"; readonly policy: Policy; readonly missing: readonly CommitId[] }
  /** The application cannot deploy until this is fixed. `not-fetched`: the branch exists, but may be large. */
  | {
      readonly kind: "not-yet"
      readonly cause: "unreadable" | "not-fetched" | "no-file" | "invalid"
      readonly because: string
      /** As in `BranchMissing`. */
      readonly successor?: string
    }
  /** Its immunity.yaml names another application. */
  | { readonly kind: "other-name"; readonly name: AppName }

/** Limits the caller's wait. The engine keeps reading a large repository afterwards. */
const checkTimeout: Duration = 10_000

/** Reads the newest commit's immunity.yaml. Never throws. */
export async function checkRepository(
  parts: PolicyParts & Pick<Dependencies, "source">,
  app: AppName,
  from: Source,
  expected: readonly CommitId[] = [],
): Promise<RepositoryCheck> {
  const { source } = parts
  const signal = AbortSignal.timeout(checkTimeout)
  let head: CommitId | undefined
  try {
    head = await source.head(from, signal)
    const seen = (await source.commits(from, undefined, head, 1, signal)).at(-1)
    const policyOf = await policyReader(parts, app, from)
    const read = await policyOf(seen?.config, () => seen && source.tree?.(from, seen.commit, signal))
    if ("policy" in read) {
      const missing = expected.length > 0 ? await source.missing(from, expected, head, signal) : []
      return { kind: "well", policy: read.policy, missing }
    }
    if (read.meantFor !== undefined) return { kind: "other-name", name: read.meantFor }
    return read.lacksFile
      ? { kind: "not-yet", cause: "no-file", because: read.problems.join("; ") }
      : { kind: "not-yet", cause: "invalid", because: `its newest commit was rejected: ${read.problems[0]}` }
  } catch (error) {
    if (signal.aborted && head !== undefined) {
      const because = `fetching its commits takes longer than ${formatDuration(checkTimeout)}, and continues in the background`
      return { kind: "not-yet", cause: "not-fetched", because }
    }
    return {
      kind: "not-yet",
      cause: head === undefined ? "unreadable" : "not-fetched",
      because: `the repository could not be read: ${errorText(error)}`,
      ...(error instanceof BranchMissing && { successor: error.successor }),
    }
  }
}
