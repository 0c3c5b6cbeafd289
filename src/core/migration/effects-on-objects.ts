import { isToolTable } from "./bookkeeping.ts"
import {
  byName,
  columnNamed,
  type DatabaseChange,
  isCounter,
  type Observed,
  objectsNotIn,
  type SchemaObject,
  type Table,
  type TableChange,
} from "./observation.ts"
import { isWidened } from "./widening.ts"

/** New objects of these kinds reject no row, and do nothing unless a statement names them. */
const inertKinds: readonly string[] = ["index", "view", "function", "type", "sequence", "schema"]

/** These may change in any way. */
const freeKinds: readonly string[] = ["comments", "version"]

/** The changes of everything but columns and rows. Each is a doubt, unless a rule here shows it to be safe. */
export function effectsOnObjects({ before, after, tables }: DatabaseChange): readonly Observed[] {
  const [oldTables, newTables, counts] = [byName(before.tables), byName(after.tables), byName(tables)]
  // The objects of a new table cannot affect the previous release, and a dropped table has a finding.
  const matters = (object: SchemaObject): boolean =>
    !freeKinds.includes(object.kind) &&
    (object.table === undefined || oldTables.has(object.table) === newTables.has(object.table)) &&
    !(isCounter(object) && isToolTable(object.table ?? ""))
  // SQLite's rebuild of a table resets its row counter, and no key that is in use is given out again.
  const removed = objectsNotIn(before.objects, after.objects).filter(
    (one) => matters(one) && one.kind !== "row counter",
  )
  const added = objectsNotIn(after.objects, before.objects).filter(matters)
  const [predecessors, successors] = [Map.groupBy(removed, titleOf), Map.groupBy(added, titleOf)]
  return [
    ...added.map((object): Observed => {
      const [title, table] = [titleOf(object), object.table ?? ""]
      const old = predecessors.get(title)
      if (isCounter(object)) return { doubt: `changes ${title}` }
      if (old)
        return old.every((one) => isWider(object, one))
          ? { change: `widens ${title}` }
          : { doubt: `changes ${title}` }
      const isSafe =
        inertKinds.includes(object.kind) ||
        acceptsOldWrites(object, oldTables.get(table), newTables.get(table), counts.get(table))
      return isSafe ? { change: `adds ${title}` } : { doubt: `adds ${title}` }
    }),
    ...[...predecessors.keys()].flatMap((title) =>
      successors.has(title) ? [] : { doubt: `drops ${title}` },
    ),
  ]
}

const titleOf = ({ kind, name }: SchemaObject): string => `the ${kind} ${name}`

const isWider = (now: SchemaObject, old: SchemaObject): boolean =>
  now.definition === old.definition && isWidened(old.type ?? "", now.type ?? "")

/** Whether it is a constraint on new columns only, which a row passes that is written without them. */
function acceptsOldWrites(
  { kind, columns = [], condition = "" }: SchemaObject,
  old: Table | undefined,
  now: Table | undefined,
  counts: TableChange | undefined,
): boolean {
  if (!now || columns.length === 0 || columns.some((name) => columnNamed(old, name))) return false
  if (kind === "check constraint") return counts?.satisfied.includes(condition) === true
  const staysNull = columns.every((name) => columnNamed(now, name)?.default === undefined)
  return staysNull && ["unique constraint", "foreign key"].includes(kind)
}
