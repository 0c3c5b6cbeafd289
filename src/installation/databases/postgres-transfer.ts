import type { Address } from "./addresses.ts"
import { quoted } from "./database.ts"
import type { Storage } from "./postgres-catalog.ts"
import { dump, programOf, type Session, toolOptions } from "./postgres-client.ts"
import { startTool } from "./tool.ts"

export type Source = {
  readonly address: Address
  readonly storage: readonly Storage[]
  readonly roles: readonly string[]
  readonly searchPath: string
}

/** Immunity's own work on the copy uses one core. */
export const ownSettings = {
  max_parallel_maintenance_workers: "0",
  max_parallel_workers_per_gather: "0",
  jit: "off",
  work_mem: "32MB",
}
const ownOptions = Object.entries(ownSettings).map(([name, value]) => `-c ${name}=${value}`)

/** Creates the database and the roles that are missing. Policies and migrations may name any role. */
export async function createDatabase(
  observer: Session,
  { address, roles, searchPath }: Source,
): Promise<void> {
  const [known] = (await observer.values("SELECT ARRAY(SELECT rolname::text FROM pg_roles)")) as readonly [
    string[],
  ]
  for (const role of new Set([address.user, ...roles]))
    if (!known.includes(role)) await observer.rows(`CREATE ROLE ${quoted(role)} SUPERUSER LOGIN`)
  const existing = await observer.rows("SELECT FROM pg_database WHERE datname = $1", [address.database])
  if (existing.length === 0) await observer.rows(`CREATE DATABASE ${quoted(address.database)}`)
  await observer.rows("SELECT set_config('search_path', $1, false)", [searchPath])
  await observer.rows(`ALTER DATABASE ${quoted(address.database)} SET search_path FROM CURRENT`)
}

/** `empty`: the tables whose rows a partial copy leaves out. */
export async function transfer(
  from: Address,
  to: Address,
  empty: readonly string[] | undefined,
  signal: AbortSignal,
): Promise<void> {
  const without = ["owner", "privileges", "tablespaces", "publications", "security-labels", "comments"]
  const { env } = toolOptions(to, signal)
  const restore = startTool(
    [programOf("pg_restore"), "--dbname=", "--single-transaction", ...without.map((part) => `--no-${part}`)],
    { env: { ...env, PGOPTIONS: ownOptions.join(" ") }, signal },
  )
  const partial = empty ? ["--no-blobs", ...empty.map((name) => `--exclude-table-data=${name}`)] : []
  const [dumped, restored] = await Promise.allSettled([
    dump(from, ["--compress=0", ...partial], restore.child.stdin, signal).finally(() =>
      restore.child.stdin.end(),
    ),
    restore.done,
  ])
  // An error with a code is that of the pipe to a restore that has failed first.
  if (dumped.status === "rejected" && !(restored.status === "rejected" && dumped.reason?.code))
    throw dumped.reason
  if (restored.status === "rejected") throw restored.reason
}
