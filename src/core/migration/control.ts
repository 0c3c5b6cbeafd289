// The control of a trial is the release command that last succeeded, run again on an equal copy. Whatever both runs do
// is routine, such as a seed or a line in a log, and no migration. A change of the schema is never routine.
import { isBookkeeping, isToolTable } from "./bookkeeping.ts"
import {
  byName,
  type DatabaseChange,
  type FileChange,
  isCounter,
  objectsNotIn,
  type SchemaObject,
  type TableChange,
} from "./observation.ts"

/** The change of a database without the parts that the control has made too. */
export function withoutRoutine(change: DatabaseChange, control: DatabaseChange | undefined): DatabaseChange {
  if (!control) return change
  const controlTables = byName(control.tables)
  const controlMoves = movedCounters(control)
  const routineCounters = [...movedCounters(change)].flatMap(([name, move]) =>
    controlMoves.get(name) === move ? name : [],
  )
  const remains = (object: SchemaObject): boolean =>
    !(isCounter(object) && routineCounters.includes(object.name))
  return {
    ...change,
    before: { ...change.before, objects: change.before.objects.filter(remains) },
    after: { ...change.after, objects: change.after.objects.filter(remains) },
    tables: change.tables.map((table) =>
      isRoutine(table, controlTables.get(table.name)) ? withoutRowChanges(table) : table,
    ),
  }
}

/** Whether a control could explain any part of the change, so that it is worth running. */
export const mayBeRoutine = (change: DatabaseChange): boolean =>
  movedCounters(change).size > 0 ||
  change.tables.some(
    (table) => table.marks && (table.altered > 0 || table.rows !== table.rowsAfter) && !isBookkeeping(table),
  )

function isRoutine(table: TableChange, control: TableChange | undefined): boolean {
  if (!control || !isSubset(table.marks, control.marks) || table.deleted > control.deleted) return false
  const controlColumns = byName(control.columns)
  if (table.columns.some(({ name, isFlattened }) => isFlattened && !controlColumns.get(name)?.isFlattened))
    return false
  // A seed that removes its rows must put back as many as before.
  return goneFrom(table) > 0
    ? insertedInto(table) === insertedInto(control)
    : insertedInto(table) <= insertedInto(control)
}

const goneFrom = ({ deleted, replaced }: TableChange): number => deleted + replaced

const insertedInto = (table: TableChange): number => table.rowsAfter - table.rows + goneFrom(table)

const withoutRowChanges = (table: TableChange): TableChange => ({
  ...table,
  rowsAfter: table.rows,
  deleted: 0,
  replaced: 0,
  altered: 0,
  columns: table.columns.map((column) => ({
    ...column,
    emptied: 0,
    changed: 0,
    backfilled: 0,
    isFlattened: false,
  })),
})

/** The direction of each counter that has moved, by its name. A counter that is no longer listed was reset. */
function movedCounters({ before, after }: DatabaseChange): ReadonlyMap<string, "up" | "down"> {
  const matters = (object: SchemaObject): boolean => isCounter(object) && !isToolTable(object.table ?? "")
  const old = byName(objectsNotIn(before.objects, after.objects).filter(matters))
  const now = byName(objectsNotIn(after.objects, before.objects).filter(matters))
  const positionOf = (counter: SchemaObject | undefined): number => counter?.position ?? -Infinity
  return new Map(
    [...old.keys(), ...now.keys()].map((name) => [
      name,
      positionOf(now.get(name)) >= positionOf(old.get(name)) ? "up" : "down",
    ]),
  )
}

/** The changes of files that the control has not made in the same way. */
export function filesBeyond(
  changes: readonly FileChange[],
  control: readonly FileChange[],
): readonly FileChange[] {
  // The names of new logs and temporary files often contain the time or a process ID.
  const keyOf = ({ kind, name }: FileChange): string =>
    `${kind} ${kind === "created" ? name.replaceAll(/\d+/g, "0") : name}`
  const routine = new Map(control.map((change) => [keyOf(change), change]))
  return changes.filter((change) => {
    const alike = routine.get(keyOf(change))
    // Both runs have worked without the real content, so their agreement shows nothing.
    if (!alike || change.kind === "uncopied") return true
    if (change.kind !== "rewritten") return false
    const { lost, added = Infinity } = change.edit ?? {}
    return !isSubset(lost, alike.edit?.lost) || added > (alike.edit?.added ?? 0)
  })
}

/** False if either list is unknown. */
function isSubset(items: readonly string[] | undefined, of: readonly string[] | undefined): boolean {
  const known = new Set(of)
  return items !== undefined && of !== undefined && items.every((item) => known.has(item))
}
