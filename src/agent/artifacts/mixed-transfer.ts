import { mkdir, mkdtemp } from "node:fs/promises"
import { join } from "node:path"
import type { Digest } from "../../core/model/ids.ts"
import type { ArtifactTransfer } from "../../ports/artifacts.ts"
import { type ArtifactFolder, discard } from "./artifacts.ts"
import { holdsImage, type ImageTransfer } from "./image-transfer.ts"
import { unpackInto } from "./tar.ts"

export type MixedTransferParts = {
  /** The folder for transfers in flight. */
  readonly dir: string
  readonly folders: ArtifactFolder
  readonly isImage: (digest: Digest) => Promise<boolean>
  /** Called only when an image is involved. */
  readonly images: () => Promise<ImageTransfer>
}

/** Transfers the artifacts of a server that has both folders and images. */
export function mixedTransfer({ dir, folders, isImage, images }: MixedTransferParts): ArtifactTransfer {
  const ownerOf = async (digest: Digest): Promise<ArtifactTransfer> =>
    (await isImage(digest)) ? images() : folders
  let opened: ImageTransfer | undefined
  let prepared: Promise<unknown> | undefined
  return {
    has: async (digest) => (await ownerOf(digest)).has(digest),
    removals: () => opened?.removals?.(),
    async lost(digests) {
      const ofImages = (
        await Promise.all(digests.map(async (one) => ((await isImage(one)) ? [one] : [])))
      ).flat()
      if (ofImages.length === 0) return []
      opened = await images()
      return (await opened.lost?.(ofImages)) ?? []
    },
    pack: async (digest, lean) => (await ownerOf(digest)).pack(digest, lean),
    remove: async (digest, addedBefore) => (await ownerOf(digest)).remove(digest, addedBefore),
    async unpack(digest, tar) {
      // Removes partial transfers of an agent that died.
      prepared ??= discard(dir).catch(() => undefined)
      await prepared
      await mkdir(dir, { recursive: true, mode: 0o700 })
      const incoming = await mkdtemp(join(dir, "artifact-"))
      try {
        await unpackInto(incoming, tar)
        const owner = (await holdsImage(incoming, digest)) ? await images() : folders
        await owner.addReceived(digest, incoming)
      } finally {
        await discard(incoming)
      }
    },
  }
}
