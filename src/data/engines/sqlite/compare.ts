import { existsSync, statSync } from "node:fs"
import { DatabaseSync } from "node:sqlite"
import type { Column, DatabaseChange, Table } from "../../../core/migration/observation.ts"
import { quoted } from "../../../core/model/sql-names.ts"
import { compareRows, type Relation } from "./compare-rows.ts"
import { attach, uriOf } from "./copy.ts"
import { schemaOf } from "./schema.ts"

type State = "old" | "now"

/** Compares the copy that a command has worked on with its first state. */
export async function compare(
  pristine: string,
  copy: string,
  omitted: readonly string[],
): Promise<Pick<DatabaseChange, "before" | "after" | "tables">> {
  using db = new DatabaseSync(":memory:")
  db.prepare("ATTACH ? AS old").run(uriOf(pristine, "immutable=1"))
  // A command that failed may have left a transaction to undo.
  if (existsSync(copy)) attach(db, copy, "now", "rw")
  else db.exec("ATTACH ':memory:' AS now")
  const [before, after] = [schemaOf(db, "old", omitted), schemaOf(db, "now", omitted)]
  const copiedAtSeconds = Math.floor(statSync(pristine).mtimeMs / 1_000) - 1
  const tables = await compareRows(before, after, omitted, {
    before: async (table) => relationOf("old", table),
    after: (table) => relationOf("now", table),
    async counts(sql) {
      const statement = db.prepare(sql)
      statement.setReturnArrays(true)
      return Object.values(statement.get() ?? []).map(Number)
    },
    async rows(sql) {
      const statement = db.prepare(sql)
      statement.setReadBigInts(true)
      return statement.all().map(Object.values)
    },
    async nullInNewest({ name, columns }) {
      const hasRowId = !db.prepare("SELECT wr FROM pragma_table_list(?) WHERE schema = 'old'").get(name)?.wr
      const nulls = columns.map((column) => `${quoted(column.name)} IS NULL AS ${quoted(column.name)}`)
      const newest = db
        .prepare(`SELECT ${nulls} FROM old.${quoted(name)} ${hasRowId ? "ORDER BY rowid DESC" : ""}`)
        .get()
      return columns.flatMap((column) => (newest?.[column.name] ? column.name : []))
    },
    defaultOf,
    holdsDefault(alias, column) {
      const value = `${alias}.${quoted(column.name)}`
      return column.default?.kind === "clock"
        ? `unixepoch(${value}) BETWEEN ${copiedAtSeconds} AND unixepoch()`
        : `${value} COLLATE BINARY IS ${defaultOf(column)}`
    },
  })
  return { before, after, tables }
}

const defaultOf = (column: Column): string => `(${column.default?.sql ?? "NULL"})`

const relationOf = (state: State, { name }: Table): Relation => ({
  from: `${state}.${quoted(name)}`,
  value: (alias, column) => `nullif(CAST(${alias}.${quoted(column)} AS TEXT) COLLATE BINARY, '')`,
  // A comparison of the values themselves would take 1, 1.0 and '1' for equal.
  exact(alias, column) {
    const value = `${alias}.${quoted(column)}`
    return `CASE typeof(${value}) WHEN 'real' THEN 'r' || quote(${value}) WHEN 'text' THEN 't' || ${value} ELSE ${value} END COLLATE BINARY`
  },
  key: (alias, column) => `${alias}.${quoted(column)}`,
})
