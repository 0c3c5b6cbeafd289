import { isDeepStrictEqual } from "node:util"
import type { RunPolicy } from "../../../core/model/policy.ts"
import { dockerfileUnsupported } from "../no-dockerfiles.ts"

/** Why an agent refuses to run this as pods, with the fix; undefined if it does not. */
export function unsupportedIn(
  { data = [], pod, fromDockerfile, compose }: RunPolicy,
  app: string,
  allowsPodFields: boolean,
): string | undefined {
  if (fromDockerfile) return dockerfileUnsupported("kubernetes", compose !== undefined)
  if (data.length > 0)
    return `run.data: ${data.join(", ")} is not supported on Kubernetes, where pod storage is temporary; remove run.data from immunity.yaml and use an external storage service`
  // Earlier versions set this label on every pod, so restoring it needs no permission.
  const isNameOnly = isDeepStrictEqual(pod, { labels: { "app.kubernetes.io/name": app } })
  if (pod === undefined || allowsPodFields || isNameOnly) return undefined
  return `run.pod: ${Object.keys(pod).join(", ")} is disabled because it gives commits access to every Secret and service account in the namespace; start the agent with --pod-fields to allow it, or remove run.pod from immunity.yaml`
}
