import { existsSync } from "node:fs"
import { chmod, chown, mkdir, rename } from "node:fs/promises"
import { join } from "node:path"
import type { ComposeMount } from "../../../core/model/compose/model.ts"
import type { BindMount } from "../../../providers/containers/allowlist.ts"
import type { ServiceContainers } from "../../../providers/containers/service-containers.ts"
import { deleteFolder } from "../delete-folder.ts"
import type { ImageSoftware } from "../records.ts"
import type { StoredService } from "../runtime.ts"
import { volumeFolder } from "../volumes.ts"
import { commitFiles, copyReadable } from "./mounted-files.ts"
import { wantedOf } from "./prepare.ts"

/** Like Docker, it fills a new volume with what the image has at its path, and gives it the same owner. */
export async function volumeMounts(
  service: StoredService,
  image: ImageSoftware,
  containers: ServiceContainers,
): Promise<readonly BindMount[]> {
  const { container, definition } = service.storage
  const declaredAt = (at: string): ComposeMount | undefined =>
    container?.mounts.find(({ target }) => target === at)
  const mounts = image.volumes.map((at) => ({
    source: volumeFolder(service, at),
    at,
    writable: !declaredAt(at)?.isReadOnly,
  }))
  for (const { source, at } of mounts.filter(({ source }) => !existsSync(source))) {
    const fresh = `${source}.new`
    await deleteFolder(service, fresh)
    await mkdir(fresh)
    const mount = declaredAt(at)
    // A database refuses a folder with a .gitkeep.
    const seed = mount?.kind === "data" && !definition.engine ? mount.seed : undefined
    if (seed !== undefined) await fillFromCommit(service, seed, fresh)
    await chmod(fresh, 0o777)
    if (seed === undefined) await containers.fillFromImage(image.id, { source: fresh, at })
    // With Compose, this would be a folder of that user on the machine.
    const [, user, group = 0] = /^(\d+)(?::(\d+))?$/.exec(container?.user ?? "") ?? []
    if (user && process.getuid?.() === 0) await chown(fresh, Number(user), Number(group))
    await rename(fresh, source)
  }
  return mounts
}

/** As with Compose, a folder that is not committed begins empty. */
async function fillFromCommit(service: StoredService, path: string, folder: string): Promise<void> {
  const find = commitFiles(service.agentDir, wantedOf(service).digest)
  if (existsSync(join(await find("."), path))) await copyReadable(await find(path), folder)
}
