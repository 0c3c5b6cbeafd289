import type { Duration } from "../model/time.ts"

export type Column = {
  readonly name: string
  /** The family of its type, such as numbers or text. */
  readonly kind: string
  /** The most characters that it accepts, where the database enforces that. */
  readonly maxLength?: number | undefined
  readonly isRequired: boolean
  /** The database provides a value if a statement omits it. */
  readonly hasDefault: boolean
  readonly isKey: boolean
}

export type Table = {
  readonly name: string
  readonly isView: boolean
  /** A trigger may provide any column of a new row. */
  readonly hasInsertTrigger: boolean
  readonly columns: readonly Column[]
}

export type Schema = {
  readonly tables: readonly Table[]
  /** The definitions of functions and triggers, or their hashes. */
  readonly routines: readonly string[]
  /** Differs if any definition does, including those of indexes and constraints. */
  readonly digest: string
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
  readonly columns: readonly ColumnChange[]
}

/** The effect of a command on the copy of one database. It holds names and counts, and no value. */
export type DatabaseChange = {
  readonly name: string
  readonly before: Schema
  readonly after: Schema
  /** The tables whose rows were copied. */
  readonly tables: readonly TableChange[]
  /** The tables that have rows, which were not copied. */
  readonly omitted: readonly string[]
  /** The command used an omitted table, so its effect is not fully known. */
  readonly usesOmitted: boolean
}

/** The longest time for which writes to a table, or to a whole SQLite file, had to wait. */
export type LockTimes = Readonly<Record<string, Duration>>

/** The table that takes the place of one: that of the same name, or a new one with the same columns. */
export function successorOf(table: Table, before: Schema, after: Schema): Table | undefined {
  const columnsOf = ({ columns }: Table): string => columns.map(({ name }) => name).join("\0")
  const isNew = ({ name }: Table): boolean => !before.tables.some((old) => old.name === name)
  return (
    after.tables.find(({ name }) => name === table.name) ??
    after.tables.find((other) => isNew(other) && columnsOf(other) === columnsOf(table))
  )
}

export const columnNamed = (table: Table | undefined, name: string): Column | undefined =>
  table?.columns.find((column) => column.name === name)

export const isUnchanged = ({ before, after, tables, usesOmitted }: DatabaseChange): boolean =>
  before.digest === after.digest &&
  !usesOmitted &&
  tables.every(
    ({ rows, rowsAfter, deleted, replaced, columns }) =>
      rows === rowsAfter &&
      deleted + replaced === 0 &&
      columns.every(({ emptied, changed, backfilled }) => emptied + changed + backfilled === 0),
  )
