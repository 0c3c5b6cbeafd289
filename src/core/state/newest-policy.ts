import { commitOf } from "../model/configuration.ts"
import type { CommitId } from "../model/ids.ts"
import type { Policy } from "../model/policy.ts"
import type { Application } from "./application.ts"
import { newestRelease } from "./newest-release.ts"

/** The policy of the newest commit whose immunity.yaml is valid. */
export function newestPolicy(
  app: Application,
): { readonly policy: Policy; readonly commit: CommitId } | undefined {
  for (const { id, state } of app.commits.toReversed()) {
    const policy =
      "policy" in state ? state.policy : newestRelease(app, (release) => commitOf(release.id) === id)?.policy
    if (policy) return { policy, commit: id }
  }
  return undefined
}
