import {
  closeSync,
  constants,
  existsSync,
  fchmodSync,
  fchownSync,
  fstatSync,
  fsyncSync,
  lstatSync,
  openSync,
  statSync,
} from "node:fs"
import { mkdir, mkdtemp, readFile, rename, rm, writeFile } from "node:fs/promises"
import { basename, dirname, extname, join } from "node:path"
import type { Bridge } from "../../../core/model/bridge.ts"
import { sumOf } from "../../../core/model/counts.ts"
import { requireRoom } from "../../../lib/disk.ts"
import { errorText } from "../../../lib/error-text.ts"
import { isWithin } from "../../../lib/file-trees.ts"
import { dataFoldersIn, openExactly, originalOf, realPathIn, restoredName } from "../../data-files.ts"
import { outputOf, startTool } from "../../tool.ts"
import {
  type Activity,
  type BridgeStep,
  type Database,
  type RestoreContext,
  type Saved,
  UnknownOutcome,
} from "../database.ts"
import { type Described, describeFiles, verifiedDescription } from "../saved-files.ts"
import type { SqliteOperations } from "./sqlite-main.ts"

/** SQLite blocks its caller, so each operation has a process of its own. */
export async function runSqlite<Name extends keyof SqliteOperations>(
  name: Name,
  signal: AbortSignal,
  ...args: Parameters<SqliteOperations[Name]>
): Promise<Awaited<ReturnType<SqliteOperations[Name]>>> {
  const main = join(import.meta.dirname, `sqlite-main${extname(import.meta.filename)}`)
  const argv = [process.execPath, "--no-warnings", main, name, JSON.stringify(args)]
  const env = { NODE_COMPILE_CACHE: process.env.NODE_COMPILE_CACHE }
  const isUrgent = name !== "compare" && name !== "checkIntact"
  return JSON.parse(await outputOf(startTool(argv, { env, signal, isUrgent })))
}

const sizeOf = (path: string): number => statSync(path, { throwIfNoEntry: false })?.size ?? 0

/** The files beside a database that hold a part of its content. */
const journals = ["-wal", "-journal"]

/** `isDamaged`: these are the bytes of a damaged file and its journals, which a restore has replaced. */
type Description = Described & { readonly isDamaged?: true }

const isDamagedCopy = async (file: string): Promise<boolean> =>
  (await verifiedDescription<Description>(file))?.isDamaged === true

/** `home`: the folder of a region's data folders, which is `homeInside` in a throwaway folder. The file may be missing. */
export function sqliteDatabase(
  home: string,
  homeInside: string,
  name: string,
  neighbours: readonly { readonly who: string; readonly home: string }[],
): Database {
  const path = realPathIn(home, name)
  const scope = { engine: "sqlite", name } as const
  async function save(file: string, signal: AbortSignal): Promise<Saved> {
    await runSqlite("copy", signal, path, file, "whole")
    return { scope, content: Object.values((await describeFiles(file, [file], {})).checksums).join() }
  }
  async function saveDamaged(file: string, signal: AbortSignal): Promise<Saved> {
    const suffixes = ["", ...journals.filter((suffix) => sizeOf(path + suffix) > 0)]
    for (const suffix of suffixes) await runSqlite("copyBytes", signal, path + suffix, file + suffix)
    const files = suffixes.map((suffix) => file + suffix)
    return {
      scope,
      content: Object.values((await describeFiles(file, files, { isDamaged: true })).checksums).join(),
    }
  }
  async function checkRestore(): Promise<void> {
    const sharing = neighbours.find((one) => isWithin(path, dataFoldersIn(one.home)))
    if (sharing)
      throw new Error(
        `${sharing.who} uses ${name} too, and would lose its writes; give each a data folder of its own`,
      )
  }
  async function recover({ signal }: RestoreContext): Promise<void> {
    if (existsSync(path)) await runSqlite("recover", signal, path)
  }
  /** Returns a file with the content that the live one gets. That of a damaged file is the saved one itself. */
  async function prepare(file: string, { scratch, signal }: RestoreContext): Promise<string> {
    await checkRestore()
    const isDamaged = await isDamagedCopy(file)
    const stray = existsSync(path) ? undefined : journals.map((suffix) => path + suffix).find(sizeOf)
    if (stray)
      throw new Error(`SQLite would apply ${stray} to the restored file, and damage it; move that file away`)
    requireRoom(scratch, sizeOf(file))
    requireRoom(dirname(path), 2 * sizeOf(file))
    if (isDamaged) return file
    const result = join(await mkdtemp(join(scratch, "sqlite-")), "result")
    await runSqlite("prepare", signal, file, result, existsSync(path) ? path : undefined)
    return result
  }
  return {
    ...scope,
    copies: new Map(),
    bytes: sizeOf(path) + sizeOf(`${path}-wal`),
    isEmpty: !existsSync(path),
    async copy(dir, extent, signal) {
      const pristine = await originalOf(dir, name, extent, async (file) =>
        writeFile(`${file}.omitted`, JSON.stringify(await runSqlite("copy", signal, path, file, extent))),
      )
      const omitted: readonly string[] = JSON.parse(await readFile(`${pristine}.omitted`, "utf8"))
      const copy = join(dir, homeInside, name)
      await mkdir(dirname(copy), { recursive: true })
      await runSqlite("duplicate", signal, pristine, copy)
      let rounds = 0
      const copiedAtSeconds = Math.floor(Date.now() / 1_000)
      return {
        bridge: (step, bridges) => bridgeIn(copy, step, bridges, signal),
        sharedValue: (column) => runSqlite("sharedValue", signal, copy, column, copiedAtSeconds),
        async addRows({ table }, constants) {
          // An argument may not be as long as all constants.
          const file = join(dir, "environment", "constants.json")
          await writeFile(file, JSON.stringify(constants))
          await runSqlite("addRows", signal, copy, table, file, ++rounds)
        },
        activity: () => activityOf(name, copy),
        compare: async () => ({
          name,
          omitted,
          usesOmitted: extent === "schema" && omitted.length > 0,
          ...(await runSqlite("compare", signal, pristine, copy, omitted)),
        }),
        [Symbol.asyncDispose]: async () => undefined,
      }
    },
    bridge: (step, bridges, signal) => bridgeIn(path, step, bridges, signal),
    save,
    checkSnapshot: async (signal) => void (await runSqlite("checkReadable", signal, path)),
    checkRestore,
    async restoreBeside(file, snapshot, { signal }) {
      await verifiedDescription(file)
      await placeBeside(file, path, restoredName(basename(path), snapshot), signal)
      return restoredName(path, snapshot)
    },
    async rehearse(file, context) {
      await recover(context)
      const result = await prepare(file, context)
      if (result !== file) await rm(result)
    },
    // Only the region's own instances can reach the file, and they have stopped.
    async beginReplacement(file, context) {
      await recover(context)
      const isDamaged = existsSync(path) && (await runSqlite("isDamaged", context.signal, path))
      if (isDamaged) context.report(`${name} is damaged, so its bytes are saved as they are`)
      let result = ""
      return {
        save: isDamaged ? saveDamaged : existsSync(path) ? save : undefined,
        async prepare() {
          result = await prepare(file, context)
        },
        async commit() {
          if (!existsSync(path)) return placeBeside(result, path, basename(path), context.signal)
          // SQLite can neither write into a damaged file reliably, nor read from one.
          if (isDamaged || result === file)
            return placeBeside(result, path, basename(path), context.signal, true)
          const failure = await runSqlite("replace", context.signal, result, path).catch((error: unknown) => {
            throw new UnknownOutcome(errorText(error))
          })
          if (failure !== null) throw new Error(failure)
        },
        [Symbol.asyncDispose]: async () => undefined,
      }
    },
  }
}

/** Nothing can be prepared before the migration, so the region's writers are stopped meanwhile. */
export async function bridgeIn(
  file: string,
  step: BridgeStep,
  bridges: readonly Bridge[],
  signal: AbortSignal,
): Promise<void> {
  if (step === "after") await runSqlite("setDefaults", signal, file, bridges)
}

/**
 * Creates a database in the folder of `neighbour`, for that folder's owner, with the journals that `file` has. Nothing
 * is changed before all are copied. `replaces`: it takes the place of a database that no program has open.
 */
async function placeBeside(
  file: string,
  neighbour: string,
  name: string,
  signal: AbortSignal,
  replaces = false,
): Promise<void> {
  const suffixes = ["", ...journals.filter((suffix) => sizeOf(file + suffix) > 0)]
  requireRoom(
    dirname(neighbour),
    sumOf(suffixes, (suffix) => sizeOf(file + suffix)),
  )
  const folder = openExactly(dirname(neighbour), constants.O_DIRECTORY)
  const target = `/proc/${process.pid}/fd/${folder}/${name}`
  const partialOf = (suffix: string): string => `${target}${suffix}.partial`
  try {
    if (existsSync(target) && !replaces)
      throw new Error(`${join(dirname(neighbour), name)} exists; use that file, or delete it first`)
    const { uid, gid, mode } = replaces ? lstatSync(target) : fstatSync(folder)
    for (const suffix of suffixes) {
      await rm(partialOf(suffix), { force: true })
      const created = openSync(partialOf(suffix), "wx", 0o600)
      try {
        await runSqlite("duplicate", signal, file + suffix, `/proc/${process.pid}/fd/${created}`)
        fchmodSync(created, mode & 0o666)
        if (process.getuid?.() === 0) fchownSync(created, uid, gid)
      } finally {
        closeSync(created)
      }
    }
    try {
      // SQLite would apply the old journals to the new file.
      if (replaces) for (const suffix of [...journals, "-shm"]) await rm(target + suffix, { force: true })
      for (const suffix of suffixes) await rename(partialOf(suffix), target + suffix)
      fsyncSync(folder)
    } catch (error) {
      throw replaces ? new UnknownOutcome(errorText(error)) : error
    }
  } finally {
    for (const suffix of suffixes) await rm(partialOf(suffix), { force: true })
    closeSync(folder)
  }
}

/** The byte of the -shm file that a writer locks in WAL mode. */
const walWriteLock = 120

/** Reads the kernel's table of locks, because taking a lock in order to test it could make the command fail. */
async function activityOf(name: string, path: string): Promise<Activity> {
  const shared = statSync(`${path}-shm`, { throwIfNoEntry: false })
  const inode = (shared ?? statSync(path, { throwIfNoEntry: false }))?.ino
  const held = [
    ...(await readFile("/proc/locks", "utf8")).matchAll(/ (READ|WRITE) \S+ \w+:\w+:(\d+) (\d+) (\w+)/g),
  ]
    .filter((lock) => Number(lock[2]) === inode)
    .map(([, kind, , start, end]) => ({ isWrite: kind === "WRITE", start: Number(start), end: Number(end) }))
  const isWriting = held.some(
    ({ isWrite, start, end }) => isWrite && (!shared || (start <= walWriteLock && walWriteLock <= end)),
  )
  // In WAL mode, an idle connection holds one lock.
  return {
    isActive: isWriting || held.length > (shared ? 1 : 0),
    locks: isWriting ? [{ name, holder: "" }] : [],
  }
}
