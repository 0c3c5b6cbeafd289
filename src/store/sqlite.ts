import { DatabaseSync, type SQLInputValue, type StatementSync } from "node:sqlite"
import { Kysely, type SqliteDatabase, SqliteDialect, type SqliteStatement, sql } from "kysely"
import { errorText } from "../lib/error-text.ts"
import type { Clock } from "../ports/clock.ts"
import { StoreFull } from "../ports/store-full.ts"
import type { Dialect } from "./dialect.ts"
import { leastEpoch } from "./epochs.ts"
import { StoreDamaged, StoreFailed, StoreInUse, StoreReadOnly } from "./errors.ts"
import type { Tables } from "./tables.ts"

/**
 * One SQLite file through one connection; with `synchronous=FULL` an acknowledged commit survives a power
 * cut. The monotonic clock suffices for leases: there is one writer, and opening frees them all.
 */
export function sqlite(path: string, readOnly: boolean, clock: Clock): Dialect {
  const file = translated(path, () => new DatabaseSync(path, { readOnly }))
  try {
    translated(path, () => prepare(file, readOnly))
  } catch (error) {
    file.close()
    throw error
  }
  return {
    db: new Kysely<Tables>({ dialect: new SqliteDialect({ database: adapted(path, file, readOnly) }) }),
    name: path,
    types: { text: "text", whole: "integer" },
    rising: (column) => column.primaryKey().autoIncrement(),
    isTaken: (error) => codeOf(error) === unique || codeOf(error) === primaryKey,
    leaseNow: () => sql.val(Math.floor(clock.mono())),
    leastEpoch: () => leastEpoch(undefined),
    timeline: async () => "none",
    waitsFor: async () => undefined,
    // There is one connection, and each transaction takes the write lock as it begins.
    lockForAppend: async () => {},
    lockForSchema: async () => {},
    // The first read determines the data that a transaction sees.
    freeze: async (trx) => {
      await trx.selectFrom("meta").select("key").limit(1).execute()
    },
    locksRows: false,
    check: () => {
      const found = translated(path, () => file.prepare("pragma quick_check(1)").all())
      const detail = String(Object.values(found[0] ?? {})[0])
      return detail === "ok" ? undefined : { stream: undefined, version: undefined, because: detail }
    },
  }
}

function prepare(file: DatabaseSync, readOnly: boolean): void {
  // A checkpoint or a reader with an old snapshot may hold a lock for a moment.
  file.exec("pragma busy_timeout = 5000")
  file.exec("pragma foreign_keys = on")
  file.exec("pragma trusted_schema = off")
  if (readOnly) return
  const mode = file.prepare("pragma journal_mode = wal").get()?.journal_mode
  if (mode !== "wal" && mode !== "memory")
    throw new Error(
      `the store cannot keep a write-ahead log here (journal_mode is ${mode}): put its folder on a local disk`,
    )
  file.exec("pragma synchronous = full")
}

/** Adapts node:sqlite to the interface that Kysely expects. */
function adapted(path: string, file: DatabaseSync, readOnly: boolean): SqliteDatabase {
  const prepared = new Map<string, SqliteStatement>()
  let failed: StoreFailed | undefined

  const guarded = <T>(act: () => T): T => {
    if (failed) throw failed
    try {
      return translated(path, act)
    } catch (error) {
      if (error instanceof StoreFailed) failed = error
      throw error
    }
  }

  const statement = (source: StatementSync): SqliteStatement => ({
    reader: source.columns().length > 0,
    all: (parameters) => guarded(() => source.all(...values(parameters))),
    run: (parameters) => guarded(() => source.run(...values(parameters))),
    iterate: (parameters) => guarded(() => source.iterate(...values(parameters))),
  })

  // SQLite rolls back automatically on a full disk; a second rollback would mask the original error.
  const rollback: SqliteStatement = {
    reader: false,
    all: () => [],
    run: () => {
      if (file.isTransaction) translated(path, () => file.exec("rollback"))
      return { changes: 0, lastInsertRowid: 0 }
    },
    iterate: () => [].values(),
  }

  return {
    prepare: (sql) => {
      if (sql === "rollback") return rollback
      const known = prepared.get(sql)
      if (known) return known
      // Taking the write lock at the beginning prevents a failure in the middle of the transaction.
      const begins = sql === "begin" && !readOnly
      const made = guarded(() => statement(file.prepare(begins ? "begin immediate" : sql)))
      if (prepared.size >= 200) prepared.clear()
      prepared.set(sql, made)
      return made
    },
    close: () => file.close(),
  }
}

function values(parameters: readonly unknown[]): SQLInputValue[] {
  return parameters.map((value) => {
    if (value === null || typeof value === "string" || typeof value === "number" || typeof value === "bigint")
      return value
    throw new Error(`the store cannot bind a value of type ${typeof value}`)
  })
}

const unique = 2067
const primaryKey = 1555

/** SQLite's extended result code, or undefined for an error that is not SQLite's. */
export function codeOf(error: unknown): number | undefined {
  if (!(error instanceof Error) || !("errcode" in error)) return undefined
  return typeof error.errcode === "number" ? error.errcode : undefined
}

/** Maps SQLite's codes to the store's errors; the low byte is the primary code. */
function translated<T>(path: string, act: () => T): T {
  try {
    return act()
  } catch (error) {
    const code = codeOf(error)
    if (code === undefined) throw error
    const detail = errorText(error)
    switch (code & 0xff) {
      case 5: // BUSY
      case 6: // LOCKED
        throw new StoreInUse(path, undefined)
      case 8: // READONLY
        throw new StoreReadOnly(path)
      case 10: // IOERR
        throw new StoreFailed(path, detail)
      case 11: // CORRUPT
      case 26: // NOTADB
        throw new StoreDamaged(path, { stream: undefined, version: undefined, because: detail })
      case 13: // FULL
        throw new StoreFull(path)
      case 14: // CANTOPEN
        throw new Error(
          `the store ${path} cannot be opened: ${detail}. Check that it is a file this user may write.`,
        )
      default:
        throw error
    }
  }
}
