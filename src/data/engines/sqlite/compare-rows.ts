import { hash } from "node:crypto"
import {
  type Column,
  type ColumnChange,
  columnNamed,
  type Schema,
  type SchemaObject,
  successionOf,
  type Table,
  type TableChange,
} from "../../../core/migration/observation.ts"
import { quoted } from "../../../core/model/sql-names.ts"

/** The SQL for a table in one of its two states. `alias` is its name in the query. */
export type Relation = {
  readonly from: string
  /** An expression that is equal for equal values, and NULL for an empty one. */
  readonly value: (alias: string, column: string) => string
  /** An expression that is equal only for identical values. */
  readonly exact: (alias: string, column: string) => string
  /** An expression on which rows can be joined efficiently. */
  readonly key: (alias: string, column: string) => string
}

/** Both states of a database, which one query can read. */
export type States = {
  readonly before: (table: Table) => Promise<Relation>
  readonly after: (table: Table) => Relation
  /** The only row of a query. */
  readonly counts: (sql: string) => Promise<readonly number[]>
  /** All rows of a query. They may hold values, of which only hashes are kept. */
  readonly rows: (sql: string) => Promise<readonly (readonly unknown[])[]>
  /** The columns that were NULL in the newest row before the command. */
  readonly nullInNewest: (table: Table) => Promise<readonly string[]>
  /** An expression with the value of a column that an insert omits. */
  readonly defaultOf: (column: Column) => string
  /** A condition: the column has that value, or a time since the copy was made if that is its default. */
  readonly holdsDefault: (alias: string, column: Column) => string
}

/** Counts what has become of the rows of each table. The database does the work, so no value leaves it. */
export async function compareRows(
  before: Schema,
  after: Schema,
  omitted: readonly string[],
  states: States,
): Promise<readonly TableChange[]> {
  const { successors, added } = successionOf(before, after)
  const [skipped, objects] = [new Set(omitted), Map.groupBy(after.objects, ({ table }) => table)]
  const changes: TableChange[] = []
  for (const table of before.tables.filter(({ name, isView }) => !isView && !skipped.has(name))) {
    const successor = successors.get(table.name)
    changes.push({
      ...(await compareTable(table, successor, states)),
      ...(successor &&
        (await examineNewColumns(table, successor, objects.get(successor.name) ?? [], states))),
    })
  }
  for (const table of added.filter(({ isView }) => !isView)) {
    const [rowsAfter = 0] = await states.counts(`SELECT count(*) FROM ${states.after(table).from} a`)
    changes.push({ ...noRows, name: table.name, rowsAfter })
  }
  return changes
}

/** `old` has the alias b, and `now` the alias a. */
type Pair = {
  readonly old: Relation
  readonly now: Relation
  readonly states: States
  readonly rows: number
  readonly rowsAfter: number
  /** The columns that both states have. */
  readonly kept: readonly string[]
}

type RowChanges = Pick<TableChange, "deleted" | "replaced" | "altered" | "columns" | "marks">

/** A command that alters more rows of one table is never taken for routine. */
const maxMarkedRows = 10_000
const markOf = (parts: readonly unknown[]): string =>
  hash("sha1", JSON.stringify(parts.map(String)), "base64")

const noRows = {
  ...{ rows: 0, rowsAfter: 0, deleted: 0, replaced: 0, altered: 0 },
  ...{ columns: [], unfilled: [], satisfied: [] },
} as const
const untouched = { emptied: 0, changed: 0, backfilled: 0, isFlattened: false } as const
const countWhere = (condition: string): string => `count(*) FILTER (WHERE ${condition})`

async function compareTable(
  table: Table,
  successor: Table | undefined,
  states: States,
): Promise<TableChange> {
  const { name } = table
  const old = await states.before(table)
  const [rows = 0] = await states.counts(`SELECT count(*) FROM ${old.from} b`)
  if (!successor) return { ...noRows, name, rows, deleted: rows, altered: rows }
  const now = states.after(successor)
  const [rowsAfter = 0] = await states.counts(`SELECT count(*) FROM ${now.from} a`)
  const kept = table.columns.flatMap((column) => columnNamed(successor, column.name)?.name ?? [])
  const keys = table.columns.flatMap((column) => (column.isKey ? column.name : []))
  const pair = { old, now, states, rows, rowsAfter, kept }
  const hasKey = keys.length > 0 && keys.every((key) => kept.includes(key))
  const changes = await (hasKey
    ? compareByKey(pair, table, successor, keys)
    : compareWithoutKey(pair, table, successor))
  const isTightened = table.columns.some(
    (one) => !one.isRequired && columnNamed(successor, one.name)?.isRequired,
  )
  const nulls = isTightened ? await states.nullInNewest(table) : []
  const columns = changes.columns.map((column) => ({ ...column, wasOmitted: nulls.includes(column.name) }))
  return { ...noRows, name, rows, rowsAfter, ...changes, columns }
}

/** Compares the new columns with a row that the previous release inserts. */
async function examineNewColumns(
  table: Table,
  successor: Table,
  objects: readonly SchemaObject[],
  states: States,
): Promise<Pick<TableChange, "unfilled" | "satisfied">> {
  // Evaluating a computed default may have side effects.
  const added = successor.columns.filter(
    (column) => !columnNamed(table, column.name) && column.default?.kind !== "computed",
  )
  // An expression that fails here, as for lack of one of the application's functions, has shown nothing.
  const holdsForAll = (rows: string, condition: string): Promise<boolean> =>
    states.counts(`SELECT count(*) FROM ${rows} a WHERE NOT (${condition})`).then(
      ([count]) => count === 0,
      () => false,
    )
  const [unfilled, satisfied]: [string[], string[]] = [[], []]
  for (const column of added)
    if (await holdsForAll(states.after(successor).from, `(${states.holdsDefault("a", column)}) IS TRUE`))
      unfilled.push(column.name)
  const inserted = `(SELECT ${added.map((column) => `${states.defaultOf(column)} AS ${quoted(column.name)}`)})`
  const isAdded = (name: string): boolean => added.some((column) => column.name === name)
  for (const { condition, columns } of objects)
    if (condition && columns?.every(isAdded) && (await holdsForAll(inserted, condition)))
      satisfied.push(condition)
  return { unfilled, satisfied }
}

async function compareByKey(
  pair: Pair,
  table: Table,
  successor: Table,
  keys: readonly string[],
): Promise<RowChanges> {
  const { old, now, states, rows, rowsAfter, kept } = pair
  const joined = `${old.from} b LEFT JOIN ${now.from} a ON ${keys.map((key) => `${now.key("a", key)} = ${old.key("b", key)}`).join(" AND ")}`
  // SQLite allows NULL in a key, and such a row matches no other.
  const isGone = `${now.key("a", keys[0] ?? "")} IS NULL AND ${old.key("b", keys[0] ?? "")} IS NOT NULL`
  const isMatched = `${now.key("a", keys[0] ?? "")} IS NOT NULL`
  const conditionsOf = (name: string): readonly string[] => {
    const [b, a] = [old.value("b", name), now.value("a", name)]
    // A dropped column has lost all of its values.
    if (!kept.includes(name))
      return [`${b} IS NOT NULL`, `${b} IS NOT NULL AND ${isMatched}`, "1 = 0", "1 = 0"]
    return [
      `${b} IS NOT NULL`,
      `${b} IS NOT NULL AND ${a} IS NULL AND ${isMatched}`,
      `${b} <> ${a}`,
      `${b} IS NULL AND ${a} IS NOT NULL`,
    ]
  }
  const differs = `(${exactValues(old, "b", kept)}) IS DISTINCT FROM (${exactValues(now, "a", kept)})`
  const conditions = [
    isGone,
    keys.map((key) => `${old.key("b", key)} IS NULL`).join(" OR "),
    differs,
    ...table.columns.flatMap(({ name }) => conditionsOf(name)),
  ]
  const [gone = 0, keyless = 0, differing = 0, ...counts] = await states.counts(
    `SELECT ${conditions.map(countWhere)} FROM ${joined}`,
  )
  const counted = table.columns.map(({ name }) => {
    const [filled = 0, emptied = 0, changed = 0, backfilled = 0] = counts.splice(0, 4)
    return { name, filled, emptied, changed, backfilled }
  })
  const added = successor.columns.flatMap(({ name }) => (kept.includes(name) ? [] : name))
  const columns: ColumnChange[] = []
  for (const column of counted) {
    const { name, emptied, changed } = column
    const targets = [
      ...added,
      ...counted.flatMap((one) => (kept.includes(name) && one.backfilled > 0 ? one.name : [])),
    ]
    const hasValues = targets.map((other) => countWhere(`${old.value("b", name)} = ${now.value("a", other)}`))
    const matches =
      emptied > 0 && targets.length > 0
        ? await states.counts(`SELECT ${hasValues} FROM ${joined} WHERE ${conditionsOf(name)[1]}`)
        : []
    const movedTo = targets[matches.indexOf(emptied)]
    columns.push({ ...column, movedTo, isFlattened: changed > 0 && (await isFlattened(pair, joined, name)) })
  }
  const content = kept.filter((name) => !keys.includes(name))
  // A row that has only received another key is not lost, and a table with one row often holds a version.
  const lost = gone > 0 && rows > 1 ? await countMissing(pair, content, `${joined} WHERE ${isGone}`) : 0
  const deleted = Math.max(lost, Math.min(gone, rows - rowsAfter))
  const altered = keyless > 0 ? await countAltered(pair) : differing
  const marks = await marksOf(altered, () =>
    keyless > 0 ? marksWithoutKey(pair) : marksByKey(pair, keys, `${joined} WHERE ${differs}`, isGone),
  )
  return { deleted, replaced: gone - deleted, altered, columns, marks }
}

async function marksOf(
  altered: number,
  read: () => Promise<readonly string[]>,
): Promise<TableChange["marks"]> {
  if (altered === 0) return []
  return altered <= maxMarkedRows ? read() : undefined
}

/** A mark for each row that is gone, and for each value that was emptied, filled or changed. */
async function marksByKey(
  { old, now, states, kept }: Pair,
  keys: readonly string[],
  alteredRows: string,
  isGone: string,
): Promise<readonly string[]> {
  const effects = kept.map(
    (name) => `CASE WHEN ${isGone} THEN 'gone'
      WHEN ${old.exact("b", name)} IS NOT DISTINCT FROM ${now.exact("a", name)} THEN ''
      WHEN ${now.value("a", name)} IS NULL THEN 'emptied'
      WHEN ${old.value("b", name)} IS NULL THEN 'filled' ELSE 'changed' END`,
  )
  const selected = [...keys.map((key) => old.exact("b", key)), ...effects]
  const rows = await states.rows(
    `SELECT ${selected.map((sql, at) => `${sql} AS v${at}`)} FROM ${alteredRows}`,
  )
  return rows.flatMap((row) => {
    const key = row.slice(0, keys.length)
    const ofColumns = row.slice(keys.length)
    if (ofColumns[0] === "gone") return markOf(key)
    return ofColumns.flatMap((effect, at) => (effect === "" ? [] : markOf([...key, kept[at], effect])))
  })
}

/** A row without a key is known by its values: a mark for each that is gone, and for each value that a column has lost. */
async function marksWithoutKey({ old, now, states, kept }: Pair): Promise<readonly string[]> {
  const marks: (readonly string[])[] = []
  for (const columns of [kept, ...kept.map((name) => [name])]) {
    const side = ({ exact, from }: Relation): string =>
      `SELECT ${columns.map((name, at) => `${exact("t", name)} AS v${at}`)} FROM ${from} t`
    const rows = await states.rows(`${side(old)} EXCEPT ${side(now)}`)
    marks.push(rows.map((row) => markOf([...columns, ...row])))
  }
  return marks.flat()
}

const exactValues = ({ exact }: Relation, alias: string, columns: readonly string[]): string =>
  columns.map((name) => exact(alias, name)).join(", ")

/** The old rows that have no identical new one. Equal rows are counted, so that each needs one of its own. */
async function countAltered({ old, now, states, kept }: Pair): Promise<number> {
  if (kept.length === 0) return 0
  const side = (relation: Relation, sign: number): string =>
    `SELECT ${sign} AS sign, ${kept.map((name, at) => `${relation.exact("t", name)} AS v${at}`)} FROM ${relation.from} t`
  const [count = 0] = await states.counts(
    `SELECT coalesce(sum(surplus), 0) FROM (SELECT sum(sign) AS surplus FROM (${side(old, 1)} UNION ALL ${side(now, -1)}) sides
     GROUP BY ${kept.map((_, at) => `v${at}`)}) totals WHERE surplus > 0`,
  )
  return count
}

/** A conversion, such as to lowercase or to cents, keeps most values apart. An UPDATE without its WHERE does not. */
async function isFlattened({ old, now, states }: Pair, joined: string, column: string): Promise<boolean> {
  const [b, a] = [old.value("b", column), now.value("a", column)]
  const both = `${joined} WHERE ${b} IS NOT NULL AND ${a} IS NOT NULL`
  const [before = 0, after = 0] = await states.counts(
    `SELECT count(DISTINCT ${b}), count(DISTINCT ${a}) FROM ${both} AND ${b} <> ${a}`,
  )
  if (after * 2 <= before) return true
  const [wasVaried, isUniform] = await states.counts(
    `SELECT CAST(min(${b}) <> max(${b}) AS INTEGER), CAST(min(${a}) = max(${a}) AS INTEGER) FROM ${both}`,
  )
  return wasVaried === 1 && isUniform === 1
}

/** Without a key, only the totals of the two states can be compared. */
async function compareWithoutKey(pair: Pair, table: Table, successor: Table): Promise<RowChanges> {
  const { old, now, states, rows, rowsAfter, kept } = pair
  const deleted = Math.max(0, rows - rowsAfter)
  const altered = await countAltered(pair)
  const replaced = deleted > 0 || altered === 0 ? 0 : await countMissing(pair, kept, `${old.from} b`)
  const totals = ({ from, value }: Relation, column: string): Promise<readonly number[]> =>
    states.counts(`SELECT count(${value("t", column)}), count(DISTINCT ${value("t", column)}) FROM ${from} t`)
  const columns: ColumnChange[] = []
  for (const { name } of table.columns.filter((one) => replaced > 0 || !kept.includes(one.name))) {
    const [filled = 0, distinct = 0] = await totals(old, name)
    const [filledAfter = 0, distinctAfter = 0] = kept.includes(name)
      ? await totals(now, name)
      : [filled, distinct]
    const movedTo =
      filled > 0 && !kept.includes(name) ? await newColumnWith(pair, name, successor) : undefined
    const isFlattened = distinct > 1 && distinctAfter * 2 <= distinct
    const emptied = Math.max(0, filled - filledAfter)
    columns.push({
      name,
      filled,
      ...untouched,
      emptied,
      changed: isFlattened ? filled : 0,
      isFlattened,
      movedTo,
    })
  }
  return { deleted, replaced, altered, columns, marks: await marksOf(altered, () => marksWithoutKey(pair)) }
}

/** The first new column that has every value of a dropped one. */
async function newColumnWith(
  { old, now, states, kept }: Pair,
  dropped: string,
  successor: Table,
): Promise<string | undefined> {
  for (const { name } of successor.columns.filter((column) => !kept.includes(column.name))) {
    const [missing] = await states.counts(
      `SELECT count(v) FROM (SELECT ${old.value("b", dropped)} AS v FROM ${old.from} b EXCEPT SELECT ${now.value("a", name)} FROM ${now.from} a) missing`,
    )
    if (missing === 0) return name
  }
  return undefined
}

/** The number of different old rows whose values in these columns no new row has. */
async function countMissing(
  { old, now, states }: Pair,
  columns: readonly string[],
  oldRows: string,
): Promise<number> {
  if (columns.length === 0) return 0
  const values = ({ value }: Relation, alias: string): string =>
    columns.map((name) => value(alias, name)).join(", ")
  const [count = 0] = await states.counts(
    `SELECT count(*) FROM (SELECT ${values(old, "b")} FROM ${oldRows} EXCEPT SELECT ${values(now, "a")} FROM ${now.from} a) missing`,
  )
  return count
}
