import type { BridgedColumn } from "../model/bridge.ts"
import {
  byName,
  type Column,
  columnNamed,
  type DatabaseChange,
  objectsNotIn,
  type Schema,
  type Table,
} from "./observation.ts"

/** A column without which the previous release inserts its rows. `subject` is its name in findings. */
export type RequiredColumn = BridgedColumn & {
  readonly database: string
  readonly subject: string
  readonly type: string
  /** The value of an earlier bridge, which the migration has removed. */
  readonly lostValue?: string | undefined
  /** Why no single value can stand in for it, as a clause. */
  readonly obstacle?: string | undefined
}

/** The required columns that a migration adds without a default, or whose bridge it removes. */
export function requiredColumns(change: DatabaseChange): readonly RequiredColumn[] {
  const [before, counts] = [byName(change.before.tables), byName(change.tables)]
  return change.after.tables.flatMap((table) => {
    const old = before.get(table.name)
    if (!old || table.isView || table.isVirtual) return []
    const renamed = counts.get(table.name)?.columns.map(({ movedTo }) => movedTo) ?? []
    return table.columns.flatMap((column): readonly RequiredColumn[] => {
      const known = columnNamed(old, column.name)
      const isProvided = column.default || column.isNamedByTrigger || renamed.includes(column.name)
      if (!column.isRequired || isProvided) return []
      const place = { ...placeOf(table, column), database: change.name, type: column.type }
      if (known) return known.default?.isBridge ? [{ ...place, lostValue: known.default.sql }] : []
      const obstacle = counts.has(table.name)
        ? constraintOn(change, table, column)
        : "the rows of its table were not copied"
      return [{ ...place, obstacle }]
    })
  })
}

const placeOf = ({ name, schema }: Table, column: Column): BridgedColumn & { readonly subject: string } => ({
  schema,
  table: schema === undefined || schema === "public" ? name : name.slice(schema.length + 1),
  column: column.name,
  subject: `${name}.${column.name}`,
})

const constraintClauses: Readonly<Record<string, string>> = {
  "primary key": "its values must be unique",
  "unique constraint": "its values must be unique",
  "exclusion constraint": "its values must be unique",
  "foreign key": "it refers to another row, which may be somebody else's",
}

/** A constraint whose columns are not known may cover this one. */
function constraintOn({ before, after }: DatabaseChange, table: Table, column: Column): string | undefined {
  if (column.isKey) return constraintClauses["primary key"]
  return objectsNotIn(after.objects, before.objects)
    .filter(({ table: owner, columns }) => owner === table.name && (columns?.includes(column.name) ?? true))
    .map(({ kind }) => constraintClauses[kind])
    .find((clause) => clause !== undefined)
}

/**
 * The change as it is with bridges. `proof` is a run with them, which may have had additional rows, so only its
 * defaults and its checks of the new columns count.
 */
export function withBridges(change: DatabaseChange, proof: DatabaseChange | undefined): DatabaseChange {
  if (!proof) return change
  const [tables, counts] = [byName(proof.after.tables), byName(proof.tables)]
  return {
    ...change,
    after: mapColumns(change.after, (column, { name }) => ({
      ...column,
      default: column.default ?? columnNamed(tables.get(name), column.name)?.default,
    })),
    tables: change.tables.map((table) => {
      const { unfilled, satisfied } = counts.get(table.name) ?? table
      return { ...table, unfilled, satisfied }
    }),
  }
}

/** A bridge that the serving release does not need is no part of the schema that it expects. */
export function withoutObsoleteBridges(change: DatabaseChange): DatabaseChange {
  const after = byName(change.after.tables)
  const before = mapColumns(change.before, (column, { name }) =>
    column.default?.isBridge
      ? { ...column, default: columnNamed(after.get(name), column.name)?.default }
      : column,
  )
  return { ...change, before }
}

const mapColumns = (schema: Schema, change: (column: Column, table: Table) => Column): Schema => ({
  ...schema,
  tables: schema.tables.map((table) => ({
    ...table,
    columns: table.columns.map((column) => change(column, table)),
  })),
})
