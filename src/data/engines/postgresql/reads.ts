// Finds out from the log of a disposable server whether a command's statements could derive a column from its row.
import { createReadStream, statSync } from "node:fs"
import { createInterface } from "node:readline"
import type { RequiredColumn } from "../../../core/migration/bridges.ts"
import { sqlTableOf } from "../../../core/model/bridge.ts"
import { literal, type Session } from "./client.ts"

type Copy = {
  readonly withSession: <Result>(use: (session: Session) => Promise<Result>) => Promise<Result>
  readonly log: string
}

/** The tree of a query has the columns that it reads, also through a view or a function, and if it matches no row. */
const settings = {
  debug_print_rewritten: "on",
  debug_pretty_print: "off",
  log_statement: "all",
  log_min_messages: "warning",
  log_error_verbosity: "default",
  log_min_error_statement: "error",
}

/** A table or one of its partitions. `bit` stands for the new column in the sets of a query's tree. */
type Relation = { readonly oid: number; readonly bit: number | null }

export async function watchReads(
  { withSession, log }: Copy,
  columns: readonly RequiredColumn[],
  thenServes = false,
): Promise<() => Promise<readonly RequiredColumn[]>> {
  const relationsNow = (): Promise<readonly (readonly Relation[])[]> =>
    withSession(async (session) => {
      const found = []
      for (const column of columns) found.push(await relationsOf(session, column))
      return found
    })
  const configure = (action: (name: string, value: string) => string): Promise<void> =>
    withSession(async (session) => {
      const [database] = await session.values("SELECT quote_ident(current_database())")
      const statements = Object.entries(settings).map(([name, value]) => action(name, value))
      await session.run(statements.map((one) => `ALTER DATABASE ${database} ${one};`).join(""))
    })
  const before = await relationsNow()
  await configure((name, value) => `SET ${name} = ${literal(value)}`)
  const start = statSync(log).size
  return async () => {
    const end = statSync(log).size
    const tables = columns.map((one) => `SELECT whole FROM ${sqlTableOf(one)} whole LIMIT 0;`)
    await withSession((session) => session.run(tables.join("")))
    await configure((name) => `RESET ${name}`)
    const after = await relationsNow()
    // A server with other settings or another form of trees must not pass for one on which nothing was read.
    const own: string[] = []
    for await (const entry of entriesOf(log, end, statSync(log).size)) own.push(entry)
    if (!after.every((relations) => own.some((entry) => readsRows(entry, relations))))
      throw new Error(
        "its server's log does not show what a query reads; remove any logging options from args",
      )
    const dependent = new Set<RequiredColumn>()
    // A migration tool writes a record after each migration. Reads after the last write are those of a health check.
    let untilRecorded: readonly RequiredColumn[] | undefined
    for await (const entry of entriesOf(log, start, end)) {
      for (const [at, column] of columns.entries())
        if (readsRows(entry, [...(after[at] ?? []), ...(before[at] ?? [])]) || computes(entry, column))
          dependent.add(column)
      if (/\bALTER\s+TABLE\b/i.test(entry)) untilRecorded = undefined
      else if (thenServes && /:resultRelation [1-9]/.test(entry)) untilRecorded = [...dependent]
    }
    return untilRecorded ?? [...dependent]
  }
}

/** The sets count from the first system column, of which versions before 12 have one more. */
const relationsOf = (session: Session, place: RequiredColumn): Promise<readonly Relation[]> =>
  session.rows<Relation>(
    `WITH RECURSIVE tree(oid) AS (SELECT to_regclass(${literal(sqlTableOf(place))})::oid
       UNION SELECT inhrelid FROM pg_inherits, tree WHERE inhparent = tree.oid)
     SELECT oid, (SELECT attnum + CASE WHEN current_setting('server_version_num')::int < 120000 THEN 8 ELSE 7 END
       FROM pg_attribute WHERE attrelid = tree.oid AND attname = ${literal(place.column)}) AS bit FROM tree`,
  )

/** Joins the lines of each entry. An entry's detail and context are lines of their own, and follow it. */
async function* entriesOf(log: string, start: number, end: number): AsyncGenerator<string> {
  if (end <= start) return
  let entry = ""
  for await (const line of createInterface({ input: createReadStream(log, { start, end: end - 1 }) })) {
    if (!line.startsWith("\t") && !/\b(DETAIL|CONTEXT): /.test(line.slice(0, 200))) {
      yield entry
      entry = ""
    }
    entry += ` ${line.trim()}`
  }
  yield entry
}

/**
 * Whether a query reads another column of the table. Its result may reach the command, which could then write the new
 * column. An update of other columns that returns nothing cannot have that effect.
 */
function readsRows(entry: string, relations: readonly Relation[]): boolean {
  // PostgreSQL checks foreign keys with queries of its own.
  if (/CONTEXT: +SQL statement "SELECT (fk\.|1 FROM (ONLY )?.* FOR KEY SHARE OF x")/.test(entry)) return false
  return entry.split(":relid ").some((part, at) => {
    const relation = at > 0 && relations.find(({ oid }) => oid === Number.parseInt(part, 10))
    if (!relation) return false
    const [read = [], written = []] = ["selectedCols", "updatedCols"].map((set) =>
      new RegExp(`:${set} \\(b([ \\d]*)\\)`).exec(part)?.[1]?.match(/\d+/g)?.map(Number),
    )
    const isHarmlessUpdate =
      written.length > 0 && !written.includes(relation.bit ?? 0) && !entry.includes(":returningList (")
    return !isHarmlessUpdate && read.some((bit) => bit !== relation.bit)
  })
}

/** ALTER TABLE evaluates these expressions for each row without a query. */
function computes(entry: string, { column }: RequiredColumn): boolean {
  const name = `"?${RegExp.escape(column)}"?`
  const clause = `\\b(ALTER|ADD)\\s+(COLUMN\\s+)?(IF NOT EXISTS\\s+)?${name}\\s[^;]*\\b(USING|GENERATED)\\b`
  return new RegExp(`${clause}|\\bRENAME\\s[^;]*\\bTO\\s+${name}(?!\\w)`, "i").test(entry)
}
