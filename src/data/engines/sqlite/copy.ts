import {
  closeSync,
  copyFileSync,
  fdatasyncSync,
  fstatSync,
  openSync,
  readdirSync,
  readlinkSync,
  readSync,
  statSync,
  writeFileSync,
  writeSync,
} from "node:fs"
import { basename } from "node:path"
import { backup, DatabaseSync } from "node:sqlite"
import { pathToFileURL } from "node:url"
import { quoted } from "../../../core/model/sql-names.ts"
import { pauseAfter } from "../../../lib/disk.ts"
import { openExactly } from "../../data-files.ts"
import { type Extent, smallTableBytes, withReferrers } from "../database.ts"

const stepBytes = 4 * 1024 ** 2
/** Without a WAL, a reader makes writers wait. Reading this much takes no longer than an ordinary query may. */
const maxLockedBytes = 20 * 1024 ** 2
const [quietMs, maxWaitForQuietMs] = [1_000, 60_000]
const maxSmallRows = 20_000

export const uriOf = (path: string, parameters: string): string => `${pathToFileURL(path).href}?${parameters}`

export const scalarOf = (db: DatabaseSync, sql: string): unknown =>
  Object.values(db.prepare(sql).get() ?? {})[0]

const sleep = (ms: number): void => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms)

/** Attaches an application's file, and checks that no link has led to another one. */
export function attach(db: DatabaseSync, path: string, schema: string, mode: "ro" | "rw"): void {
  db.prepare(`ATTACH ? AS ${schema}`).run(uriOf(path, `mode=${mode}`))
  const isOpen = readdirSync("/proc/self/fd").some((descriptor) => {
    try {
      return readlinkSync(`/proc/self/fd/${descriptor}`) === path
    } catch {
      return false
    }
  })
  if (!isOpen) throw new Error(`${path} is behind a symbolic link; move it into the data folder`)
}

export function connectTo(live: string, main: string): DatabaseSync {
  const { uid, mode } = statSync(live)
  // SQLite may create a -shm file, which only root can give to the database's owner.
  if (![0, uid].includes(process.getuid?.() ?? 0) && (mode & 0o006) !== 0o006)
    throw new Error(`${basename(live)} belongs to another user; run the agent as root`)
  const options = { timeout: 30_000, enableForeignKeyConstraints: false, defensive: false }
  const db = new DatabaseSync(main, options)
  attach(db, live, "live", "ro")
  return db
}

/** Copies a live database as it is at one moment. Returns the tables whose rows are omitted. */
export async function copy(live: string, to: string, extent: Extent): Promise<readonly string[]> {
  if (extent !== "whole") return copySmallTables(live, to, extent)
  using db = connectTo(live, ":memory:")
  if (scalarOf(db, "PRAGMA live.journal_mode") === "wal") await backUp(db, to)
  else copyBetweenWrites(db, live, to)
  return []
}

/** With a WAL, one read transaction sees one state, and delays no writer. */
async function backUp(db: DatabaseSync, to: string): Promise<void> {
  db.exec("BEGIN; SELECT count(*) FROM live.sqlite_master")
  const pageSize = Number(scalarOf(db, "PRAGMA live.page_size"))
  const [file, since] = [openSync(to, "w"), performance.now()]
  await backup(db, to, {
    source: "live",
    rate: stepBytes / pageSize,
    progress({ totalPages, remainingPages }) {
      // One large flush at the end would delay the application's own.
      fdatasyncSync(file)
      sleep(pauseAfter((totalPages - remainingPages) * pageSize, since))
    },
  })
}

/**
 * Without a WAL, the backup API holds its lock while it flushes the copy. This holds none for a large file, and
 * starts again in the next quiet moment if something is written meanwhile.
 */
function copyBetweenWrites(db: DatabaseSync, live: string, to: string): void {
  const file = openExactly(live)
  if (fstatSync(file).size <= maxLockedBytes) {
    db.exec("BEGIN; SELECT count(*) FROM live.sqlite_master")
    return copyFileSync(`/proc/self/fd/${file}`, to)
  }
  const stateNow = (): string =>
    `${scalarOf(db, "PRAGMA live.data_version")} ${fstatSync(file, { bigint: true }).mtimeNs}`
  for (const deadline = performance.now() + maxWaitForQuietMs; performance.now() < deadline; ) {
    const before = stateNow()
    sleep(quietMs)
    if (copyWhile(file, to, () => stateNow() === before)) return
  }
  throw new Error(
    `${basename(live)} is written too often to be copied without blocking its writers; set PRAGMA journal_mode=WAL`,
  )
}

/** Returns whether the copy is complete. It is flushed in steps, so that no later flush takes long. */
function copyWhile(source: number, to: string, isValid: () => boolean): boolean {
  const [target, buffer] = [openSync(to, "w"), Buffer.alloc(stepBytes)]
  try {
    for (let position = 0; isValid(); ) {
      const length = readSync(source, buffer, 0, stepBytes, position)
      if (length === 0) return true
      writeFileSync(target, buffer.subarray(0, length))
      fdatasyncSync(target)
      position += length
    }
    return false
  } finally {
    closeSync(target)
  }
}

type Definition = {
  readonly type: string
  readonly name: string
  readonly tbl_name: string
  readonly sql: string
}

function copySmallTables(live: string, to: string, extent: Extent): readonly string[] {
  const db = connectTo(live, to)
  for (const setting of ["page_size", "user_version", "application_id"])
    db.exec(`PRAGMA main.${setting} = ${Number(scalarOf(db, `PRAGMA live.${setting}`))}`)
  db.exec("PRAGMA main.synchronous = OFF; PRAGMA ignore_check_constraints = ON; BEGIN")
  const definitions = db
    .prepare("SELECT * FROM live.sqlite_master WHERE sql NOTNULL AND name NOT LIKE 'sqlite\\_%' ESCAPE '\\'")
    .all() as unknown as readonly Definition[]
  const isVirtual = ({ sql }: Definition): boolean => /^CREATE VIRTUAL /i.test(sql)
  const tables = definitions.filter((one) => one.type === "table" && !isVirtual(one))
  const omitted = largeTables(db, tables)
  for (const { name, sql } of tables) {
    db.prepare(sql).run()
    const columns = columnsOf(db, name).join(", ")
    if (!omitted.includes(name))
      db.exec(`INSERT INTO main.${quoted(name)} (${columns}) SELECT ${columns} FROM live.${quoted(name)}`)
  }
  if (scalarOf(db, "SELECT 1 FROM main.sqlite_master WHERE name = 'sqlite_sequence'"))
    db.exec(
      "DELETE FROM main.sqlite_sequence; INSERT INTO main.sqlite_sequence SELECT * FROM live.sqlite_sequence",
    )
  const isWal = scalarOf(db, "PRAGMA live.journal_mode") === "wal"
  db.exec("COMMIT; DETACH live; BEGIN")
  for (const { sql } of definitions.filter(({ type }) => type === "index")) db.prepare(sql).run()
  const roots = db.prepare("SELECT tbl_name, rootpage FROM sqlite_master WHERE rootpage > 0").all()
  // These have no pages, and may need a module that only the application has.
  db.exec("PRAGMA writable_schema = ON")
  for (const one of definitions.filter((one) => one.type !== "index" && !tables.includes(one)))
    db.prepare("INSERT INTO sqlite_master VALUES (?, ?, ?, 0, ?)").run(
      one.type,
      one.name,
      one.tbl_name,
      one.sql,
    )
  db.exec(`COMMIT; PRAGMA journal_mode = ${isWal ? "WAL" : "DELETE"}`)
  const pageSize = Number(scalarOf(db, "PRAGMA page_size"))
  db.close()
  if (extent === "probe") {
    // SQLite does not report which tables a command uses, but it fails on a table whose first page is invalid.
    const file = openSync(to, "r+")
    for (const { tbl_name: table, rootpage } of roots)
      if (omitted.includes(String(table)))
        writeSync(file, Buffer.alloc(8), 0, 8, (Number(rootpage) - 1) * pageSize)
  }
  return omitted
}

const columnsOf = (db: DatabaseSync, table: string): readonly string[] =>
  db
    .prepare("SELECT name FROM pragma_table_info(?, 'live')")
    .all(table)
    .map(({ name }) => quoted(String(name)))

function largeTables(db: DatabaseSync, tables: readonly Definition[]): readonly string[] {
  const filled = tables
    .map(({ name }) => name)
    .filter((name) => scalarOf(db, `SELECT 1 FROM live.${quoted(name)}`))
  const isLarge = (name: string): boolean => {
    const size = columnsOf(db, name).map((column) => `coalesce(octet_length(${column}), 0)`)
    const sizes = db.prepare(`SELECT ${size.join(" + ")} AS bytes FROM live.${quoted(name)}`)
    let [rows, total] = [0, 0]
    for (const { bytes } of sizes.iterate()) {
      total += Number(bytes)
      if (++rows > maxSmallRows || total > smallTableBytes) return true
    }
    return false
  }
  const referred = db.prepare(`SELECT "table" FROM pragma_foreign_key_list(?, 'live')`)
  const spelled = (name: unknown): string =>
    filled.find((one) => one.toLowerCase() === String(name).toLowerCase()) ?? ""
  const references = filled.flatMap((from) =>
    referred.all(from).map(({ table }) => ({ from, to: spelled(table) })),
  )
  return withReferrers(filled.filter(isLarge), references)
}

/** Copies a file that nothing writes to. */
export function duplicate(from: string, to: string): void {
  copyWhile(openSync(from, "r"), to, () => true)
}

export function checkReadable(live: string): void {
  using db = connectTo(live, ":memory:")
  db.exec("SELECT count(*) FROM live.sqlite_master")
}

/** Reads every page of a copy. */
export function checkIntact(file: string): void {
  using db = new DatabaseSync(uriOf(file, "immutable=1"), { readOnly: true })
  try {
    if (scalarOf(db, "PRAGMA quick_check(1)") === "ok") return
  } catch (error) {
    // SQLITE_ERROR: the schema needs a function or a collation that only the application has.
    if (((error as { readonly errcode: number }).errcode & 0xff) === 1) return
  }
  throw new Error("the database is damaged; run PRAGMA integrity_check on the original")
}
