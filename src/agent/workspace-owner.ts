import { chownSync, existsSync, mkdirSync } from "node:fs"
import { chmod, chown, lchown, mkdir } from "node:fs/promises"
import { dirname, join } from "node:path"
import { onDisk } from "../lib/file-names.ts"
import { walk } from "./artifacts.ts"
import { confinedUser, hidesOtherJobs } from "./confine.ts"

/** The parent of all jobs' folders. It is closed if each job can get its own view of it. */
export function createWorkFolder(folder: string): void {
  mkdirSync(folder, { mode: hidesOtherJobs() ? 0o700 : 0o711 })
}

/** Instances cannot enter it. The job can, but it cannot replace the folders in it with links. */
export async function createJobFolder(folder: string): Promise<void> {
  // A cleaner of temporary files may have removed the parent while it was empty.
  if (!existsSync(dirname(folder))) createWorkFolder(dirname(folder))
  await mkdir(folder, { recursive: true })
  await chmod(folder, 0o750)
  await chown(folder, -1, confinedUser() ?? -1)
}

/** Gives a folder to the user that runs confined commands. */
export async function chownToConfinedUser(folder: string): Promise<void> {
  const uid = confinedUser()
  if (uid === undefined) return
  chownSync(folder, uid, uid)
  const folders = new Set<string>()
  for (const path of await walk(folder)) {
    const parts = path.split("/")
    for (let i = 1; i < parts.length; i++) folders.add(parts.slice(0, i).join("/"))
    await lchown(onDisk(join(folder, path)), uid, uid)
  }
  for (const inner of folders) chownSync(onDisk(join(folder, inner)), uid, uid)
}
