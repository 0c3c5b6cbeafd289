import { rm } from "node:fs/promises"
import { withOwnNode } from "../../providers/containers/own-node.ts"
import { containersOf } from "./containers.ts"
import type { ServiceServer } from "./records.ts"

/** Without root, only another container can remove the files that a container has written. */
export async function deleteFolder(server: ServiceServer, folder: string): Promise<void> {
  const remove = (): Promise<void> => rm(folder, { recursive: true, force: true })
  await remove().catch(async (error: NodeJS.ErrnoException) => {
    if (error.code !== "EACCES" && error.code !== "EPERM") throw error
    const containers = await containersOf(server)
    const { command, mounts } = withOwnNode(
      'for (const name of fs.readdirSync("/old")) fs.rmSync("/old/" + name, { recursive: true })',
    )
    const spec = {
      image: await containers.emptyImage(),
      entrypoint: command,
      mounts: [...mounts, { source: folder, at: "/old", writable: true }],
    }
    await containers.run(spec, AbortSignal.timeout(600_000))
    await remove()
  })
}
