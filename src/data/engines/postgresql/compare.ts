import { randomUUID } from "node:crypto"
import pg from "pg"
import type { Column, DatabaseChange, Table } from "../../../core/migration/observation.ts"
import { quoted } from "../../../core/model/sql-names.ts"
import { compareRows, type Relation } from "../sqlite/compare-rows.ts"
import type { Session } from "./client.ts"
import { stateOf } from "./contents.ts"
import type { PostgresTable } from "./schema.ts"

/** Compares a copy with its first state, in a later session. */
type Comparison = (
  session: Session,
) => Promise<Pick<DatabaseChange, "before" | "after" | "tables" | "omitted">>

/**
 * Keeps a hash of each value of a copy in a folder of its server, where a command does not take them for tables.
 * `roles`: those of the copy's source.
 */
export async function recordFirstState(
  superuser: Session,
  folder: string,
  roles: readonly string[],
  omitted: readonly string[],
): Promise<Comparison> {
  const [before, skipped] = [await stateOf(superuser, roles), new Set(omitted)]
  const [files, nulls] = [new Map<string, string>(), new Map<string, readonly string[]>()]
  for (const table of before.tables.filter(({ name, isView }) => !isView && !skipped.has(name))) {
    const { name, sqlName, columns } = table
    const file = pg.escapeLiteral(`${folder}/fingerprints-${randomUUID()}`)
    await superuser.rows(
      `COPY (SELECT ${columns.map((one) => fingerprint("t", one.name))} FROM ${sqlName} t) TO ${file} BINARY`,
    )
    files.set(name, file)
    nulls.set(name, await nullInNewest(superuser, table))
  }
  return async (session) => {
    const after = await stateOf(session, roles)
    const tables = await compareRows(before, after, omitted, {
      before: (table) => loadFingerprints(session, table, files.get(table.name) ?? ""),
      after: (table) => relationOf((table as PostgresTable).sqlName, fingerprint),
      counts: async (sql) => (await session.values(sql)).map(Number),
      rows: async (sql) => (await session.rows(sql)).map(Object.values),
      nullInNewest: async ({ name }) => nulls.get(name) ?? [],
      defaultOf,
      holdsDefault,
    })
    return { before, after, tables, omitted }
  }
}

async function nullInNewest(
  session: Session,
  { sqlName, columns }: PostgresTable,
): Promise<readonly string[]> {
  const key = columns.flatMap((one) => (one.isKey ? `${quoted(one.name)} DESC` : [])).join() || "ctid DESC"
  const isNull = await session.values(
    `SELECT ${columns.map((one) => `${quoted(one.name)} IS NULL`)} FROM ${sqlName} ORDER BY ${key} LIMIT 1`,
  )
  return columns.flatMap((one, at) => (isNull[at] ? one.name : []))
}

async function loadFingerprints(session: Session, { columns }: Table, file: string): Promise<Relation> {
  const from = "pg_temp.immunity_before"
  await session.rows(`DROP TABLE IF EXISTS ${from}; CREATE TABLE ${from} (${columns.map(({ name }) => `${quoted(name)} int8`)});
    COPY ${from} FROM ${file} BINARY; ANALYZE ${from}`)
  return relationOf(from, (alias, column) => `${alias}.${quoted(column)}`)
}

const fingerprint = (alias: string, column: string): string =>
  `hashtextextended(${alias}.${quoted(column)}::text COLLATE "C", 0)`

const relationOf = (from: string, exact: Relation["exact"]): Relation => ({
  from,
  exact,
  key: exact,
  value: (alias, column) => `nullif(${exact(alias, column)}, hashtextextended('', 0))`,
})

const defaultOf = (column: Column): string => `CAST((${column.default?.sql ?? "NULL"}) AS ${column.type})`

function holdsDefault(alias: string, column: Column): string {
  const value = `${alias}.${quoted(column.name)}`
  return column.default?.kind === "clock"
    ? `${value} BETWEEN pg_postmaster_start_time() - interval '1s' AND now() + interval '1s'`
    : `${value}::text COLLATE "C" IS NOT DISTINCT FROM ${defaultOf(column)}::text`
}
