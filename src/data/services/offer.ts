// Storage that waits for the control plane. Each step is one rename, so an offer is either accepted or withdrawn.
import { randomUUID } from "node:crypto"
import { existsSync } from "node:fs"
import { mkdtemp, rename } from "node:fs/promises"
import { basename, join } from "node:path"
import type { DataProof } from "../../core/model/services.ts"
import { deleteFolder } from "./delete-folder.ts"
import { incomingIn, type LocalService, offeredIn, readStorage, writeStorage } from "./records.ts"

/** The proof of the storage that is offered, or accepted but not in place yet. */
export const offeredProof = async (home: string): Promise<DataProof | undefined> =>
  ((await readStorage(offeredIn(home))) ?? (await readStorage(incomingIn(home))))?.proof

/** Turns the offer into incoming storage, once the control plane has stopped the application for it. */
export async function acceptOffer({ home, record }: LocalService): Promise<void> {
  const { step, offeredAt } = record.spec.dataSwitch ?? {}
  if (step !== "switching" || existsSync(incomingIn(home))) return
  if ((await readStorage(offeredIn(home)))?.proof?.at === offeredAt) await takeOffer(home, incomingIn(home))
}

/** Offers storage that an earlier operation has replaced. Nothing is copied, and its contents are not examined. */
export async function offerReplaced({ home }: LocalService, folder: string): Promise<void> {
  const storage = await readStorage(folder)
  if (!storage) throw new Error(`${folder} has no storage.json`)
  const proof = { operation: "return", source: basename(folder), at: Date.now() } as const
  await writeStorage(folder, { ...storage, id: randomUUID(), proof, keptAs: basename(folder) })
  await rename(folder, offeredIn(home))
}

/** Returns false if there is no offer, as when the agent has accepted it. Replaced storage gets its name back. */
export async function withdrawOffer(service: LocalService): Promise<boolean> {
  const { home } = service
  const storage = await readStorage(offeredIn(home))
  if (!storage) return false
  if (storage.keptAs !== undefined) return takeOffer(home, join(home, storage.keptAs))
  const folder = await mkdtemp(join(home, `new-${process.pid}-`))
  return takeOffer(home, folder).finally(() => deleteFolder(service, folder))
}

const takeOffer = (home: string, target: string): Promise<boolean> =>
  rename(offeredIn(home), target).then(
    () => true,
    (error: NodeJS.ErrnoException) => (error.code === "ENOENT" ? false : Promise.reject(error)),
  )
