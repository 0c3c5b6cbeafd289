import { countOfNoun, formatCount } from "../model/format-numbers.ts"
import type { MigrationFinding, MigrationRule } from "../model/migration-trial.ts"
import {
  type Column,
  type ColumnChange,
  columnNamed,
  type DatabaseChange,
  successorOf,
  type Table,
  type TableChange,
} from "./observation.ts"

/** `doubt`: a change after which the previous release may or may not work. `change`: ordinary work. */
export type Observed = MigrationFinding | { readonly doubt: string } | { readonly change: string }

const maxNameLength = 200

export function migrationFinding(rule: MigrationRule, subject: string, because: string): MigrationFinding {
  const name = subject.replaceAll(/\p{C}/gu, "?").slice(0, maxNameLength)
  return { rule, entry: `migration ${rule} ${name}`.trim(), because }
}

/** Everything that a command did to one database, as findings, doubts and ordinary changes. */
export function effectsOn(database: DatabaseChange): readonly Observed[] {
  const { before, after } = database
  const successors = before.tables.map((table) => successorOf(table, before, after))
  return [
    ...before.tables.flatMap((table, at) => effectsOnTable(database, table, successors[at])),
    ...after.tables.flatMap((table) => (successors.includes(table) ? [] : { change: `adds ${table.name}` })),
    ...(before.routines.every((routine) => after.routines.includes(routine))
      ? []
      : [{ doubt: "changes a function or a trigger" }]),
  ]
}

const outOf = (count: number, { rows }: TableChange): string =>
  `${formatCount(count)} of ${countOfNoun(rows, "row")}`

const mayBeUsed = "which the previous release may use"

function effectsOnTable(
  { tables, omitted }: DatabaseChange,
  table: Table,
  successor: Table | undefined,
): readonly Observed[] {
  const { name } = table
  const counts = tables.find((one) => one.name === name)
  const isOmitted = omitted.includes(name)
  if (!successor) {
    const rows = isOmitted ? "all its rows" : counts?.rows && `its ${countOfNoun(counts.rows, "row")}`
    return [
      ...(rows ? [migrationFinding("data", name, `would drop ${name} with ${rows}`)] : []),
      migrationFinding("breaks", name, `drops ${name}, ${mayBeUsed}`),
    ]
  }
  const renamed =
    counts?.columns.flatMap((one) => (columnNamed(successor, one.name) ? [] : one.movedTo)) ?? []
  const added = successor.columns.filter(
    (one) => !columnNamed(table, one.name) && !renamed.includes(one.name),
  )
  return [
    ...(successor.name === name
      ? []
      : [migrationFinding("breaks", name, `renames ${name}, ${mayBeUsed}, to ${successor.name}`)]),
    ...(counts ? effectsOnRows(counts) : []),
    ...table.columns.flatMap((column) => {
      const subject = `${name}.${column.name}`
      const values = counts?.columns.find((one) => one.name === column.name)
      const now = columnNamed(successor, column.name)
      if (!now) return effectsOfDrop(subject, isOmitted, counts, values)
      return [
        ...(counts && values ? effectsOnValues(subject, counts, values) : []),
        ...effectsOnDefinition(subject, column, now, values),
      ]
    }),
    ...added.map((column) => effectOfAddition(`${name}.${column.name}`, column, successor)),
  ]
}

/** A table with one row often holds the version of the schema. */
const holdsData = ({ rows }: TableChange): boolean => rows > 1

function effectsOnRows(counts: TableChange): readonly Observed[] {
  const { name, deleted, replaced } = counts
  if (deleted > 0)
    return [migrationFinding("data", name, `would delete ${outOf(deleted, counts)} of ${name}`)]
  return replaced > 0 && holdsData(counts)
    ? [{ doubt: `replaces ${outOf(replaced, counts)} of ${name}` }]
    : []
}

function effectsOfDrop(
  subject: string,
  isOmitted: boolean,
  counts: TableChange | undefined,
  values: ColumnChange | undefined,
): readonly Observed[] {
  if (values?.movedTo !== undefined)
    return [migrationFinding("breaks", subject, `renames ${subject}, ${mayBeUsed}, to ${values.movedTo}`)]
  const lost = isOmitted
    ? "whose values were not copied"
    : counts && values?.filled && `which has a value in ${outOf(values.filled, counts)}`
  return [
    ...(lost ? [migrationFinding("data", subject, `would drop ${subject}, ${lost}`)] : []),
    migrationFinding("breaks", subject, `drops ${subject}, ${mayBeUsed}`),
  ]
}

function effectsOnValues(subject: string, counts: TableChange, values: ColumnChange): readonly Observed[] {
  const { emptied, changed, backfilled, isFlattened, movedTo } = values
  if (emptied > 0 && movedTo === undefined)
    return [migrationFinding("data", subject, `would empty ${subject} in ${outOf(emptied, counts)}`)]
  if (isFlattened)
    return [migrationFinding("data", subject, `would overwrite ${subject} in ${outOf(changed, counts)}`)]
  if (movedTo !== undefined) return [{ doubt: `moves ${subject} to ${movedTo} in ${outOf(emptied, counts)}` }]
  if (changed > 0 && holdsData(counts)) return [{ doubt: `rewrites ${subject} in ${outOf(changed, counts)}` }]
  return backfilled > 0 ? [{ change: `fills ${subject} in ${outOf(backfilled, counts)}` }] : []
}

const mustBeWritten = ({ isRequired, hasDefault }: Column): boolean => isRequired && !hasDefault

function effectsOnDefinition(
  subject: string,
  old: Column,
  now: Column,
  values: ColumnChange | undefined,
): readonly Observed[] {
  const isTightened = now.isRequired && !old.isRequired
  if (isTightened && values?.wasOmitted) {
    // A release that knows the column sends its NULL explicitly, and the default does not apply to that.
    const because = `makes ${subject} required, although the newest row has no value in it`
    return [now.hasDefault ? { doubt: because } : migrationFinding("breaks", subject, because)]
  }
  if (mustBeWritten(now) && old.hasDefault)
    return [{ doubt: `leaves ${subject} required, without a default` }]
  if (now.kind !== old.kind) return [{ doubt: `changes the type of ${subject}` }]
  if (now.maxLength !== undefined && now.maxLength < (old.maxLength ?? Number.POSITIVE_INFINITY))
    return [{ doubt: `limits ${subject} to ${now.maxLength} characters` }]
  if (!isTightened) return []
  const change = `makes ${subject} required`
  return [values?.backfilled === 0 ? { change } : { doubt: change }]
}

function effectOfAddition(subject: string, column: Column, { hasInsertTrigger }: Table): Observed {
  if (!mustBeWritten(column)) return { change: `adds ${subject}` }
  const because = `adds the required column ${subject} without a default in the database`
  return hasInsertTrigger
    ? { doubt: because }
    : migrationFinding("breaks", subject, `${because}, so the previous release cannot insert rows`)
}
