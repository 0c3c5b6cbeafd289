// A private server runs on storage that is being built or examined. It does not end with the process that started it.
import { isWithin } from "../../../lib/file-trees.ts"
import { startOf } from "../../../providers/compute/proc.ts"
import { containersOf } from "../containers.ts"
import type { ServiceServer } from "../records.ts"

const prefix = "private "

/** The revision of its container names that process, and the folder of the storage. */
export const privateRevision = (folder: string): string =>
  `${prefix}${process.pid} ${startOf(process.pid)} ${folder}`

/** Removes those below an agent's folder whose process has died, and any on the storage in `folder`. */
export async function removePrivateServers(server: ServiceServer, folder?: string): Promise<void> {
  await (await containersOf(server)).killAll((revision) => {
    const [, pid, start, own = ""] = new RegExp(`^${prefix}(\\d+) (\\S+) (.*)$`, "s").exec(revision) ?? []
    return own === folder || (isWithin(own, [server.agentDir]) && String(startOf(Number(pid))) !== start)
  })
}
