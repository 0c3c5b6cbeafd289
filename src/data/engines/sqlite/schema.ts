import { createHash } from "node:crypto"
import type { DatabaseSync } from "node:sqlite"
import type { Column, Schema, SchemaObject, Table } from "../../../core/migration/observation.ts"
import { quoted } from "../../../core/model/sql-names.ts"
import { isGroup, normalized, type Term, termsOf } from "./syntax.ts"
import { columnsOf, describeTable, type Entry } from "./table.ts"

type Part = { readonly table?: Table; readonly objects: readonly SchemaObject[] }

/** Everything in an attached database except the rows of its tables, and the statistics of the query planner. */
export function schemaOf(db: DatabaseSync, state: string, omitted: readonly string[]): Schema {
  const entries = db
    .prepare(
      `SELECT type, name, tbl_name AS "table", sql FROM ${state}.sqlite_master
       WHERE name NOT LIKE 'sqlite\\_%' ESCAPE '\\' ORDER BY type, name`,
    )
    .all()
    .map((row) => ({ ...row, state }) as Entry)
  // A virtual table keeps its content in shadow tables, whose names are its own with a suffix.
  const shadows = new Set(
    db
      .prepare("SELECT name FROM pragma_table_list WHERE schema = ? AND type = 'shadow' ORDER BY name")
      .all(state)
      .map(({ name }) => String(name)),
  )
  const ownerOf = (shadow: string): string => shadow.slice(0, shadow.lastIndexOf("_"))
  const [shadowsOf, isOmitted] = [Map.groupBy(shadows, ownerOf), new Set(omitted)]
  const parts = entries.map((entry): Part => {
    if (entry.type !== "table") return describeOther(db, entry)
    if (shadows.has(entry.name)) return { objects: [] }
    if (/^CREATE VIRTUAL /i.test(entry.sql))
      return describeVirtual(db, entry, shadowsOf.get(entry.name) ?? [], isOmitted)
    const { columns, objects } = describeTable(db, entry)
    return { table: tableOf(entry, columns, false), objects }
  })
  const settings = Object.entries({ user_version: "version", application_id: "setting" }).map(
    ([name, kind]) => ({
      kind,
      name,
      definition: String(db.prepare(`PRAGMA ${state}.${name}`).get()?.[name]),
    }),
  )
  return {
    tables: parts.flatMap(({ table }) => table ?? []),
    objects: [...parts.flatMap(({ objects }) => objects), ...settings, ...countersOf(db, state, isOmitted)],
    digest: createHash("sha256")
      .update(JSON.stringify([entries.map(({ sql }) => sql), settings]))
      .digest("hex"),
  }
}

const tableOf = ({ name }: Entry, columns: readonly Column[], isView: boolean): Table => ({
  name,
  columns,
  isView,
})

/** A view or a virtual table may need a function or a module that only the application has. */
function columnsIfReadable(db: DatabaseSync, entry: Entry): readonly Column[] {
  try {
    return columnsOf(db, entry)
  } catch {
    return []
  }
}

function describeOther(db: DatabaseSync, entry: Entry): Part {
  const { type: kind, name, table, sql } = entry
  if (kind === "index") return { objects: [describeIndex(db, entry)] }
  const definition = normalized(termsOf(sql))
  return kind === "view"
    ? { table: tableOf(entry, columnsIfReadable(db, entry), true), objects: [{ kind, name, definition }] }
    : { objects: [{ kind, name: `${name} on ${table}`, table, definition }] }
}

function describeIndex(db: DatabaseSync, { state, name, table, sql }: Entry): SchemaObject {
  const terms = termsOf(sql)
  const rest = terms.slice(terms.findIndex(isGroup))
  const keys = db.prepare("SELECT name FROM pragma_index_info(?, ?)").all(name, state)
  const isPlain = cannotFail(rest)
  return {
    kind: terms[1] === "unique" ? "unique constraint" : isPlain ? "index" : "expression index",
    name: `${name} on ${table}`,
    table,
    definition: normalized(rest),
    columns:
      isPlain && keys.every((key) => key.name !== null) ? keys.map((key) => String(key.name)) : undefined,
  }
}

const harmlessBeforeGroup: readonly Term[] = ["lower", "upper", "where", "and", "or", "not", "in", ",", "="]

/** Other functions, and the operators for JSON, may fail on a row. */
const cannotFail = (terms: readonly Term[]): boolean =>
  terms.every((term, at) =>
    isGroup(term)
      ? harmlessBeforeGroup.includes(terms[at - 1] ?? ",") && cannotFail(term)
      : !term.startsWith("->"),
  )

/** A search index of another table, or one without content, has no rows of its own to lose. */
function describeVirtual(
  db: DatabaseSync,
  entry: Entry,
  shadows: readonly string[],
  omitted: ReadonlySet<string>,
): Part {
  const { state, name, sql } = entry
  const columns = columnsIfReadable(db, entry)
  const copied = shadows.filter((one) => !omitted.has(one))
  const hasOwnRows = shadows.includes(`${name}_content`) || shadows.includes(`${name}_rowid`)
  const isComparable = hasOwnRows && columns.length > 0 && copied.length === shadows.length
  const content = createHash("sha256")
  for (const shadow of copied) {
    const values = columnsOf(db, { ...entry, name: shadow }).map((column) => `quote(${quoted(column.name)})`)
    for (const row of db.prepare(`SELECT ${values} FROM ${state}.${quoted(shadow)}`).iterate())
      content.update(JSON.stringify(row))
  }
  return {
    table: { ...tableOf(entry, columns, !isComparable), isVirtual: true },
    objects: [
      { kind: "virtual table", name, definition: normalized(termsOf(sql)) },
      { kind: "content", name: `of ${name}`, table: name, definition: content.digest("hex") },
    ],
  }
}

/** The counters of AUTOINCREMENT, unless they are at the last row of their table, where a rebuild leaves them. */
function countersOf(db: DatabaseSync, state: string, omitted: ReadonlySet<string>): readonly SchemaObject[] {
  if (!db.prepare(`SELECT 1 FROM ${state}.sqlite_master WHERE name = 'sqlite_sequence'`).get()) return []
  const counters = db
    .prepare(
      `SELECT name, quote(seq) AS position FROM ${state}.sqlite_sequence
       WHERE name IN (SELECT name FROM pragma_table_list WHERE schema = ? AND type = 'table' AND NOT wr)`,
    )
    .all(state)
  const lastRowOf = (table: string): unknown =>
    db.prepare(`SELECT quote(coalesce(max(_rowid_), 0)) AS id FROM ${state}.${quoted(table)}`).get()?.id
  return counters
    .map(({ name, position }) => ({
      table: String(name),
      definition: String(position),
      position: Number(position),
    }))
    .filter(({ table, definition }) => omitted.has(table) || definition !== lastRowOf(table))
    .map((counter) => ({ ...counter, kind: "row counter", name: `of ${counter.table}` }))
}
