import type { MigrationFinding } from "../model/migration-trial.ts"
import type { Duration } from "../model/time.ts"

/** `clock`: the time of the insert. `computed`: anything else, such as a sequence or a generated value. */
export type ColumnDefault = {
  readonly kind: "constant" | "clock" | "computed"
  readonly sql: string
  /** Immunity has set it. Known only for SQLite, where every rebuild of the table removes it. */
  readonly isBridge?: true | undefined
}

export type Column = {
  readonly name: string
  /** Such as `character varying(100)`. */
  readonly type: string
  readonly isRequired: boolean
  /** The value that the database provides if a statement omits the column. */
  readonly default?: ColumnDefault | undefined
  readonly isKey: boolean
  /** A trigger that can change a new row names it, and so may provide its value. SQLite has no such triggers. */
  readonly isNamedByTrigger?: boolean | undefined
  /** The rest of its definition, such as its collation and its privileges. */
  readonly traits: string
}

export type Table = {
  readonly name: string
  /** Its schema in PostgreSQL. */
  readonly schema?: string | undefined
  /** It has no rows of its own that can be compared. */
  readonly isView: boolean
  /** A module keeps its rows, as for a search index. */
  readonly isVirtual?: boolean | undefined
  readonly columns: readonly Column[]
}

/** Any part of a database other than a table's columns and rows. */
export type SchemaObject = {
  /** A noun, such as "trigger". A kind that `effectsOnObjects` does not know may not change at all. */
  readonly kind: string
  /** Continues "the trigger", as in "audit on orders". */
  readonly name: string
  /** Differs if the object behaves differently or has other content. It may hold values, so it is never shown. */
  readonly definition: string
  /** The table to which it belongs. */
  readonly table?: string | undefined
  /** Of a constraint: the columns that decide whether it accepts a row. Absent if they are not known. */
  readonly columns?: readonly string[] | undefined
  /** Of a check constraint: its SQL. */
  readonly condition?: string | undefined
  /** Of a sequence: the type of its values. */
  readonly type?: string | undefined
  /** Of a counter: its value. */
  readonly position?: number | undefined
}

/** Counters are listed only while they differ from their initial state. */
export const isCounter = ({ kind }: SchemaObject): boolean => kind === "position" || kind === "row counter"

/** The complete state of a database, except for the rows of its tables. */
export type Schema = {
  readonly tables: readonly Table[]
  readonly objects: readonly SchemaObject[]
  /** Differs if any definition does. Content, such as the position of a sequence, is not part of it. */
  readonly digest: string
  readonly largeObjects?: number | undefined
}

/** Counts of rows. A value is empty if it is NULL or an empty string. */
export type ColumnChange = {
  readonly name: string
  readonly filled: number
  readonly emptied: number
  /** From one value to another. */
  readonly changed: number
  /** From empty to a value. */
  readonly backfilled: number
  /** The changed values can no longer be told apart. */
  readonly isFlattened: boolean
  /** The column that now has all values which this one has lost. */
  readonly movedTo?: string | undefined
  /** The newest row had NULL here. Known only for a column that becomes required. */
  readonly wasOmitted?: boolean | undefined
}

export type TableChange = {
  readonly name: string
  readonly rows: number
  readonly rowsAfter: number
  readonly deleted: number
  /** Rows that have another key, or other values in a table without one. */
  readonly replaced: number
  /** Rows that are not there exactly as they were. Unlike the other counts, it tells NULL from an empty string. */
  readonly altered: number
  readonly columns: readonly ColumnChange[]
  /** The new columns that hold only the value which an insert without them would leave. */
  readonly unfilled: readonly string[]
  /** The conditions of the check constraints on new columns that such an insert satisfies. */
  readonly satisfied: readonly string[]
  /**
   * A hash for each effect on an old row, which is equal in two runs if the row, the column and the kind of effect are.
   * Absent if the table is new or dropped, or if too many rows were altered.
   */
  readonly marks?: readonly string[] | undefined
}

/** The effect of a command on a file that is no database. `uncopied`: it has used a file whose content was not copied. */
export type FileChange = {
  readonly name: string
  readonly kind: "created" | "appended" | "rewritten" | "removed" | "uncopied"
  /** A hash of what it holds now. */
  readonly content?: string | undefined
  /** Of a rewritten file, unless it is too large: a hash of each piece that is gone, and the number of new pieces. */
  readonly edit?: { readonly lost: readonly string[]; readonly added: number } | undefined
}

/** The effect of a command on the copy of one database. It holds definitions and counts, and no value of a row. */
export type DatabaseChange = {
  readonly name: string
  readonly before: Schema
  readonly after: Schema
  /** The tables whose rows were copied, and the new ones. */
  readonly tables: readonly TableChange[]
  /** The tables that have rows, which were not copied. */
  readonly omitted: readonly string[]
  /** The command used an omitted table, so its effect is not fully known. */
  readonly usesOmitted: boolean
}

/** The changes that break the previous release, each of which has its own way to be made safely. */
export type BreakingChange = "required" | "distinct" | "tightened" | "drop" | "rename"

/** `doubt`: a change after which the previous release may or may not work. `change`: one that is known to be safe. */
export type Observed =
  | (MigrationFinding & { readonly breaking?: BreakingChange })
  | { readonly doubt: string }
  | { readonly change: string }

/** The longest time for which writes to a table, or to a whole SQLite file, had to wait. */
export type LockTimes = Readonly<Record<string, Duration>>

export const byName = <Item extends { readonly name: string }>(
  items: readonly Item[],
): ReadonlyMap<string, Item> => new Map(items.map((item) => [item.name, item]))

export type Succession = {
  /** The table that takes the place of each: that of the same name, or a new one with the same columns. */
  readonly successors: ReadonlyMap<string, Table | undefined>
  /** The tables that take the place of none. */
  readonly added: readonly Table[]
}

export function successionOf(before: Schema, after: Schema): Succession {
  const columnsOf = ({ columns }: Table): string => columns.map(({ name }) => name).join("\0")
  const [old, now] = [byName(before.tables), byName(after.tables)]
  const fresh = after.tables.filter(({ name }) => !old.has(name))
  const alike = Map.groupBy(fresh, columnsOf)
  const successors = new Map(
    before.tables.map((table) => [table.name, now.get(table.name) ?? alike.get(columnsOf(table))?.[0]]),
  )
  const taken = new Set(successors.values())
  return { successors, added: fresh.filter((table) => !taken.has(table)) }
}

export const columnNamed = (table: Table | undefined, name: string): Column | undefined =>
  table?.columns.find((column) => column.name === name)

/** The objects without an equal one among `others`. Names do not count: a definition has one where it matters. */
export function objectsNotIn(
  objects: readonly SchemaObject[],
  others: readonly SchemaObject[],
): readonly SchemaObject[] {
  const identityOf = ({ kind, name, table, definition, type }: SchemaObject): string =>
    JSON.stringify([kind, table ?? name, definition, type])
  const known = new Set(others.map(identityOf))
  return objects.filter((object) => !known.has(identityOf(object)))
}

/** It relies on no rule about what is safe, because an unchanged database gets no snapshot. */
export const isUnchanged = ({ before, after, tables, usesOmitted }: DatabaseChange): boolean =>
  before.digest === after.digest &&
  !usesOmitted &&
  objectsNotIn(before.objects, after.objects).length + objectsNotIn(after.objects, before.objects).length ===
    0 &&
  tables.every(({ rows, rowsAfter, altered }) => rows === rowsAfter && altered === 0)
