import { createWriteStream } from "node:fs"
import { sumOf } from "../../core/model/counts.ts"
import type { Address } from "./addresses.ts"
import type { Database } from "./database.ts"
import { storageIn } from "./postgres-catalog.ts"
import { connect, dump, type Session } from "./postgres-client.ts"
import { copyOf } from "./postgres-copy.ts"
import { beginReplacement, restoreBeside } from "./postgres-restore.ts"

/** Examines a live database. Rejects with the reason if it cannot be copied. */
export async function postgresDatabase(address: Address, signal: AbortSignal): Promise<Database> {
  await using session = await connect(address, signal)
  await using other = await connect(address, signal)
  if (await isPooled(session, other))
    throw new Error(
      "it leads to a pooler, in whose shared connections pg_dump would leave its settings; set DIRECT_URL to the server's own address",
    )
  const storage = await storageIn(session)
  const [roles, searchPath] = (await session.values(
    "SELECT ARRAY(SELECT rolname::text FROM pg_roles WHERE rolname !~ '^pg_'), current_setting('search_path')",
  )) as readonly [readonly string[], string]
  return {
    engine: "postgresql",
    name: address.database,
    bytes: sumOf(storage, ({ totalBytes }) => totalBytes),
    isEmpty: storage.length === 0,
    copy: (dir, extent, limit) => copyOf({ address, storage, roles, searchPath }, dir, extent, limit),
    save: (file, limit) => dump(address, ["--compress=1"], createWriteStream(file, { mode: 0o600 }), limit),
    restoreBeside: (file, snapshot, limit) => restoreBeside(address, file, snapshot, limit),
    beginReplacement: (limit) => beginReplacement(address, limit),
  }
}

/** Without a pooler of transactions, each of two sessions always reaches a process of its own. */
async function isPooled(...sessions: readonly [Session, Session]): Promise<boolean> {
  const reached = [new Set(), new Set()] as const
  for (const at of [0, 0, 1, 0, 1, 1] as const)
    reached[at].add((await sessions[at].values("SELECT pg_backend_pid()"))[0])
  return reached.some(({ size }) => size > 1) || new Set([...reached[0], ...reached[1]]).size === 1
}
