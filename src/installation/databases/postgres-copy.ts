import { closeSync, openSync } from "node:fs"
import { setTimeout } from "node:timers/promises"
import pg from "pg"
import type { Table } from "../../core/migration/observation.ts"
import { sharedInside } from "../throwaway/gateway.ts"
import { standInName } from "../throwaway/stand-ins.ts"
import { serviceFolder } from "../throwaway/throwaway.ts"
import { compareRows, type Relation } from "./compare-rows.ts"
import { type Activity, type DatabaseCopy, type Extent, quoted } from "./database.ts"
import { largeTables, storageIn } from "./postgres-catalog.ts"
import { connect, type Session } from "./postgres-client.ts"
import { type PostgresTable, schemaIn } from "./postgres-schema.ts"
import { createDatabase, ownSettings, type Source, transfer } from "./postgres-transfer.ts"

/** Copies a live database into the disposable server of a throwaway folder, under the same name. */
export async function copyOf(
  source: Source,
  dir: string,
  extent: Extent,
  signal: AbortSignal,
): Promise<DatabaseCopy> {
  await using opening = new AsyncDisposableStack()
  // A socket's path has at most 107 bytes, so its folder is named by a descriptor.
  const sockets = opening.adopt(openSync(serviceFolder(dir, "postgresql"), "r"), closeSync)
  const address = {
    ...source.address,
    host: `/proc/${process.pid}/fd/${sockets}`,
    port: "5432",
    sslMode: "disable",
  }
  // A session in the copy itself would keep a command from dropping it.
  const observer = opening.use(await connect({ ...address, user: "postgres", database: standInName }, signal))
  const own = async (): Promise<Session> => {
    const session = await connect(address, signal)
    await session.rows(
      Object.entries(ownSettings)
        .map(([name, value]) => `SET ${name} = '${value}';`)
        .join(""),
    )
    return session
  }
  const omitted = extent === "whole" ? [] : largeTables(source.storage)
  const empty = source.storage.filter(({ root }) => omitted.includes(root)).map(({ sqlName }) => sqlName)
  await createDatabase(observer, source)
  await transfer(source.address, address, extent === "whole" ? undefined : empty, signal)

  const first = await recordFirstState(await own(), omitted)
  const usage = async (): Promise<string> => {
    if (empty.length === 0) return ""
    await awaitStatistics(observer, address.database, signal)
    await using session = await own()
    return await usageOf(session, empty)
  }
  const unused = await usage()
  const opened = opening.move()
  return {
    activity: () => activityOf(observer, address.database, first.names),
    async compare() {
      const usesOmitted = (await usage()) !== unused
      await createDatabase(observer, source)
      await using session = await own()
      const after = await schemaIn(session)
      const tables = await compareRows(first.schema, after, omitted, {
        before: (table) => loadFingerprints(session, table, first.files.get(table.name) ?? ""),
        after: (table) => ({ from: (table as PostgresTable).sqlName, value: fingerprint, key: fingerprint }),
        counts: async (sql) => (await session.values(sql)).map(Number),
        nullInNewest: async ({ name }) => first.nulls.get(name) ?? [],
      })
      return { name: address.database, before: first.schema, after, tables, omitted, usesOmitted }
    },
    [Symbol.asyncDispose]: () => opened.disposeAsync(),
  }
}

const fingerprint = (alias: string, column: string): string =>
  `hashtextextended(nullif(${alias}.${quoted(column)}::text COLLATE "C", ''), 0)`

let files = 0

/** Keeps a hash of each value in files of the server, where the command does not take them for tables. */
async function recordFirstState(opened: Session, omitted: readonly string[]) {
  await using session = opened
  const schema = await schemaIn(session)
  const names = new Map((await storageIn(session)).map(({ oid, root }) => [oid, root]))
  const state = {
    schema,
    names,
    files: new Map<string, string>(),
    nulls: new Map<string, readonly string[]>(),
  }
  for (const { name, sqlName, columns, isView } of schema.tables) {
    if (isView || omitted.includes(name)) continue
    const file = pg.escapeLiteral(`${sharedInside}/postgresql/fingerprints-${files++}`)
    await session.rows(
      `COPY (SELECT ${columns.map((one) => fingerprint("t", one.name))} FROM ${sqlName} t) TO ${file} BINARY`,
    )
    state.files.set(name, file)
    const key = columns.flatMap((one) => (one.isKey ? `${quoted(one.name)} DESC` : [])).join() || "ctid DESC"
    const nulls = await session.values(
      `SELECT ${columns.map((one) => `${quoted(one.name)} IS NULL`)} FROM ${sqlName} ORDER BY ${key} LIMIT 1`,
    )
    state.nulls.set(
      name,
      columns.flatMap((one, at) => (nulls[at] ? one.name : [])),
    )
  }
  return state
}

async function loadFingerprints(session: Session, { columns }: Table, file: string): Promise<Relation> {
  const from = "pg_temp.immunity_before"
  await session.rows(`DROP TABLE IF EXISTS ${from}; CREATE TABLE ${from} (${columns.map(({ name }) => `${quoted(name)} int8`)});
    COPY ${from} FROM ${file} BINARY; ANALYZE ${from}`)
  const value = (alias: string, column: string): string => `${alias}.${quoted(column)}`
  return { from, value, key: value }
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
