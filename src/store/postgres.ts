import {
  type CompiledQuery,
  type Kysely as Database,
  Kysely,
  PostgresDialect,
  type PostgresPool,
  type RawBuilder,
  sql,
} from "kysely"
import pg from "pg"
import { StoreFull } from "../ports/store-full.ts"
import type { Dialect, Timeline } from "./dialect.ts"
import { leastEpoch } from "./epochs.ts"
import { StoreReadOnly, StoreUnreachable } from "./errors.ts"
import type { Tables } from "./tables.ts"

export type PostgresOptions = {
  /** `postgres://user:secret@host:5432/name`, or `postgres:///name?host=/var/run/postgresql`. */
  readonly url: string
  /**
   * Connects only to the primary. A standby may lag behind, which would look like a journal that was rewound.
   */
  readonly primaryOnly?: boolean | undefined
  /** For tests: milliseconds by which the clock of the leases is ahead of the database's. */
  readonly ahead?: (() => number) | undefined
}

/**
 * Decisions rely on `read committed`, whatever the database's default is. The timeouts end a client that
 * hangs while it holds locks.
 */
const session = `set session characteristics as transaction isolation level read committed;
  set statement_timeout = 15000; set idle_in_transaction_session_timeout = 15000`

/** Keys of the advisory locks for appends and for the schema; any two numbers. */
const appendLock = 7_300_001
const schemaLock = 7_300_002

/** PostgreSQL's codes: https://www.postgresql.org/docs/15/errcodes-appendix.html */
const uniqueViolation = "23505"
const diskFull = "53100"
const readOnlyTransaction = "25006"
const recoveryInProgress = "55000"
/** The class of codes for a server that stops or starts, and for statements that took too long. */
const interrupted = "57"
/** The function is missing, not permitted, or not supported by a managed database. */
const refusals: ReadonlySet<string | undefined> = new Set(["42883", "42501", "0A000"])

/**
 * The server's timeline, from 1; each promotion begins the next one. Read from the name of the present WAL
 * file, which is correct from the first moment of a promotion.
 */
const timeline = sql<number>`cast(cast('x' || substr(pg_walfile_name(pg_current_wal_insert_lsn()), 1, 8) as bit(32)) as bigint)`

/** Longer than the database's own timeouts. */
const queryTimeoutMs = 20_000
const timeoutMessage = `it did not respond within ${queryTimeoutMs / 1_000}s, so the last write may or may not have been saved`

/** Counts and instants fit a double exactly, so they need not arrive as text, the driver's default. */
const int8 = 20

/**
 * One PostgreSQL database, shared by several control planes. Its clock, common to them, measures the leases.
 */
export function postgres({ url, primaryOnly = false, ahead = () => 0 }: PostgresOptions): Dialect {
  const name = withoutSecret(url)
  const pool = new pg.Pool({
    connectionString: url,
    max: 8,
    connectionTimeoutMillis: 5_000,
    // The database's own timeout does not help if the response is lost in transit.
    query_timeout: queryTimeoutMs,
    application_name: "immunity",
    // Sent as the first query, because a pooler may refuse settings that come with the connection.
    verify: (client, done) =>
      void client
        .query(session)
        .then(() => (primaryOnly ? refuseStandby(name, client) : undefined))
        .then(() => done(), done),
    types: {
      getTypeParser: (oid, format) =>
        oid === int8 && format !== "binary" ? Number : pg.types.getTypeParser(oid, format),
    },
  })
  // The pool replaces an idle connection that fails, so the error needs no handling.
  pool.on("error", () => {})
  // A connection may also fail between two statements; the next one reports it. Without a listener, the error
  // would end the process.
  pool.on("connect", (client) => {
    client.on("error", () => {})
    endOnTimeout(client)
  })
  const reachable: PostgresPool = {
    connect: () =>
      pool.connect().catch((error: unknown) => {
        throw translated(name, error)
      }),
    end: () => pool.end(),
    options: pool.options,
  }
  const dialect = new PostgresDialect({
    pool: reachable,
    onCreateConnection: async (connection) => {
      const execute = connection.executeQuery.bind(connection)
      const executeQuery = (query: CompiledQuery) =>
        execute(query).catch((error: unknown) => {
          throw translated(name, error)
        })
      Object.assign(connection, { executeQuery })
    },
  })
  const db = new Kysely<Tables>({ dialect })
  let notifies = true
  return {
    db,
    name,
    types: { text: "text", whole: "bigint" },
    rising: (column) => column.primaryKey().generatedAlwaysAsIdentity(),
    isTaken: (error) => codeOf(error) === uniqueViolation,
    leaseNow: () =>
      sql<number>`cast(extract(epoch from clock_timestamp()) * 1000 as bigint) + cast(${ahead()} as bigint)`,
    leastEpoch: () => leastEpoch(notifies ? timeline : undefined),
    async timeline() {
      const found = await timelineOf(db)
      notifies = found !== "untold"
      return found
    },
    waitsFor: () =>
      standbyAwaited(url).catch((error: unknown) => {
        throw translated(name, error)
      }),
    lockForAppend: (trx) => advisoryLock(trx, appendLock),
    lockForSchema: (trx) => advisoryLock(trx, schemaLock),
    freeze: async (trx) => {
      await sql`set transaction isolation level repeatable read, read only`.execute(trx)
    },
    locksRows: true,
    check: () => undefined,
  }
}

async function refuseStandby(name: string, client: pg.PoolClient): Promise<void> {
  const { rows } = await client.query<{ standby: boolean }>("select pg_is_in_recovery() as standby")
  if (rows[0]?.standby)
    throw new Error(
      `the store ${name} cannot be reached: its URL points to a standby. Running instances are unaffected. ` +
        "Promote the standby, or point the URL to the primary.",
    )
}

/**
 * Why commits wait: a synchronous standby may be away for more than 3 seconds. Uses a connection of its own,
 * because the whole pool may be waiting.
 */
async function standbyAwaited(url: string): Promise<string | undefined> {
  const client = new pg.Client({
    connectionString: url,
    connectionTimeoutMillis: 5_000,
    query_timeout: 5_000,
    application_name: "immunity",
  })
  client.on("error", () => {})
  try {
    await client.connect()
    const { rows } = await client.query<{ names: string }>(`
      select current_setting('synchronous_standby_names') as names from pg_stat_activity
      where datname = current_database() and usename = current_user and wait_event = 'SyncRep'
        and state_change < clock_timestamp() - interval '3 seconds'
      limit 1`)
    return (
      rows[0] &&
      `PostgreSQL is waiting for a synchronous standby that is down or lagging (synchronous_standby_names = '${rows[0].names}'), ` +
        "so all changes are blocked; running instances are unaffected. Restore that standby, or configure another " +
        "one and reload PostgreSQL"
    )
  } finally {
    // Not awaited, because the server may be gone.
    void client.end().catch(() => {})
  }
}

/** Closes a timed-out connection, which would block later queries. */
function endOnTimeout(client: pg.PoolClient): void {
  const execute = client.query.bind(client) as (text: string, values?: unknown[]) => Promise<pg.QueryResult>
  const query = (text: string, values?: unknown[]) =>
    execute(text, values).catch((error: unknown) => {
      if (hasTimedOut(error)) void client.end().catch(() => {})
      throw error
    })
  Object.assign(client, { query })
}

async function timelineOf(db: Database<Tables>): Promise<Timeline> {
  try {
    const { found } = await db.selectNoFrom(timeline.as("found")).executeTakeFirstOrThrow()
    return found
  } catch (error) {
    const code = codeOf(error)
    if (code === recoveryInProgress) return "standby"
    if (refusals.has(code)) return "untold"
    throw error
  }
}

/** Held until the transaction ends: sequences become visible in order, so readers of the feed miss none. */
async function advisoryLock(trx: Database<Tables>, key: number): Promise<void> {
  const lock: RawBuilder<unknown> = sql`select pg_advisory_xact_lock(${key})`
  await lock.execute(trx)
}

/** Maps database errors that operators can act on to store errors; others are unchanged. */
function translated(name: string, error: unknown): unknown {
  const code = codeOf(error)
  if (code === diskFull) return new StoreFull(name)
  if (code === readOnlyTransaction) return new StoreReadOnly(name)
  if (code?.startsWith("E") || code?.startsWith(interrupted) || isTimeout(error)) {
    const detail = error instanceof Error ? error.message || code : String(error)
    return new StoreUnreachable(name, hasTimedOut(error) ? timeoutMessage : `${detail}`, error)
  }
  return error
}

const isTimeout = (error: unknown): boolean =>
  error instanceof Error &&
  (hasTimedOut(error) ||
    /timeout exceeded when trying to connect|Connection terminated|not queryable/.test(error.message))

const hasTimedOut = (error: unknown): boolean =>
  error instanceof Error && error.message === "Query read timeout"

function codeOf(error: unknown): string | undefined {
  if (!(error instanceof Error) || !("code" in error)) return undefined
  return typeof error.code === "string" ? error.code : undefined
}

/** The address without its password, for messages and logs. */
function withoutSecret(url: string): string {
  try {
    const parsed = new URL(url)
    parsed.password = ""
    parsed.searchParams.delete("password")
    return parsed.toString()
  } catch {
    return "postgres://…"
  }
}
