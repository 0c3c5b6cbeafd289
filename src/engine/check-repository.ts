import type { AppName } from "../core/model/ids.ts"
import type { Policy } from "../core/model/policy.ts"
import type { Duration } from "../core/model/time.ts"
import type { Source } from "../core/state/application.ts"
import { errorText } from "../lib/error-text.ts"
import type { Dependencies } from "./dependencies.ts"
import { policyReader } from "./read-policy-of.ts"

/** The result of checking a repository before its application is added. */
export type RepositoryCheck =
  | { readonly kind: "well"; readonly policy: Policy }
  /** The application can be added, but cannot deploy until this is fixed. */
  | { readonly kind: "not-yet"; readonly because: string }
  /** Its immunity.yaml names another application. */
  | { readonly kind: "other-name"; readonly name: AppName }

/** Limits the caller's wait. The engine keeps reading a large repository afterwards. */
const checkTimeout: Duration = 10_000

/** Reads the newest commit's immunity.yaml. Never throws. */
export async function checkRepository(
  parts: Pick<Dependencies, "policies" | "readPolicy" | "source">,
  app: AppName,
  from: Source,
): Promise<RepositoryCheck> {
  const { source } = parts
  const signal = AbortSignal.timeout(checkTimeout)
  try {
    const head = await source.head(from, signal)
    const seen = (await source.commits(from, undefined, head, 1, signal)).at(-1)
    const read = (await policyReader(parts, app, from))(seen?.config)
    if ("policy" in read) return { kind: "well", policy: read.policy }
    return read.meantFor === undefined
      ? { kind: "not-yet", because: `its newest commit was rejected: ${read.problems[0]}` }
      : { kind: "other-name", name: read.meantFor }
  } catch (error) {
    return { kind: "not-yet", because: `the repository could not be read: ${errorText(error)}` }
  }
}
