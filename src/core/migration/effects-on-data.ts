import { countOfNoun, formatCount } from "../model/format-numbers.ts"
import type { MigrationFinding, MigrationRule } from "../model/migration-trial.ts"
import { ignoresColumnOrder, isBookkeeping, isToolTable } from "./bookkeeping.ts"
import { effectsOnObjects } from "./effects-on-objects.ts"
import {
  type BreakingChange,
  byName,
  type Column,
  type ColumnChange,
  columnNamed,
  type DatabaseChange,
  type Observed,
  successionOf,
  type Table,
  type TableChange,
} from "./observation.ts"
import { isWidened } from "./widening.ts"

const maxNameLength = 200

export function migrationFinding(rule: MigrationRule, subject: string, because: string): MigrationFinding {
  const name = subject.replaceAll(/\p{C}/gu, "?").slice(0, maxNameLength)
  return { rule, entry: `migration ${rule} ${name}`.trim(), because }
}

/**
 * Everything that a command did to one database. A difference is a finding or a doubt, unless the previous release
 * is known to keep working with it, and the new one to see all of its writes.
 */
export function effectsOn(database: DatabaseChange): readonly Observed[] {
  const { before, after, tables, usesOmitted } = database
  const { successors, added } = successionOf(before, after)
  const [counts, omitted, isOrderFree] = [
    byName(tables),
    new Set(database.omitted),
    ignoresColumnOrder(before),
  ]
  const sourceSizes = new Set(
    after.tables.flatMap(({ name, isVirtual }) =>
      isVirtual || isToolTable(name) ? [] : counts.get(name)?.rowsAfter || [],
    ),
  )
  return [
    ...before.tables.flatMap((table) => {
      const [successor, rows] = [successors.get(table.name), counts.get(table.name)]
      const effects = effectsOnTable(table, successor, rows, omitted.has(table.name))
      // A search index that was rebuilt has a row for each row of its source, and has lost only stale entries.
      const isRebuilt = table.isVirtual && rows && sourceSizes.has(rows.rowsAfter)
      return [
        ...(isRebuilt ? effects.map((effect) => asRebuild(table, effect)) : effects),
        ...(successor && !isOrderFree ? effectsOnOrder(table, successor) : []),
      ]
    }),
    ...added.flatMap((table) => effectsOfNewTable(table, counts.get(table.name))),
    ...effectsOnObjects(database),
    ...effectsOnLargeObjects(database),
    ...(usesOmitted ? [{ doubt: "may use rows that were not copied" }] : []),
  ]
}

const outOf = (count: number, { rows }: TableChange): string =>
  `${formatCount(count)} of ${countOfNoun(rows, "row")}`

const breaks = (breaking: BreakingChange, subject: string, because: string): Observed => ({
  ...migrationFinding("breaks", subject, because),
  breaking,
})

const mayBeUsed = "which the previous release may use"

const asRebuild = ({ name }: Table, effect: Observed): Observed =>
  "rule" in effect && effect.rule === "data" ? { doubt: `rebuilds ${name}` } : effect

/** Rows that were derived from existing ones cannot be told from constant ones. A view is reported as an object. */
function effectsOfNewTable({ name, isView }: Table, counts: TableChange | undefined): readonly Observed[] {
  if (isView) return []
  return counts && (counts.rowsAfter === 0 || isBookkeeping(counts))
    ? [{ change: `adds ${name}` }]
    : [{ doubt: `adds and fills ${name}` }]
}

function effectsOnLargeObjects({ before, after }: DatabaseChange): readonly Observed[] {
  const lost = (before.largeObjects ?? 0) - (after.largeObjects ?? 0)
  return lost > 0
    ? [migrationFinding("data", "pg_largeobject", `would delete ${countOfNoun(lost, "large object")}`)]
    : []
}

function effectsOnTable(
  table: Table,
  successor: Table | undefined,
  counts: TableChange | undefined,
  isOmitted: boolean,
): readonly Observed[] {
  const { name } = table
  if (!successor) {
    const rows = isOmitted ? "all its rows" : counts?.rows && `its ${countOfNoun(counts.rows, "row")}`
    return [
      ...(rows ? [migrationFinding("data", name, `would drop ${name} with ${rows}`)] : []),
      breaks("drop", name, `drops ${name}, ${mayBeUsed}`),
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
      : [breaks("rename", name, `renames ${name}, ${mayBeUsed}, to ${successor.name}`)]),
    ...(counts && !isBookkeeping(counts) ? effectsOnRows(counts, successor) : []),
    ...table.columns.flatMap((column) => {
      const subject = `${name}.${column.name}`
      const values = counts?.columns.find((one) => one.name === column.name)
      const now = columnNamed(successor, column.name)
      return now
        ? effectsOnDefinition(subject, column, now, values)
        : effectsOfDrop(subject, isOmitted, counts, values)
    }),
    ...added.map((column) => effectOfAddition(`${name}.${column.name}`, column, counts)),
  ]
}

function effectsOnRows(counts: TableChange, successor: Table): readonly Observed[] {
  const { name, rows, rowsAfter, deleted, replaced, altered, columns } = counts
  const inserted = rowsAfter - rows + deleted
  const effects = [
    ...(deleted > 0
      ? [migrationFinding("data", name, `would delete ${outOf(deleted, counts)} of ${name}`)]
      : []),
    ...(replaced > 0 ? [{ doubt: `replaces ${outOf(replaced, counts)} of ${name}` }] : []),
    ...(inserted > 0 ? [{ doubt: `inserts ${countOfNoun(inserted, "row")} into ${name}` }] : []),
    ...columns.flatMap((values) =>
      columnNamed(successor, values.name) ? effectsOnValues(`${name}.${values.name}`, counts, values) : [],
    ),
  ]
  return effects.length === 0 && altered > 0
    ? [{ doubt: `changes ${outOf(altered, counts)} of ${name}` }]
    : effects
}

function effectsOnValues(subject: string, counts: TableChange, values: ColumnChange): readonly Observed[] {
  const { emptied, changed, backfilled, isFlattened, movedTo } = values
  if (emptied > 0 && movedTo === undefined)
    return [migrationFinding("data", subject, `would empty ${subject} in ${outOf(emptied, counts)}`)]
  if (isFlattened)
    return [migrationFinding("data", subject, `would overwrite ${subject} in ${outOf(changed, counts)}`)]
  if (movedTo !== undefined) return [{ doubt: `moves ${subject} to ${movedTo} in ${outOf(emptied, counts)}` }]
  if (changed > 0) return [{ doubt: `rewrites ${subject} in ${outOf(changed, counts)}` }]
  return backfilled > 0 ? [{ doubt: `fills ${subject} in ${outOf(backfilled, counts)}` }] : []
}

function effectsOfDrop(
  subject: string,
  isOmitted: boolean,
  counts: TableChange | undefined,
  values: ColumnChange | undefined,
): readonly Observed[] {
  if (values?.movedTo !== undefined)
    return [breaks("rename", subject, `renames ${subject}, ${mayBeUsed}, to ${values.movedTo}`)]
  const lost = isOmitted
    ? "whose values were not copied"
    : counts && values?.filled && `which has a value in ${outOf(values.filled, counts)}`
  return [
    ...(lost ? [migrationFinding("data", subject, `would drop ${subject}, ${lost}`)] : []),
    breaks("drop", subject, `drops ${subject}, ${mayBeUsed}`),
  ]
}

/** A statement without the names of the columns depends on their order. */
function effectsOnOrder({ name, columns }: Table, successor: Table): readonly Observed[] {
  const kept = columns.filter((column) => columnNamed(successor, column.name))
  return kept.every((column, at) => successor.columns[at]?.name === column.name)
    ? []
    : [{ doubt: `reorders the columns of ${name}` }]
}

function effectsOnDefinition(
  subject: string,
  old: Column,
  now: Column,
  values: ColumnChange | undefined,
): readonly Observed[] {
  const effects: Observed[] = []
  if (now.isRequired && !old.isRequired) effects.push(effectOfRequiring(subject, now, values))
  if (old.isRequired && !now.isRequired) effects.push({ change: `makes ${subject} optional` })
  if (now.type !== old.type)
    effects.push(
      isWidened(old.type, now.type)
        ? { change: `widens ${subject}` }
        : { doubt: `changes the type of ${subject}` },
    )
  if (defaultOf(now) !== defaultOf(old)) effects.push({ doubt: `changes the default of ${subject}` })
  if (now.traits !== old.traits || now.isKey !== old.isKey)
    effects.push({ doubt: `changes the definition of ${subject}` })
  return effects
}

/** Tools spell the same constant in several ways, such as `0`, `'0'` and `'0'::bigint`. */
const defaultOf = ({ default: given }: Column): string | undefined =>
  given && `${given.kind} ${given.sql.replace(/^'(.*)'(?:::[a-z ]+)?$/s, "$1")}`

function effectOfRequiring(subject: string, now: Column, values: ColumnChange | undefined): Observed {
  if (!values?.wasOmitted) return { doubt: `makes ${subject} required` }
  // A release that knows the column sends its NULL explicitly, and the default does not apply to that.
  const because = `makes ${subject} required, although the newest row has no value in it`
  return now.default ? { doubt: because } : breaks("tightened", subject, because)
}

function effectOfAddition(subject: string, column: Column, counts: TableChange | undefined): Observed {
  if (column.isRequired && !column.default) {
    const because = `adds the required column ${subject} without a default in the database`
    return column.isNamedByTrigger
      ? { doubt: because }
      : breaks("required", subject, `${because}, so the previous release cannot insert rows`)
  }
  if (column.default?.kind === "computed") return { doubt: `adds ${subject} with a computed value` }
  if (!counts) return { doubt: `adds ${subject}, whose values were not compared` }
  // The previous release would go on writing only the columns from which this one was filled.
  return counts.unfilled.includes(column.name)
    ? { change: `adds ${subject}` }
    : { doubt: `adds and fills ${subject}` }
}
