import { randomUUID } from "node:crypto"
import { readdir } from "node:fs/promises"
import { dirname, join } from "node:path"
import { describeService } from "../../../core/model/services.ts"
import { errorText } from "../../../lib/error-text.ts"
import { canServe, moveAdvice, needsImport, proved } from "../compatibility.ts"
import { deleteFolder } from "../delete-folder.ts"
import { saveLayer } from "../layer.ts"
import { type ImageSoftware, type Storage, writeStorage } from "../records.ts"
import type { StoredService } from "../runtime.ts"
import { withPresentVolumes } from "../volumes.ts"
import { conflictOf } from "./comparison.ts"
import { filesIn, keepWrittenFiles } from "./mounted-files.ts"
import { prepareContainer } from "./prepare.ts"
import { ComposeRuntime } from "./runtime.ts"
import { type AppliedContainer, changedSettings, loginChange, officialImageOf } from "./settings.ts"

/** Like `redefined`, for a definition from a Compose file. It also gives a database the passwords of its variables. */
export async function redefinedFromCompose(
  service: StoredService,
  stop: () => Promise<void>,
  signal: AbortSignal,
): Promise<Storage> {
  const { storage, record, folder } = service
  const { definition, appliedAt } = record.spec
  const [image, present] = [officialImageOf(definition), storage.container]
  await removeUnusedFiles(service)
  const prepared = await prepareContainer(service, folder, { origin: storage, refreshes: true }, signal)
  const { container } = prepared
  if (!canServe(storage, prepared.software)) throw needsImport(service, prepared.software.version)
  const software = (await withPresentVolumes(service, prepared.software)) as ImageSoftware
  const change = present && loginChange(present.login, container.login)
  if (present && change === "names") {
    const { because, advice } = conflictOf(record, present, container) ?? {}
    throw new Error(`${because}. ${advice}`)
  }
  const [from, to] = [dataFolderOf(storage), dataFolderOf({ definition, software, container })]
  if (from !== to)
    throw new Error(
      `it would look for its data in ${to} instead of ${from}, so it keeps running as it is. ${moveAdvice(service)}`,
    )

  const next: Storage = {
    ...storage,
    id: randomUUID(),
    definition,
    appliedAt,
    software,
    container,
    refusal: undefined,
  }
  // A crash may follow the change of the password, and an administrator may have changed it by hand.
  const login = container.login && { ...container.login, formerPassword: present?.login?.password }
  const tried: AppliedContainer = { ...container, login }
  const changing = { ...service, storage: { ...next, container: tried } }
  const isNewImage = storage.software.kind !== "image" || storage.software.id !== software.id
  await stop()
  try {
    await saveLayer(service, signal, changing)
    if (present) await keepWrittenFiles(join(folder, "data"), present, container)
    // Settings can hide data too: Redis starts empty once `appendonly` is turned on.
    const isChanged = isNewImage || !present || changedSettings(present, container, image).length > 0
    const { proof } = isChanged ? await proved(service, changing, signal) : storage
    if (change && image?.passwordChange && login)
      await new ComposeRuntime(changing, software, tried).runAlone(image.passwordChange.code, signal, {
        STATEMENTS: image.passwordChange.statements(login),
      })
    return { ...next, proof: isNewImage ? proof : storage.proof }
  } catch (error) {
    signal.throwIfAborted()
    const problem = `it keeps its previous settings, because with the new ones of ${describeService(definition)}, ${errorText(error)}. ${image ? moveAdvice(service) : "Remove the cause, and apply the change again"}`
    await writeStorage(folder, { ...storage, refusal: { appliedAt, problem } })
    throw new Error(problem)
  }
}

const dataFolderOf = ({
  definition,
  software,
  container,
}: Pick<Storage, "definition" | "software" | "container">): string | undefined =>
  officialImageOf(definition)?.dataFolder({
    ...(software.kind === "image" && software.env),
    ...container?.env,
  })

/** Those of earlier settings, and of attempts that were refused. */
async function removeUnusedFiles(service: StoredService): Promise<void> {
  const { container } = service.storage
  if (!container) return
  const all = dirname(filesIn(join(service.folder, "data"), container))
  for (const name of await readdir(all))
    if (name !== container.filesId) await deleteFolder(service, join(all, name))
}
