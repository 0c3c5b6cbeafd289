import { closeSync, openSync } from "node:fs"
import { quoted } from "../../../core/model/sql-names.ts"
import { folderOf, standInPassword } from "../../../preflight/throwaway/declared-services.ts"
import { standInName } from "../../../preflight/throwaway/stand-ins.ts"
import { serviceFolder } from "../../../preflight/throwaway/throwaway.ts"
import type { Address } from "../../addresses.ts"
import { originalOf } from "../../data-files.ts"
import { outputOf } from "../../tool.ts"
import { archiveFilesOf } from "./archive.ts"
import type { Storage } from "./catalog.ts"
import { connect, literal, type Session } from "./client.ts"
import { dump, givingWay } from "./dump.ts"
import { withSearchPath } from "./load.ts"
import { programsOf } from "./programs.ts"
import { ownershipIn } from "./scope.ts"

/** `address` is `live` with the name of the copy. */
export type Source = {
  readonly live: Address
  readonly address: Address
  readonly storage: readonly Storage[]
  readonly roles: readonly string[]
  readonly searchPath: string
  readonly encoding: string
}

/** Immunity's own work on the copy uses one core. */
export const ownSettings = {
  max_parallel_maintenance_workers: "0",
  max_parallel_workers_per_gather: "0",
  jit: "off",
  work_mem: "32MB",
}
const ownOptions = Object.entries(ownSettings).map(([name, value]) => `-c ${name}=${value}`)

/** Each declared service has a disposable server of its own, and all external databases share one. */
export const copyFolderOf = ({ live: { service } }: Source): string =>
  service ? folderOf(service.name) : "postgresql"

/** Connects to the disposable server of a throwaway folder. `address` is that of the copy. */
export async function reachCopy(
  source: Source,
  dir: string,
  cleanup: AsyncDisposableStack,
  signal: AbortSignal,
): Promise<{ readonly address: Address; readonly observer: Session }> {
  // A socket's path has at most 107 bytes, so its folder is named by a descriptor.
  const sockets = cleanup.adopt(openSync(serviceFolder(dir, copyFolderOf(source)), "r"), closeSync)
  const address = {
    ...source.address,
    host: `/proc/${process.pid}/fd/${sockets}`,
    port: "5432",
    password: source.live.service?.isFromCompose ? source.live.password : standInPassword,
    sslMode: "disable",
  }
  // A session in the copy itself would keep a command from dropping it.
  const elsewhere = address.service ? { database: "postgres" } : { user: "postgres", database: standInName }
  const observer = cleanup.use(await connect({ ...address, ...elsewhere }, signal))
  return { address, observer }
}

/** Creates the database and the roles that are missing. Policies and migrations may name any role. */
export async function createDatabase(
  observer: Session,
  { address, roles, searchPath, encoding }: Source,
): Promise<void> {
  const [known] = (await observer.values("SELECT ARRAY(SELECT rolname::text FROM pg_roles)")) as readonly [
    string[],
  ]
  for (const role of new Set([address.user, ...roles]))
    if (!known.includes(role)) await observer.rows(`CREATE ROLE ${quoted(role)} SUPERUSER LOGIN`)
  const existing = await observer.rows("SELECT FROM pg_database WHERE datname = $1", [address.database])
  if (existing.length === 0)
    await observer.rows(
      `CREATE DATABASE ${quoted(address.database)} TEMPLATE template0 ENCODING ${literal(encoding)}`,
    )
  await observer.rows("SELECT set_config('search_path', $1, false)", [searchPath])
  await observer.rows(`ALTER DATABASE ${quoted(address.database)} SET search_path FROM CURRENT`)
}

/** `empty`: the tables whose rows a partial copy leaves out. Through a file, the live database is read only briefly. */
export async function transfer(
  source: Source,
  { dir, address }: { readonly dir: string; readonly address: Address },
  empty: readonly string[] | undefined,
  signal: AbortSignal,
): Promise<void> {
  const partial = empty ? ["--no-blobs", ...empty.map((name) => `--exclude-table-data=${name}`)] : []
  const name = `${copyFolderOf(source)}/${address.database}`
  const original = await originalOf(dir, name, empty ? "partial" : "whole", (file) =>
    givingWay(source.live, signal, (live, within) =>
      dump(live, { file, options: ["--compress=0", ...partial], signal: within }, async () => undefined),
    ),
  )
  await restoreSections(address, archiveFilesOf(original), ["pre-data"], signal)
  await loadRows(source, address, archiveFilesOf(original), signal)
}

/**
 * Loads archives into the disposable server, and throws if their rows cannot be restored. Returns false if that
 * server cannot hold their schema, as when it lacks an extension.
 */
export async function loadsIntoCopy(
  source: Source,
  dir: string,
  files: readonly string[],
  signal: AbortSignal,
): Promise<boolean> {
  await using cleanup = new AsyncDisposableStack()
  const { address, observer } = await reachCopy(source, dir, cleanup, signal)
  try {
    await createDatabase(observer, source)
    await restoreSections(address, files, ["pre-data"], signal)
  } catch {
    signal.throwIfAborted()
    return false
  }
  await loadRows(source, address, files, signal)
  return true
}

async function loadRows(
  { searchPath }: Source,
  to: Address,
  files: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  await using session = await connect(to, signal)
  await session.run("SET search_path = ''")
  const { roles, schemas } = await ownershipIn(session, [to.user])
  const scope = { roles, schemas: schemas.map(({ name }) => name), isAlone: true }
  await withSearchPath(session, scope, searchPath, () =>
    restoreSections(to, files, ["data", "post-data"], signal),
  )
}

async function restoreSections(
  to: Address,
  files: readonly string[],
  sections: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  const without = ["owner", "privileges", "tablespaces", "publications", "security-labels", "comments"]
  const options = [...without.map((part) => `--no-${part}`), ...sections.map((name) => `--section=${name}`)]
  const start = programsOf(to)
  const connection = { address: to, env: { PGOPTIONS: ownOptions.join(" ") }, signal }
  for (const file of files)
    await outputOf(
      await start(["pg_restore", "--dbname=", "--single-transaction", ...options, { file }], connection),
    )
}
