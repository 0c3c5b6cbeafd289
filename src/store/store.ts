import { closeSync, existsSync, mkdirSync, openSync, realpathSync, statSync } from "node:fs"
import { dirname, resolve } from "node:path"
import { type Kysely, sql } from "kysely"
import type { Clock } from "../ports/clock.ts"
import type { CommandQueue } from "../ports/command-queue.ts"
import type { Evidence } from "../ports/evidence.ts"
import type { Journal } from "../ports/journal.ts"
import type { KillSwitch } from "../ports/kill-switch.ts"
import type { Leases } from "../ports/leases.ts"
import type { Policies } from "../ports/policies.ts"
import type { Snapshots } from "../ports/snapshots.ts"
import type { TrafficHistory } from "../ports/traffic-history.ts"
import type { OnPersisted } from "./append-queue.ts"
import { backupLines, restoreLines } from "./backup.ts"
import { checkStreams } from "./check-streams.ts"
import { sqlCommandQueue } from "./command-queue.ts"
import { createTables, migrateTables } from "./create-tables.ts"
import type { Dialect, Timeline } from "./dialect.ts"
import { type DiskReserve, freeBytes, noDiskReserve, openDiskReserve } from "./disk-reserve.ts"
import { type Damage, StoreDamaged, StoreReadOnly, StoreTooNew } from "./errors.ts"
import { type PruneIntervals, sqlEvidence } from "./evidence.ts"
import { sqlJournal } from "./journal.ts"
import { sqlKillSwitch } from "./kill-switch.ts"
import { freeLeases, sqlLeases } from "./leases.ts"
import { sqlPolicies } from "./policies.ts"
import type { PostgresOptions } from "./postgres.ts"
import { type SharedSettings, sqlSharedSettings } from "./shared-settings.ts"
import { lockStore } from "./single-writer.ts"
import { sqlSnapshots } from "./snapshots.ts"
import { sqlite } from "./sqlite.ts"
import { schemaVersion, type Tables } from "./tables.ts"
import { sqlTrafficHistory } from "./traffic-history.ts"

export type StoreOptions = {
  /** The database file, created with its folder when missing; `:memory:` for a temporary store. */
  readonly path: string
  readonly clock: Clock
  /** Opens the store read-only, even if it is damaged or has a writer. */
  readonly readOnly?: boolean | undefined
  readonly onPersisted?: OnPersisted | undefined
  /** Identifies the folding code whose snapshots are valid; without it there are no snapshots. */
  readonly stateCodeHash?: string | undefined
}

export type Store = {
  readonly journal: Journal
  readonly leases: Leases
  readonly evidence: Evidence
  readonly policies: Policies
  readonly killSwitch: KillSwitch
  readonly settings: SharedSettings
  readonly traffic: TrafficHistory
  readonly commandQueue: CommandQueue
  readonly snapshots: Snapshots
  /** Everything at one moment, as lines with their line ends. */
  backup(): AsyncIterable<string>
  /** Restores backup lines, without line ends, into an empty store; the row count. Throws BackupRefused. */
  restore(lines: AsyncIterable<string>): Promise<number>
  health(): Promise<StoreHealth>
  /** Recreates the reserve for a full disk, if it was used and there is enough space again. */
  restoreDiskReserve(): Promise<void>
  timeline(): Promise<Timeline>
  /** Why a write has waited for seconds, and how to fix it; undefined when no reason is known. */
  waitsFor(): Promise<string | undefined>
  /**
   * Verifies the hash chain of every stream from its first event; awaits `pause` after each thousand events.
   * Throws StoreDamaged.
   */
  audit(pause: () => Promise<void>): Promise<void>
  /**
   * Deletes the intervals that ended before a moment and returns their number; keeps bundles of decisions.
   */
  pruneIntervals: PruneIntervals
  close(): Promise<void>
}

export type StoreHealth = {
  readonly readOnly: boolean
  readonly damage: Damage | undefined
  readonly schema: number
  /** Free bytes on its disk; undefined for a store in memory. */
  readonly diskFree: number | undefined
  /** `spent`: the reserve for decisions on a full disk has been used, so nothing new may start. */
  readonly diskReserve: "kept" | "spent"
  /** Notifications that will not be retried. */
  readonly deadLetters: number
  /** The last error of the notification with the latest retry time, if any. */
  readonly noticesWaitFor?: string | undefined
}

/**
 * Opens and verifies a store. Throws StoreInUse, StoreTooNew, StoreFull or StoreDamaged (`readOnly` still
 * opens that one). Opening for writing frees all leases, because their holders are dead.
 */
export async function openStore(options: StoreOptions): Promise<Store> {
  const { clock, readOnly = false, onPersisted = () => {}, stateCodeHash } = options
  const onDisk = options.path !== ":memory:"
  const path = onDisk ? prepared(options.path, readOnly) : options.path
  const lock = onDisk && !readOnly ? lockStore(path) : undefined
  let dialect: Dialect | undefined
  try {
    const diskReserve = lock ? await openDiskReserve(path) : noDiskReserve
    dialect = sqlite(path, readOnly, clock)
    const schema = await openSchema(dialect, readOnly)
    const damage = await checkStreams(dialect, { sinceSnapshots: !readOnly })
    if (damage && !readOnly) throw new StoreDamaged(path, damage)
    if (!readOnly) await freeLeases(dialect)
    const opened = {
      path,
      clock,
      readOnly,
      onDisk,
      schema,
      damage,
      diskReserve,
      onPersisted,
      stateCodeHash,
      lock,
    }
    return storeOver(dialect, opened)
  } catch (error) {
    await dialect?.db.destroy()
    lock?.release()
    throw error
  }
}

export type SharedStoreOptions = PostgresOptions & {
  readonly clock: Clock
  /** A lock file of this control plane, so that no second process can take its name and its leases. */
  readonly holder?: string | undefined
  readonly onPersisted?: OnPersisted | undefined
  readonly stateCodeHash?: string | undefined
}

/**
 * Opens a store on PostgreSQL, which several control planes may share. Throws StoreTooNew and StoreDamaged as
 * `openStore` does, and a sentence when the database cannot be reached.
 */
export async function openSharedStore(options: SharedStoreOptions): Promise<Store> {
  const { clock, holder, onPersisted = () => {}, stateCodeHash } = options
  const lock = holder === undefined ? undefined : lockStore(holder)
  const { postgres } = await import("./postgres.ts")
  const dialect = postgres({ primaryOnly: holder !== undefined, ...options })
  const path = dialect.name
  try {
    const schema = await openSchema(dialect, false)
    const damage = await checkStreams(dialect, { sinceSnapshots: true })
    if (damage) throw new StoreDamaged(path, damage)
    await dialect.timeline()
    const opened = { path, clock, readOnly: false, onDisk: false, schema, damage, diskReserve: noDiskReserve }
    return storeOver(dialect, { ...opened, onPersisted, stateCodeHash, lock })
  } catch (error) {
    await dialect.db.destroy()
    lock?.release()
    throw error
  }
}

type Opened = {
  readonly path: string
  readonly clock: Clock
  readonly readOnly: boolean
  readonly onDisk: boolean
  readonly schema: number
  readonly damage: Damage | undefined
  readonly diskReserve: DiskReserve
  readonly onPersisted: OnPersisted
  readonly stateCodeHash: string | undefined
  readonly lock: { readonly release: () => void } | undefined
}

function storeOver(dialect: Dialect, opened: Opened): Store {
  const { path, clock, readOnly, onDisk, schema, damage, diskReserve, onPersisted, stateCodeHash, lock } =
    opened
  // After a complete checkpoint, SQLite overwrites its write-ahead log instead of extending it.
  const checkpoint = (): Promise<unknown> => sql`pragma wal_checkpoint(passive)`.execute(dialect.db)
  const withSpace = <T>(write: () => Promise<T>): Promise<T> =>
    diskReserve.write("decision", write, checkpoint)
  const ifSpace = <T>(write: () => Promise<T>): Promise<T> =>
    diskReserve.write("measurement", write, checkpoint)
  const journal = sqlJournal(dialect, clock, onPersisted, withSpace)
  const leases = sqlLeases(dialect, clock)
  const evidence = sqlEvidence(dialect, clock)
  const killSwitch = sqlKillSwitch(dialect, clock)
  const traffic = sqlTrafficHistory(dialect, clock)
  const snapshots = stateCodeHash === undefined ? noSnapshots : sqlSnapshots(dialect, stateCodeHash)

  return {
    journal: {
      ...journal,
      append: async (append) => {
        // Also for appends that the journal would refuse: a result must not be mistaken for a decision.
        if (readOnly) throw new StoreReadOnly(path)
        return journal.append(append)
      },
    },
    leases: {
      ...leases,
      acquire: (key, owner, ttl) => withSpace(() => leases.acquire(key, owner, ttl)),
      take: (keys, owner) => withSpace(() => leases.take(keys, owner)),
      renew: (lease, owner, ttl) => withSpace(() => leases.renew(lease, owner, ttl)),
    },
    evidence: {
      ...evidence,
      put: (by, bundle) => withSpace(() => evidence.put(by, bundle)),
      addInterval: (...interval) => ifSpace(() => evidence.addInterval(...interval)),
    },
    policies: sqlPolicies(dialect, clock),
    killSwitch: {
      ...killSwitch,
      set: (by, reason) => withSpace(() => killSwitch.set(by, reason)),
      lift: () => withSpace(() => killSwitch.lift()),
    },
    settings: sqlSharedSettings(dialect),
    traffic: {
      ...traffic,
      add: (points) => ifSpace(() => traffic.add(points)),
      saveUsage: (...usage) => ifSpace(() => traffic.saveUsage(...usage)),
    },
    commandQueue: sqlCommandQueue(dialect, clock),
    snapshots: { ...snapshots, keep: (states) => ifSpace(() => snapshots.keep(states)) },
    restoreDiskReserve: diskReserve.restore,
    pruneIntervals: evidence.pruneIntervals,
    timeline: dialect.timeline,
    waitsFor: dialect.waitsFor,
    backup: () => backupLines(dialect, clock.now()),
    restore: (lines) => restoreLines(dialect, lines, clock.now()),
    async audit(pause) {
      const checked = { db: dialect.db, check: () => undefined }
      const found = await checkStreams(checked, { sinceSnapshots: false, pause })
      if (found) throw new StoreDamaged(path, found)
    },
    async health() {
      const dead = await dialect.db
        .selectFrom("outbox")
        .select((eb) => eb.fn.countAll<number>().as("count"))
        .where("due_at", "is", null)
        .executeTakeFirstOrThrow()
      const late = await dialect.db
        .selectFrom("outbox")
        .select("last_error")
        .where("due_at", ">", clock.now())
        .orderBy("due_at", "desc")
        .limit(1)
        .executeTakeFirst()
      return {
        readOnly,
        damage,
        schema,
        diskFree: onDisk ? await freeBytes(path) : undefined,
        diskReserve: onDisk ? diskReserve.state() : "kept",
        deadLetters: dead.count,
        noticesWaitFor: late?.last_error ?? undefined,
      }
    },
    async close() {
      await dialect.db.destroy()
      lock?.release()
    },
  }
}

/** The file's real path, so that two names of one file are one store; only this user can read it. */
function prepared(path: string, readOnly: boolean): string {
  const wanted = resolve(path)
  if (!existsSync(wanted)) {
    if (readOnly)
      throw new Error(`there is no store at ${wanted}. Start \`immunity serve\` once, or correct the path.`)
    mkdirSync(dirname(wanted), { recursive: true, mode: 0o700 })
    closeSync(openSync(wanted, "a", 0o600))
  }
  const place = realpathSync(wanted)
  if (!statSync(place).isFile())
    throw new Error(`the store ${place} cannot be opened: it is not a file. Correct the path.`)
  return place
}

/** Creates or migrates the tables and returns the schema's version; throws for a newer one. */
async function openSchema(dialect: Dialect, readOnly: boolean): Promise<number> {
  if (readOnly) return schemaIn(dialect.db, dialect.name)
  return dialect.db.transaction().execute(async (trx) => {
    await dialect.lockForSchema(trx)
    if ((await trx.introspection.getTables()).length === 0) await createTables(trx, dialect)
    const found = await schemaIn(trx, dialect.name)
    if (found < schemaVersion) await migrateTables(trx, dialect, found)
    return schemaVersion
  })
}

async function schemaIn(db: Kysely<Tables>, path: string): Promise<number> {
  const tables = await db.introspection.getTables()
  if (tables.length === 0) throw new Error(`the store ${path} is empty: nothing was ever stored in it.`)
  const row = tables.some((table) => table.name === "meta")
    ? await db.selectFrom("meta").select("value").where("key", "=", "schema").executeTakeFirst()
    : undefined
  const found = Number(row?.value)
  if (!Number.isInteger(found))
    throw new Error(
      `${path} is a database, but not an Immunity store. Correct the path; nothing was changed.`,
    )
  if (found > schemaVersion) throw new StoreTooNew(path, found, schemaVersion)
  return found
}

/** For a store without snapshots. */
const noSnapshots: Snapshots = { keep: async () => {}, read: async () => [] }
