import { randomUUID } from "node:crypto"
import { createWriteStream } from "node:fs"
import { pipeline } from "node:stream/promises"
import { setTimeout } from "node:timers/promises"
import { listOf } from "../../../core/model/format-numbers.ts"
import { quoted } from "../../../core/model/sql-names.ts"
import { pauseAfter } from "../../../lib/disk.ts"
import type { Address } from "../../addresses.ts"
import { isOwnRelation, relations, sqlNameOf } from "./catalog.ts"
import { connect, type Queries, type Session } from "./client.ts"
import { describingSettings, textOf, textsOf } from "./description.ts"
import { programsOf } from "./programs.ts"

export type DumpOptions = {
  readonly file: string
  readonly options: readonly string[]
  readonly signal: AbortSignal
}

/** The archive with the materialized views of the one in `file`, if it has any. */
export const viewsFileOf = (file: string): string => `${file}.views`

/**
 * Writes consistent archives of everything that the role can read. `describe` sees the same state.
 * pg_dump would keep a materialized view from being refreshed until its end, so those get a short run of their own.
 */
export async function dump<T>(
  address: Address,
  { file, options, signal }: DumpOptions,
  describe: (session: Queries) => Promise<T>,
): Promise<T> {
  await using session = await connect(address, signal)
  await requireAllRows(session, address)
  const [unreadable, views] = [await unreadableIn(session), await refreshedViews(session)]
  const tables = await textsOf(
    session,
    `SELECT ${sqlNameOf} FROM ${relations} WHERE relkind = 'r' AND ${isOwnRelation} AND ${isReadable}`,
  )
  // A table that is truncated after the transaction's first query would look empty.
  const lock = tables.length > 0 ? `LOCK ${tables.map((name) => `ONLY ${name}`)} IN ACCESS SHARE MODE;` : ""
  await session.run(
    `BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SET LOCAL lock_timeout = '10s'; ${lock} ${describingSettings}`,
  )
  const common = [`--snapshot=${await textOf(session, "SELECT pg_export_snapshot()")}`, ...options]
  if (views.length > 0)
    await runDump(address, {
      file: viewsFileOf(file),
      options: [...common, ...views.map((name) => `--table=${name}`)],
      signal,
    })
  const without = [...unreadable, ...views.map((name) => `--exclude-table=${name}`)]
  await runDump(address, { file, options: [...common, ...without], signal })
  return await describe(session)
}

const isReadable =
  "has_schema_privilege(n.oid, 'USAGE') AND has_table_privilege(c.oid, 'SELECT') AND NOT row_security_active(c.oid)"

/** The tables that the role owns or can write to, but of which row security hides rows. */
export const filteredTables = (session: Queries): Promise<readonly string[]> =>
  textsOf(
    session,
    `SELECT c.oid::regclass FROM ${relations} WHERE relkind IN ('r', 'p') AND ${isOwnRelation} AND has_schema_privilege(n.oid, 'USAGE')
       AND row_security_active(c.oid) AND (pg_has_role(relowner, 'USAGE') OR has_table_privilege(c.oid, 'INSERT, UPDATE, DELETE'))`,
  )

export async function requireAllRows(session: Queries, { user }: Address): Promise<void> {
  const filtered = await filteredTables(session)
  if (filtered.length > 0)
    throw new Error(
      `row security hides rows of ${listOf(filtered)} from the role ${user}; create a role with CREATE ROLE ${quoted(`${user}_snapshots`)} LOGIN BYPASSRLS IN ROLE ${quoted(user)}, and put its URL into another variable, such as SNAPSHOT_URL`,
    )
}

/** Options that leave out what belongs to others and is closed to the role, and would make pg_dump fail. */
const unreadableIn = (session: Queries): Promise<readonly string[]> =>
  textsOf(
    session,
    `SELECT '--exclude-schema="' || replace(nspname, '"', '""') || '"' FROM pg_namespace
     WHERE nspname !~ '^pg_' AND NOT has_schema_privilege(oid, 'USAGE')
     UNION ALL SELECT '--exclude-table=' || ${sqlNameOf} FROM ${relations}
     WHERE relkind IN ('r', 'p', 'S') AND ${isOwnRelation} AND has_schema_privilege(n.oid, 'USAGE') AND NOT (${isReadable})
       AND NOT pg_has_role(relowner, 'USAGE') AND NOT has_table_privilege(c.oid, 'INSERT, UPDATE, DELETE')
     UNION ALL SELECT '--no-blobs' WHERE NOT EXISTS (SELECT FROM pg_largeobject_metadata WHERE pg_has_role(lomowner, 'USAGE'))`,
  )

/** The materialized views and the views on them; none if anything else depends on them, and needs them first. */
async function refreshedViews(session: Queries): Promise<readonly string[]> {
  const views = await session.rows<{ readonly name: string; readonly isNeeded: boolean }>(`
    WITH RECURSIVE views(oid) AS (
      SELECT c.oid FROM ${relations} WHERE relkind = 'm' AND ${isOwnRelation} AND has_schema_privilege(n.oid, 'USAGE')
      UNION SELECT ev_class FROM views JOIN pg_depend ON (classid, refclassid, refobjid) = ('pg_rewrite'::regclass, 'pg_class'::regclass, views.oid)
        JOIN pg_rewrite r ON r.oid = objid)
    SELECT ${sqlNameOf} AS name, relkind NOT IN ('v', 'm') OR EXISTS (
      SELECT FROM pg_depend WHERE refobjid IN (c.oid, reltype, (SELECT typarray FROM pg_type WHERE oid = reltype))
        AND refclassid IN ('pg_class'::regclass, 'pg_type'::regclass)
        AND (deptype = 'n' AND classid <> 'pg_rewrite'::regclass OR classid = 'pg_statistic_ext'::regclass)) AS "isNeeded"
    FROM ${relations} WHERE c.oid IN (TABLE views)`)
  return views.some(({ isNeeded }) => isNeeded) ? [] : views.map(({ name }) => name)
}

async function runDump(address: Address, { file, options, signal }: DumpOptions): Promise<void> {
  const { stdout, done } = await programsOf(address)(
    ["pg_dump", "--format=custom", "--lock-wait-timeout=10s", "--no-subscriptions", ...options],
    { address, signal },
  )
  const written = pipeline(stdout, throttled, createWriteStream(file, { mode: 0o600 }))
  const [copied, ended] = await Promise.allSettled([written, done])
  // A failure of either side makes the other fail too.
  if (copied.status === "rejected" && !signal.aborted) throw copied.reason
  if (ended.status === "rejected") throw ended.reason
  signal.throwIfAborted()
}

async function* throttled(chunks: AsyncIterable<Buffer>): AsyncIterable<Buffer> {
  const since = performance.now()
  let bytes = 0
  for await (const chunk of chunks) {
    yield chunk
    bytes += chunk.length
    const pause = pauseAfter(bytes, since)
    if (pause > 10) await setTimeout(pause)
  }
}

const [watchIntervalMs, maxBlockedMs, retryPauseMs, maxAttempts] = [200, 1_000, 5_000, 3]

/**
 * Runs work that reads a live database through the given address. A statement such as TRUNCATE waits for its locks,
 * and every later query waits behind that, so the work is then aborted and begun again.
 */
export async function givingWay<T>(
  live: Address,
  signal: AbortSignal,
  work: (address: Address, signal: AbortSignal) => Promise<T>,
): Promise<T> {
  await using watcher = await connect(live, signal)
  for (let attempt = 1; ; attempt++) {
    const address = { ...live, applicationName: `immunity ${randomUUID()}` }
    const ended = new AbortController()
    const limit = AbortSignal.any([signal, ended.signal])
    const working = work(address, limit).finally(() => ended.abort())
    const [worked, blocked] = await Promise.allSettled([
      working,
      blockedRelation(watcher, address, ended.signal).finally(() => ended.abort()),
    ])
    if (worked.status === "fulfilled") return worked.value
    if (blocked.status === "rejected") throw blocked.reason
    if (blocked.value === undefined) throw worked.reason
    if (attempt === maxAttempts)
      throw new Error(
        `the copy gave way ${maxAttempts} times to statements that lock ${blocked.value}, such as TRUNCATE; pause the job that runs them, or let it use DELETE`,
      )
    await setTimeout(retryPauseMs, undefined, { signal })
  }
}

/** Once the sessions of the address have blocked another for too long, ends them and returns what it waited for. */
async function blockedRelation(
  watcher: Session,
  { applicationName }: Address,
  ended: AbortSignal,
): Promise<string | undefined> {
  const own = "SELECT pid FROM pg_stat_activity WHERE application_name = $1"
  for (let freeAt = performance.now(); !ended.aborted; ) {
    const [waiting] = await watcher.rows<{ readonly name: string }>(
      `SELECT relation::regclass::text AS name FROM pg_locks
       WHERE NOT granted AND relation IS NOT NULL AND pg_blocking_pids(pid) && ARRAY(${own})`,
      [applicationName],
    )
    if (!waiting) freeAt = performance.now()
    else if (performance.now() - freeAt >= maxBlockedMs) {
      await watcher.rows(`SELECT pg_terminate_backend(pid) FROM (${own} OFFSET 0) own`, [applicationName])
      return waiting.name
    }
    await setTimeout(watchIntervalMs, undefined, { signal: ended }).catch(() => undefined)
  }
  return undefined
}
