import { errorText } from "../../lib/error-text.ts"
import type { ImageSpec } from "../../ports/containers.ts"
import { pullImage } from "./registry.ts"

/**
 * Pulls the images that a builder cannot: those that need the server's login, which no build gets, and with
 * BuildKit all. Returns the failures, which matter only if the build does use such an image.
 */
export async function pullBaseImages(
  socket: string,
  references: Iterable<string>,
  { loginFor, onStep, isBuildKit }: Pick<ImageSpec, "loginFor" | "onStep"> & { readonly isBuildKit: boolean },
  signal: AbortSignal,
): Promise<readonly string[]> {
  const failures: string[] = []
  for (const reference of references) {
    const [, name = "", tag = "latest", digest] = /^(.+?)(?::([\w.-]+))?(?:@(.+))?$/.exec(reference) ?? []
    const repository = /^([^/]*[.:][^/]*|localhost)\//.test(name) ? name : `docker.io/${name}`
    try {
      const login = await loginFor?.(repository)
      if (!login && !isBuildKit) continue
      onStep?.(`FROM ${reference}`)
      await pullImage(socket, { repository, manifest: digest ?? tag }, login, signal)
    } catch (error) {
      failures.push(`${reference} could not be pulled: ${errorText(error)}`)
    }
  }
  return failures
}

const denied =
  /unauthorized|authentication required|no basic auth credentials|access denied|resource is denied/i

/** A failed build's error, with the pulls that may have caused it and the fix if a registry denied access. */
export function explainFailure(error: unknown, failedPulls: readonly string[]): unknown {
  const isFromCommand = /exit (code|status)|non-zero code/.test(errorText(error))
  const reason = [...failedPulls, errorText(error)].join("; ")
  if (isFromCommand || (failedPulls.length === 0 && !denied.test(reason))) return error
  const fix = denied.test(reason)
    ? ". If the base image is private, pull it on the server, or use an image on the host of --registry that --registry-login can read"
    : ""
  return new Error(reason + fix, { cause: error })
}
