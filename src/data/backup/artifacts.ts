// The built releases, so that a restored server needs neither a build nor the repository.

import { createReadStream, existsSync } from "node:fs"
import { rm } from "node:fs/promises"
import { join } from "node:path"
import { finished } from "node:stream/promises"
import { artifactFolder } from "../../agent/artifacts/artifacts.ts"
import { imageTransfer } from "../../agent/artifacts/image-transfer.ts"
import { mixedTransfer } from "../../agent/artifacts/mixed-transfer.ts"
import { backupServer } from "../../core/model/backups.ts"
import { type AppName, type Digest, shortCommit } from "../../core/model/ids.ts"
import { pinnedArtifacts } from "../../core/releases/artifact-retention.ts"
import type { Application } from "../../core/state/application.ts"
import { stableIn } from "../../core/state/places.ts"
import { keyIn } from "../../installation/folders.ts"
import { requireRoom } from "../../lib/disk.ts"
import type { ArtifactTransfer } from "../../ports/artifacts.ts"
import { provenancesIn } from "../../providers/builder/index.ts"
import { dockerEngine } from "../../providers/containers/index.ts"
import { type Transfer, tryPart, writeGently } from "./parts.ts"
import { percentOf } from "./progress.ts"
import type { Restic, StoredRelease } from "./restic.ts"
import type { BackupServer } from "./server.ts"

export type SavedArtifact = { readonly app: AppName; readonly label: string; readonly digest: Digest }

/** The serving release of each region, and the one to roll back to. */
const savedRollouts = 2

const fileOf = ({ staged }: Transfer, { app, digest }: SavedArtifact): string =>
  join(staged, "artifacts", app, `${digest.slice("sha256:".length)}.tar`)

/** `isRequired`: it serves on this server, so a backup without it is incomplete. */
export type WantedArtifact = SavedArtifact & { readonly isRequired: boolean }

export const labelOf = (release: string): string => `release ${shortCommit(release)}`

export const artifactsToSave = (app: Application): readonly WantedArtifact[] =>
  pinnedArtifacts(app, savedRollouts).map((digest) => {
    const release = Object.values(app.releases).find((one) => one.digest === digest)
    return { app: app.app, label: labelOf(release?.id ?? ""), digest, isRequired: servesHere(app, digest) }
  })

/** Each release is a snapshot of its own, which later backups use without packing it again. */
export async function saveArtifacts(
  transfer: Transfer,
  wanted: readonly WantedArtifact[],
  stored: readonly StoredRelease[],
  { restic, settings: { server }, report }: BackupServer,
): Promise<readonly SavedArtifact[]> {
  const artifacts = artifactsOf(transfer, false)
  const present = new Set(stored.filter((one) => one.server === server).map(({ digest }) => digest))
  const saved: SavedArtifact[] = []
  for (const { isRequired, ...artifact } of wanted) {
    const { app, label, digest } = artifact
    if (!present.has(digest))
      await tryPart(transfer, app, label, async (signal) => {
        if (!isRequired && !(await artifacts.has(digest))) return
        const path = fileOf(transfer, artifact)
        await writeGently(path, await artifacts.pack(digest), signal)
        await using _ = { [Symbol.asyncDispose]: () => rm(path) }
        const onProgress = (share: number): void =>
          report({ app, step: `uploading ${label}, ${percentOf(share)}` })
        await restic.saveRelease({ server, digest, path }, onProgress, signal)
        present.add(digest)
      })
    if (present.has(digest)) saved.push(artifact)
  }
  return saved
}

/** Checks each against its digest. A test loads no image, because the server's engine already has them. */
export async function restoreArtifacts(
  transfer: Transfer,
  saved: readonly SavedArtifact[],
  restic: Restic,
  isTest: boolean,
): Promise<void> {
  const artifacts = artifactsOf(transfer, !isTest)
  const { releases } = await restic.catalog()
  for (const artifact of saved)
    await tryPart(transfer, artifact.app, artifact.label, async (signal) => {
      // Earlier versions put the artifacts into each backup.
      const inBackup = fileOf(transfer, artifact)
      const file = existsSync(inBackup) ? inBackup : await download(artifact, signal)
      await artifacts.unpack(artifact.digest, createReadStream(file, { signal }))
      await rm(file)
    })

  async function download({ digest }: SavedArtifact, signal: AbortSignal): Promise<string> {
    const stored = releases.find((one) => one.digest === digest)
    if (!stored) throw new Error("the destination no longer has it; the next backup saves it again")
    const target = join(transfer.staged, "releases")
    await restic.download(stored.id, target, signal)
    return join(target, stored.path)
  }
}

const servesHere = (app: Application, digest: Digest): boolean =>
  app.regions.some(
    (region) =>
      app.releases[stableIn(app, region)?.release ?? ""]?.digest === digest &&
      Object.values(region.instances).some(({ server }) => server === backupServer),
  )

export function artifactsOf(
  { agentDir, engine, staged }: Pick<Transfer, "agentDir" | "engine" | "staged">,
  loadsImages: boolean,
): ArtifactTransfer {
  const [folders, provenances] = [
    artifactFolder(join(agentDir, "artifacts")),
    provenancesIn(join(agentDir, "images")),
  ]
  const dir = join(staged, "..", "passing")
  return mixedTransfer({
    ...{ dir, folders },
    isImage: async (digest) => (await provenances.of(digest)) !== undefined,
    async images() {
      const socket = await engine()
      if (socket === undefined)
        throw new Error("no container engine responds; install or start Docker or Podman")
      const containers = dockerEngine({ socket, owner: keyIn(agentDir) })
      const save = containers.save.bind(containers)
      containers.save = async (digest, signal) => {
        requireRoom(staged, 2 * ((await containers.image(digest, signal))?.bytes ?? 0))
        return save(digest, signal)
      }
      if (!loadsImages) containers.load = (_, tar) => finished(tar.resume())
      return imageTransfer({ dir, containers, provenances, artifacts: folders })
    },
  })
}
