import { spawn } from "node:child_process"
import { once } from "node:events"
import { chmodSync, mkdtempSync, realpathSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { commandOf } from "./supervisor.ts"

export const folderPrefix = "immunity-throwaway-"

export type ThrowawayFolder = AsyncDisposable & { readonly dir: string }

/**
 * A temporary folder with the layout of an agent's, for the artifacts that environments run. Another process removes
 * it, with its containers and images, as soon as this one disposes of it or dies.
 */
export function throwawayFolder(parent: string = tmpdir()): ThrowawayFolder {
  const dir = realpathSync(mkdtempSync(join(parent, folderPrefix)))
  // Builds and instances run as other users.
  chmodSync(dir, 0o711)
  const [file, ...args] = commandOf("cleaner-main")
  const cleaner = spawn(file, [...args, dir], {
    cwd: "/",
    detached: true,
    stdio: ["pipe", "ignore", "ignore"],
  })
  const exited = once(cleaner, "exit")
  return {
    dir,
    async [Symbol.asyncDispose]() {
      cleaner.stdin.end()
      await exited
    },
  }
}
