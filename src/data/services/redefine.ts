import { randomUUID } from "node:crypto"
import { describeService } from "../../core/model/services.ts"
import { errorText } from "../../lib/error-text.ts"
import { canServe, moveAdvice, needsImport, proved } from "./compatibility.ts"
import { imageFor } from "./compose/prepare.ts"
import { redefinedFromCompose } from "./compose/redefine.ts"
import { containersOf } from "./containers.ts"
import { saveLayer } from "./layer.ts"
import { type Software, type Storage, writeStorage } from "./records.ts"
import type { StoredService } from "./runtime.ts"
import { findSoftware } from "./software.ts"
import { withMajorOf } from "./storage.ts"
import { withPresentVolumes } from "./volumes.ts"

/**
 * The description of existing storage under the definition that was applied. Calls `stop` once the new software is
 * present. Throws if that cannot serve the data.
 */
export async function redefined(
  service: StoredService,
  stop: () => Promise<void>,
  signal: AbortSignal,
): Promise<Storage> {
  const { storage, record } = service
  const { definition, appliedAt } = record.spec
  const { kind } = storage.software
  if (storage.refusal?.appliedAt === appliedAt) throw new Error(storage.refusal.problem)
  const wanted = withMajorOf(storage, definition)
  if (definition.engine !== storage.definition.engine || (definition.image && kind === "program"))
    throw needsImport(service)
  // An image's own entrypoint gives a database other folders and another login.
  if (definition.engine && !definition.compose !== !storage.definition.compose) throw needsImport(service)
  if (definition.compose) return redefinedFromCompose(service, stop, signal)
  if (wanted.version !== undefined && !canServe(storage, wanted)) throw needsImport(service)
  const found = await findSoftware(service, wanted, { kinds: [kind], refreshes: true, signal })
  if (!canServe(storage, found)) throw needsImport(service)
  const software = await withPresentVolumes(service, found)
  const next = {
    ...service,
    storage: {
      ...storage,
      id: randomUUID(),
      definition,
      appliedAt,
      software,
      container: undefined,
      refusal: undefined,
    },
  }
  await stop()
  try {
    await saveLayer(service, signal, next)
    return isSameSoftware(storage.software, software) ? next.storage : await proved(service, next, signal)
  } catch (error) {
    signal.throwIfAborted()
    const problem = `the previous software keeps running, because with ${describeService(definition)}, ${errorText(error)}. ${definition.engine ? moveAdvice(service) : "Remove the cause, and apply the change again"}`
    await writeStorage(service.folder, { ...storage, refusal: { appliedAt, problem } })
    throw new Error(problem)
  }
}

const isSameSoftware = (a: Software, b: Software): boolean =>
  a.kind === "image" ? b.kind === "image" && a.id === b.id : b.kind === "program" && a.path === b.path

/** Pulls the image again if it was pruned while its service was stopped. */
export async function withImagePresent(service: StoredService, signal: AbortSignal): Promise<StoredService> {
  const { software: before, definition, container } = service.storage
  if (before.kind !== "image" || (await (await containersOf(service)).image(before.id))) return service
  const found = await (container
    ? imageFor(service, container, { origin: service.storage }, signal, definition)
    : findSoftware(service, withMajorOf(service.storage, definition), { kinds: ["image"], signal }))
  const software = await withPresentVolumes(service, found)
  if (!canServe(service.storage, software))
    throw new Error(
      `its image was removed, and its tag now has version ${software.version} instead of ${before.version}; declare and apply an image with that version`,
    )
  const next = { ...service, storage: { ...service.storage, id: randomUUID(), software } }
  const storage = isSameSoftware(before, software)
    ? next.storage
    : await proved(service, next, signal).catch((error: unknown) => {
        throw new Error(
          `its image was removed, and with the one that its tag now has, ${errorText(error)}; declare and apply a tag of the earlier image, such as one that names its distribution`,
        )
      })
  await writeStorage(service.folder, storage)
  return { ...service, storage }
}
