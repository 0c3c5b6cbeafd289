import type { Digest } from "../../core/model/ids.ts"
import type { Images, RegistryLogin } from "../../ports/containers.ts"
import type { Provenance, Provenances } from "../../ports/provenance.ts"
import type { ImageRegistry } from "../../ports/registry.ts"
import { readLogin } from "./login.ts"

export type DistributionParts = {
  readonly containers: Pick<Images, "push" | "pull" | "take" | "image" | "removeImage">
  readonly provenances: Pick<Provenances, "remember">
  /**
   * The repository for this server's images, such as `registry.example.com:5000/team/images`; absent: none.
   */
  readonly repository?: string | undefined
  /** A file with the credentials, read at each use, so that a change needs no restart. */
  readonly loginFile?: string | undefined
}

/**
 * A registry of the OCI distribution specification, through the container engine. The login is sent to the
 * configured repository's host alone, whatever an image's origin names.
 */
export function distributionRegistry(parts: DistributionParts): ImageRegistry {
  const { containers, provenances, repository } = parts
  const loginFor = async (other: string): Promise<RegistryLogin | undefined> =>
    parts.loginFile !== undefined && repository !== undefined && hostOf(other) === hostOf(repository)
      ? readLogin(parts.loginFile, hostOf(repository))
      : undefined
  return {
    async publish(origin, signal) {
      if (repository === undefined) return undefined
      if (origin.registry?.repository === repository) return origin.registry
      const registry = await containers.push(origin.image, repository, await loginFor(repository), signal)
      await provenances.remember({ ...origin, registry })
      return registry
    },
    loginForBase: async (other) => (other === repository ? undefined : loginFor(other)),
    async take(address, signal) {
      const at = address.lastIndexOf("@")
      const copy = { repository: address.slice(0, at), manifest: address.slice(at + 1) as Digest }
      return { image: await containers.take(copy, await loginFor(copy.repository), signal), copy }
    },
    async pull(origin, signal) {
      const { image, registry } = origin
      if (!registry) throw new Error(`no registry is known to have the image ${image}`)
      await containers.pull(image, registry, await loginFor(registry.repository), signal)
      await agree(origin, containers, signal)
    },
  }
}

/** Throws unless the image's label names the same commit as its origin. */
async function agree(
  { image, commit }: Provenance,
  containers: Pick<Images, "image" | "removeImage">,
  signal: AbortSignal,
): Promise<void> {
  const found = (await containers.image(image, signal))?.labels["org.opencontainers.image.revision"]
  if (found === commit) return
  await containers.removeImage(image, signal)
  throw new Error(
    `${image} is labelled with commit ${found ?? "none"}, but its provenance records commit ${commit}`,
  )
}

const hostOf = (repository: string): string => repository.slice(0, repository.indexOf("/"))
