import { createReadStream, createWriteStream, existsSync } from "node:fs"
import { lstat, mkdir, mkdtemp, readFile, writeFile } from "node:fs/promises"
import { join } from "node:path"
import { pipeline } from "node:stream/promises"
import type { Digest } from "../../core/model/ids.ts"
import { errorText } from "../../lib/error-text.ts"
import { groupDigest, imagesOf } from "../../lib/group-digest.ts"
import { type ArtifactTransfer, NotFetched } from "../../ports/artifacts.ts"
import type { Images } from "../../ports/containers.ts"
import type { Provenance, Provenances } from "../../ports/provenance.ts"
import type { ImageRegistry } from "../../ports/registry.ts"
import { type ArtifactFolder, discard } from "./artifacts.ts"
import { verifyImageArchive } from "./image-archive.ts"
import { packed, unpackInto } from "./tar.ts"

const timeoutMs = 900_000

export type ImageTransferParts = {
  /** The folder for transfers in flight; it is emptied after each. */
  readonly dir: string
  readonly containers: Images
  readonly provenances: Provenances
  readonly registry?: ImageRegistry | undefined
  readonly artifacts: Pick<ArtifactFolder, "add" | "copy" | "addedAt" | "remove">
}

export type ImageTransfer = ArtifactTransfer & Pick<ArtifactFolder, "addReceived">

/**
 * Transfers an image as the engine's tar, with its source tree for tests and its origin; all digests are
 * verified before use. With a shared registry, the receiver fetches the image from there instead.
 */
export function imageTransfer(parts: ImageTransferParts): ImageTransfer {
  const { containers, provenances, artifacts } = parts
  const folder = async (): Promise<string> => {
    await mkdir(parts.dir, { recursive: true, mode: 0o700 })
    return mkdtemp(join(parts.dir, "image-"))
  }
  /** The origin with the image's address in the registry; unchanged while the registry does not accept it. */
  const published = async (origin: Provenance, signal: AbortSignal): Promise<Provenance> => {
    const registry = await parts.registry?.publish(origin, signal).catch(() => undefined)
    return registry ? { ...origin, registry } : origin
  }
  const has = async (digest: Digest): Promise<boolean> => {
    const origin = await provenances.of(digest)
    const signal = AbortSignal.timeout(30_000)
    return (
      origin !== undefined &&
      (await Promise.all(imagesOf(origin).map((one) => containers.image(one, signal)))).every(Boolean)
    )
  }
  const addReceived = async (digest: Digest, coming: string): Promise<void> => {
    const origin = await readOrigin(provenances, coming, digest)
    const archives = archivesOf(origin, coming)
    const isLean = !origin.parts && !archives.every(({ file }) => existsSync(file))
    if (isLean) await fetched(parts.registry, origin)
    else for (const archive of archives) await checked(archive, origin)
    const hasTree = !isLean || existsSync(join(coming, "tree"))
    const tree = hasTree ? (await artifacts.add(join(coming, "tree"))).digest : origin.tree
    if (tree !== origin.tree)
      throw new Error(`the tree of ${digest} should be ${origin.tree}, but ${tree} was received`)
    for (const { image, file } of isLean ? [] : archives)
      await containers.load(image, createReadStream(file), AbortSignal.timeout(timeoutMs))
    // Comes last, for it allows the image to run here.
    await provenances.remember(origin)
  }
  return {
    has,
    addReceived,
    removals: () => containers.imageRemovals(),
    async lost(digests) {
      const isTagged = await containers.tagged(AbortSignal.timeout(30_000))
      const lost: Digest[] = []
      for (const digest of digests) {
        const origin = await provenances.of(digest)
        if (origin && !origin.registry && !imagesOf(origin).every(isTagged) && !(await has(digest)))
          lost.push(digest)
      }
      return lost
    },
    async pack(digest, lean) {
      const reported = await provenances.of(digest)
      if (!reported)
        throw new Error(`there is no image ${digest} on this server; push a commit to build a new release`)
      const signal = AbortSignal.timeout(timeoutMs)
      const origin = lean && !reported.parts ? await published(reported, signal) : reported
      const leaving = await folder()
      try {
        for (const { image, file } of lean && origin.registry ? [] : archivesOf(origin, leaving))
          await pipeline(await containers.save(image, signal), createWriteStream(file))
        // An agent that moved to another node still knows its images, but no longer has their source trees.
        if (!lean || !origin.registry || (await artifacts.addedAt(origin.tree)) !== undefined)
          await artifacts.copy(origin.tree, join(leaving, "tree"))
        await writeFile(join(leaving, "origin.json"), JSON.stringify(origin))
      } catch (error) {
        await discard(leaving)
        throw error
      }
      const tar = packed(leaving)
      tar.on("close", () => void discard(leaving))
      return tar
    },
    async unpack(digest, tar) {
      const coming = await folder()
      try {
        await unpackInto(coming, tar)
        await addReceived(digest, coming)
      } finally {
        await discard(coming)
      }
    },
    async remove(digest, addedBefore) {
      const origin = await provenances.of(digest)
      if (!origin) return 0
      // Building and receiving an image both add its tree, so the tree's time is the image's.
      const at = await artifacts.addedAt(origin.tree)
      if (at !== undefined && at >= addedBefore) return undefined
      const signal = AbortSignal.timeout(60_000)
      let freed = 0
      for (const one of imagesOf(origin)) {
        if (await provenances.isPart(one, digest)) continue
        const image = await containers.image(one, signal)
        if (!(await containers.removeImage(one, signal))) return undefined
        // An image that others tagged too stays.
        if (!(await containers.image(one, signal))) freed += image?.bytes ?? 0
      }
      await provenances.forget(digest)
      const others = await provenances.from(origin.tree)
      const tree = others.length > 0 ? undefined : await artifacts.remove(origin.tree, addedBefore)
      return freed + (tree ?? 0)
    },
  }
}

/** Whether an extracted transfer is that of an image. A folder cannot contain its own digest. */
export async function holdsImage(folder: string, digest: Digest): Promise<boolean> {
  const file = join(folder, "origin.json")
  const found = await lstat(file).catch(() => undefined)
  return found?.isFile() === true && found.size < 1024 ** 2 && (await readFile(file, "utf8")).includes(digest)
}

type Archive = { readonly image: Digest; readonly file: string }

const archivesOf = (origin: Provenance, folder: string): readonly Archive[] =>
  imagesOf(origin).map((image) => ({
    image,
    file: join(folder, origin.parts ? `${image.slice("sha256:".length)}.tar` : "image.tar"),
  }))

/** Throws unless the tar contains exactly the image of this origin. Releases share parts, so those have no commit. */
async function checked({ image, file }: Archive, { commit, parts }: Provenance): Promise<void> {
  const found = (await verifyImageArchive(file, image))["org.opencontainers.image.revision"]
  if (!parts && found !== commit)
    throw new Error(
      `${image} is labelled with commit ${found ?? "none"}, but its provenance records commit ${commit}`,
    )
}

async function fetched(registry: ImageRegistry | undefined, origin: Provenance): Promise<void> {
  if (!registry) throw new NotFetched("this server is not configured to pull from a registry")
  await registry.pull(origin, AbortSignal.timeout(timeoutMs)).catch((error: unknown) => {
    throw new NotFetched(errorText(error))
  })
}

async function readOrigin(provenances: Provenances, coming: string, digest: Digest): Promise<Provenance> {
  const reported = await readFile(join(coming, "origin.json"), "utf8").catch(() => undefined)
  if (reported === undefined) throw new Error(`rejected ${digest}: it was received without its origin.json`)
  const origin = provenances.read(reported)
  if (origin.parts && groupDigest(origin) !== digest)
    throw new Error(`rejected ${digest}: its images and its tree have the digest ${groupDigest(origin)}`)
  if (origin.image !== digest)
    throw new Error(`rejected ${digest}: it was received with the provenance of ${origin.image}`)
  return origin
}
