import { createHash } from "node:crypto"
import { existsSync } from "node:fs"
import { DatabaseSync } from "node:sqlite"
import type { Column, DatabaseChange, Schema, Table } from "../../core/migration/observation.ts"
import { compareRows, type Relation } from "./compare-rows.ts"
import { quoted } from "./database.ts"
import { attach, uriOf } from "./sqlite-copy.ts"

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
  const [before, after] = [schemaOf(db, "old"), schemaOf(db, "now")]
  const tables = await compareRows(before, after, omitted, {
    before: async (table) => relationOf("old", table),
    after: (table) => relationOf("now", table),
    async counts(sql) {
      const statement = db.prepare(sql)
      statement.setReturnArrays(true)
      return Object.values(statement.get() ?? []).map(Number)
    },
    async nullInNewest({ name, columns }) {
      const hasRowId = !db.prepare("SELECT wr FROM pragma_table_list(?) WHERE schema = 'old'").get(name)?.wr
      const nulls = columns.map((column) => `${quoted(column.name)} IS NULL AS ${quoted(column.name)}`)
      const newest = db
        .prepare(`SELECT ${nulls} FROM old.${quoted(name)} ${hasRowId ? "ORDER BY rowid DESC" : ""}`)
        .get()
      return columns.flatMap((column) => (newest?.[column.name] ? column.name : []))
    },
  })
  return { before, after, tables }
}

const relationOf = (state: State, { name }: Table): Relation => ({
  from: `${state}.${quoted(name)}`,
  value: (alias, column) => `nullif(CAST(${alias}.${quoted(column)} AS TEXT) COLLATE BINARY, '')`,
  key: (alias, column) => `${alias}.${quoted(column)}`,
})

function schemaOf(db: DatabaseSync, state: State): Schema {
  const definitions = db
    .prepare(
      `SELECT * FROM ${state}.sqlite_master WHERE name NOT LIKE 'sqlite\\_%' ESCAPE '\\' ORDER BY type, name`,
    )
    .all()
    .map(({ type, name, tbl_name, sql }) => ({ type, name: String(name), table: tbl_name, sql: String(sql) }))
  const triggers = definitions.filter(({ type }) => type === "trigger")
  // A virtual table keeps its content, such as a search index, in tables whose rows change by design.
  const virtual = definitions.filter(({ sql }) => /^CREATE VIRTUAL /i.test(sql)).map(({ name }) => name)
  const internal = db
    .prepare("SELECT name FROM pragma_table_list WHERE schema = ? AND type = 'shadow'")
    .all(state)
  const tables = definitions
    .filter(
      ({ type, name }) => (type === "table" || type === "view") && !internal.some((one) => one.name === name),
    )
    .map(({ type, name }) => ({
      name,
      isView: type === "view" || virtual.includes(name),
      // A trigger of SQLite cannot change the row that is being inserted.
      hasInsertTrigger: false,
      columns: columnsOf(db, state, name),
    }))
  const versions = db.prepare(`PRAGMA ${state}.user_version`).get()
  const digest = createHash("sha256")
    .update(JSON.stringify([definitions, versions]))
    .digest("hex")
  return { tables, routines: triggers.map(({ sql }) => sql.replaceAll(/\W+/g, " ")), digest }
}

function columnsOf(db: DatabaseSync, state: State, table: string): readonly Column[] {
  try {
    return db
      .prepare("SELECT * FROM pragma_table_xinfo(?, ?) WHERE hidden <> 1")
      .all(table, state)
      .map(({ name, type, notnull, dflt_value: fallback, pk, hidden }) => ({
        name: String(name),
        kind: /CHAR|CLOB|TEXT/i.test(String(type))
          ? "text"
          : /BLOB/i.test(String(type))
            ? "binary"
            : "number",
        isRequired: notnull === 1,
        hasDefault:
          !/^null$/i.test(String(fallback)) || hidden !== 0 || (pk === 1 && /^integer$/i.test(String(type))),
        isKey: pk !== 0,
      }))
  } catch {
    // A view or a virtual table may need a function or a module that only the application has.
    return []
  }
}
