import { setTimeout } from "node:timers/promises"
import { sharedInside } from "../../../preflight/throwaway/gateway.ts"
import type { Activity, DatabaseCopy, Extent } from "../database.ts"
import { addRowsIn, bridgeIn, sharedValueIn } from "./bridges.ts"
import { largeTables, storageIn } from "./catalog.ts"
import { connect, type Session } from "./client.ts"
import { recordFirstState } from "./compare.ts"
import { watchReads } from "./reads.ts"
import { copyFolderOf, createDatabase, ownSettings, reachCopy, type Source, transfer } from "./transfer.ts"

/** Copies a live database into the disposable server of a throwaway folder. */
export async function copyOf(
  source: Source,
  dir: string,
  extent: Extent,
  signal: AbortSignal,
): Promise<DatabaseCopy> {
  await using opening = new AsyncDisposableStack()
  const { address, observer } = await reachCopy(source, dir, opening, signal)
  const withSession = async <Result>(use: (session: Session) => Promise<Result>): Promise<Result> => {
    await using session = await connect(address, signal)
    await session.rows(
      Object.entries(ownSettings)
        .map(([name, value]) => `SET ${name} = '${value}';`)
        .join(""),
    )
    return await use(session)
  }
  const omitted = extent === "whole" ? [] : largeTables(source.storage)
  const isOmitted = new Set(omitted)
  const empty = source.storage.filter(({ root }) => isOmitted.has(root)).map(({ sqlName }) => sqlName)
  await createDatabase(observer, source)
  await transfer(source, { dir, address }, extent === "whole" ? undefined : empty, signal)

  const first = await withSession(async (session) => ({
    names: new Map((await storageIn(session)).map(({ oid, root }) => [oid, root])),
    compare: await recordFirstState(
      session,
      `${sharedInside}/${copyFolderOf(source)}`,
      source.roles,
      omitted,
    ),
  }))
  const usage = async (): Promise<string> => {
    if (extent === "whole") return ""
    await awaitStatistics(observer, address.database, signal)
    // A partial copy has no large objects either.
    return withSession((session) => usageOf(session, [...empty, "pg_largeobject", "pg_largeobject_metadata"]))
  }
  const unused = await usage()
  const opened = opening.move()
  return {
    bridge: (step, bridges) => withSession((session) => bridgeIn(session, step, bridges, signal)),
    sharedValue: (column) => withSession((session) => sharedValueIn(session, column)),
    addRows: (column) => withSession((session) => addRowsIn(session, column)),
    watchReads: (columns, thenServes) =>
      watchReads({ withSession, log: `${address.host}/log` }, columns, thenServes),
    activity: () => activityOf(observer, address.database, first.names),
    async compare() {
      const usesOmitted = (await usage()) !== unused
      // For a database that exists, this would undo the command's change of its search path.
      const existing = await observer.rows("SELECT FROM pg_database WHERE datname = $1", [address.database])
      if (existing.length === 0) await createDatabase(observer, source)
      return { name: address.database, usesOmitted, ...(await withSession(first.compare)) }
    },
    [Symbol.asyncDispose]: () => opened.disposeAsync(),
  }
}

/** A session reports its statistics when it ends. Before version 15, they arrive within half a second. */
async function awaitStatistics(observer: Session, database: string, signal: AbortSignal): Promise<void> {
  const others = "FROM pg_stat_activity WHERE datname = $1 AND pid <> pg_backend_pid()"
  while ((await observer.rows(`SELECT ${others}`, [database])).length > 0)
    await setTimeout(20, undefined, { signal })
  const [version] = await observer.values("SHOW server_version_num")
  if (Number(version) < 150_000) await setTimeout(700)
}

/** Differs once a statement has read, written, truncated or dropped one of the tables. */
async function usageOf(session: Session, tables: readonly string[]): Promise<string> {
  return JSON.stringify(
    await session.rows(
      `SELECT seq_scan, idx_scan, n_tup_ins, pg_relation_filenode(relid) FROM pg_stat_all_tables
       WHERE relid IN (SELECT to_regclass(name) FROM unnest($1::text[]) name) ORDER BY relid`,
      [tables],
    ),
  )
}

/** `names`: the tables that existed before the command, by their OID. */
async function activityOf(
  observer: Session,
  database: string,
  names: ReadonlyMap<number, string>,
): Promise<Activity> {
  const sessions = await observer.rows<{ readonly relation: number | null; readonly holder: string }>(
    `SELECT l.relation, l.virtualtransaction AS holder FROM pg_stat_activity a
     LEFT JOIN pg_locks l ON l.pid = a.pid AND l.granted AND l.locktype = 'relation'
       AND l.mode IN ('ShareLock', 'ShareRowExclusiveLock', 'ExclusiveLock', 'AccessExclusiveLock')
     WHERE a.datname = $1 AND a.pid <> pg_backend_pid() AND (a.state <> 'idle' OR a.state_change > now() - interval '1s')`,
    [database],
  )
  const locks = sessions.flatMap(({ relation, holder }) => {
    const name = names.get(relation ?? 0)
    return name === undefined ? [] : { name, holder }
  })
  return { isActive: sessions.length > 0, locks }
}
