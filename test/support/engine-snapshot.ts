// Building the images of `realEngine` takes many times longer than starting an engine. A run builds them once
// and saves the storage before any test has used it; every later file starts its engine on a copy.
import { execFileSync } from "node:child_process"
import { createHash } from "node:crypto"
import { once } from "node:events"
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  writeFileSync,
} from "node:fs"
import { createServer, type Server } from "node:net"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import type { Digest } from "../../src/core/model/ids.ts"
import { engineIn, sharedFolder } from "./shared-engine.ts"

/** The ID of the base image, the digest of the contract server's image, and the output of its build. */
export type BuiltImages = { readonly base: string; readonly digest: Digest; readonly output: string }

export interface Snapshot extends Disposable {
  /** The images that have been copied into the folder; undefined if the caller has to build them. */
  readonly restored: BuiltImages | undefined
  /** Saves the folder for later files. Its engine must be idle. */
  save(images: BuiltImages): void
}

/**
 * Fills `dir`, whose engine has not started yet, from the snapshot. If there is none, other workers wait for
 * the caller to save it, until the result is disposed of. `programs`: those added to the base image.
 */
export async function restoreSnapshot(dir: string, programs: readonly string[]): Promise<Snapshot> {
  const nothingToSave = { save: (): void => undefined, [Symbol.dispose]: (): void => undefined }
  const folder = sharedFolder()
  // Each list of programs is used by one file, so its snapshot would only cost time and space.
  if (folder === undefined || programs.length > 0) return { ...nothingToSave, restored: undefined }
  const identity = JSON.stringify([folder, process.env.IMMUNITY_OWN_ENGINE])
  const name = `snapshot-${createHash("sha256").update(identity).digest("hex").slice(0, 16)}`
  const snapshot = join(folder, name)
  const lock = await acquireLock(name)
  if (existsSync(snapshot)) {
    lock.close()
    copyState(snapshot, dir)
    const restored = JSON.parse(readFileSync(join(snapshot, "built.json"), "utf8")) as BuiltImages
    return { ...nothingToSave, restored }
  }
  return {
    restored: undefined,
    save(images: BuiltImages): void {
      const partial = mkdtempSync(join(folder, "partial-"))
      copyState(dir, partial)
      writeFileSync(join(partial, "built.json"), JSON.stringify(images))
      renameSync(partial, snapshot)
    },
    [Symbol.dispose]: (): void => void lock.close(),
  }
}

/** The parts of the storage that hold the paths, networks or identity of one engine. */
const notPortable = ["libpod", "network", "engine-id"]

/** Copies the engine's images and build cache, and the builder's provenances and source trees. */
function copyState(from: string, to: string): void {
  const [source, target] = [join(engineIn(from), "root"), join(engineIn(to), "root")]
  mkdirSync(target, { recursive: true, mode: 0o700 })
  const copy = (paths: readonly string[], into: string): void =>
    void execFileSync("cp", ["--archive", "--reflink=auto", ...paths, into])
  const portable = readdirSync(source).filter((name) => !notPortable.includes(name))
  copy(
    portable.map((name) => join(source, name)),
    target,
  )
  copy([join(from, "images"), join(from, "artifacts")], to)
}

/** The lock is an abstract socket, which the kernel releases when its process is killed. */
async function acquireLock(name: string): Promise<Server> {
  for (;;) {
    const server = createServer().listen(`\0immunity-${name}`).unref()
    try {
      await once(server, "listening")
      return server
    } catch (error) {
      if (!(error instanceof Error && "code" in error && error.code === "EADDRINUSE")) throw error
      await sleep(100)
    }
  }
}
