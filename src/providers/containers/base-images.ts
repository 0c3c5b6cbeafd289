import { errorText } from "../../lib/error-text.ts"
import type { ImageSpec } from "../../ports/containers.ts"
import type { LocalImage } from "./build-isolation.ts"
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
    const { repository, tag, digest } = partsOf(reference)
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

/** Pulls the images that the engine has already, since a builder would use those. Throws if one may be out of date. */
export async function refreshBaseImages(
  socket: string,
  images: ReadonlyMap<string, LocalImage>,
  { loginFor, onStep }: Pick<ImageSpec, "loginFor" | "onStep">,
  log: (chunk: Uint8Array) => void,
  signal: AbortSignal,
): Promise<void> {
  const note = (text: string): void => log(Buffer.from(`immunity: ${text}\n`))
  for (const [reference, { names }] of images) {
    const written = partsOf(reference)
    const tagged = `${written.name}:${written.tag}`
    // Podman completes a short name with the registry from which it has the image.
    const known = names.find((one) => one === tagged) ?? names.find((one) => one.endsWith(`/${tagged}`))
    if (written.digest !== undefined || /^(sha256:)?[0-9a-f]{12,64}$/.test(reference)) {
      note(`${reference} is pinned by its digest, so there is no newer image to pull`)
      continue
    }
    const { name, repository, tag } = partsOf(known ?? reference)
    // A name without a host that was only given here may belong to a stranger on Docker Hub.
    const wasPulled =
      name === repository || known === undefined || names.some((one) => one.startsWith(`${name}@`))
    if (!wasPulled || name.startsWith("localhost/"))
      throw new Error(
        `the base image ${reference} exists only on this server, so it cannot be pulled again; use one from a registry, or update it here and push a commit`,
      )
    onStep?.(`FROM ${reference}`)
    try {
      await pullImage(socket, { repository, manifest: tag }, await loginFor?.(repository), signal)
    } catch (error) {
      const fix = denied.test(errorText(error))
        ? "If it is private, use an image on the host of --registry that --registry-login can read, or pull it on the server and push a commit"
        : "Repeat the rebuild when its registry is reachable"
      throw new Error(`the base image ${reference} could not be pulled again: ${errorText(error)}. ${fix}`, {
        cause: error,
      })
    }
    note(`pulled ${reference}`)
  }
}

/** `name`: as it is written. `repository`: with its host. */
type ImageName = {
  readonly name: string
  readonly repository: string
  readonly tag: string
  readonly digest: string | undefined
}

function partsOf(reference: string): ImageName {
  const [, name = "", tag = "latest", digest] = /^(.+?)(?::([\w.-]+))?(?:@(.+))?$/.exec(reference) ?? []
  const repository = /^([^/]*[.:][^/]*|localhost)\//.test(name) ? name : `docker.io/${name}`
  return { name, repository, tag, digest }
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
