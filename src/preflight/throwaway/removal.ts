import { existsSync, readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { setTimeout } from "node:timers/promises"
import type { Digest } from "../../core/model/ids.ts"
import { engineFile, keyIn } from "../../installation/folders.ts"
import { discard } from "../../lib/file-trees.ts"
import { imagesOf } from "../../lib/group-digest.ts"
import type { Provenance } from "../../ports/provenance.ts"
import { withOwnNode } from "../../providers/containers/own-node.ts"

const maxAttempts = 50
const engineDelayMs = 1_000

/** Every throwaway folder has a cleaner process, and most never hold a container. */
const loadContainers = () => import("../../providers/containers/index.ts")

function imagesIn(dir: string): readonly Digest[] {
  const names = existsSync(join(dir, "images")) ? readdirSync(join(dir, "images")) : []
  return names
    .filter((name) => /^\w{64}\.json$/.test(name))
    .flatMap((name) => imagesOf(JSON.parse(readFileSync(join(dir, "images", name), "utf8")) as Provenance))
}

const engineOf = (dir: string): string | undefined =>
  existsSync(join(dir, engineFile)) ? readFileSync(join(dir, engineFile), "utf8") : undefined

/** Removes what an environment has left in its folder: containers, data and logs. The artifacts stay. */
export async function removeEnvironment(dir: string): Promise<void> {
  const socket = engineOf(dir)
  const sidecars =
    socket === undefined ? undefined : new (await loadContainers()).Sidecars(socket, keyIn(dir))
  await sidecars?.removeAllContainers()
  if (socket !== undefined && existsSync(join(dir, "groups")))
    await (await loadContainers())
      .groupEngine(socket, keyIn(dir))
      .remove(undefined, AbortSignal.timeout(120_000))
  const [image] = imagesIn(dir)
  for (const name of ["environment", "groups", "run", "logs", "data", "handed", "containers"])
    await discard(join(dir, name)).catch(async (error: unknown) => {
      if (!sidecars || image === undefined) throw error
      // The files of a container belong to its user, so only a container can remove them.
      const { command, mounts } = withOwnNode(`fs.rmSync("/.folder/${name}", { recursive: true })`)
      const folder = { source: dir, at: "/.folder", writable: true }
      await sidecars.run({ image, command, mounts: [...mounts, folder] })
    })
}

/** Removes a folder with its containers and images. Processes that are just ending may still write to it. */
export async function removeThrowawayFolder(dir: string): Promise<void> {
  const socket = engineOf(dir)
  // The engine may still be creating a container for a caller that was killed.
  if (socket !== undefined) await setTimeout(engineDelayMs)
  // An engine that is down must not keep the files.
  await removeEnvironment(dir).catch(() => undefined)
  if (socket !== undefined) {
    const { dockerEngine } = await loadContainers()
    const engine = dockerEngine({ socket, owner: keyIn(dir) })
    for (const image of imagesIn(dir))
      await engine.removeImage(image, AbortSignal.timeout(60_000)).catch(() => undefined)
  }
  for (let attempt = 0; existsSync(dir) && attempt < maxAttempts; attempt++) {
    await discard(dir).catch(() => undefined)
    await setTimeout(100)
  }
}
