import { openSync } from "node:fs"
import type pg from "pg"
import { connect } from "./database.ts"

export type Fault =
  | "locking-query"
  | "locking-job"
  | "locking-timer"
  | "new-cache-format"
  | "failing-jobs"
  | "file-leak"
  | "connection-leak"
  | "memory-leak"
  | "expiring-token"
  | "expiring-account-token"

/** Starts the faults of a web process that need no traffic. */
export function startTimers(fault: Fault | undefined): void {
  if (fault === "locking-timer") setInterval(recountStock, 2_000)
  if (fault === "file-leak") setInterval(() => openSync("release.json", "r"), 1_000)
  if (fault === "connection-leak") setInterval(() => connect().connect().catch(console.error), 20_000)
}

let isRecounting = false

/** Locks the products for longer than their readers wait. It has its own connection, so both releases suffer alike. */
export async function recountStock(): Promise<void> {
  if (isRecounting) return
  isRecounting = true
  recountPool ??= connect()
  await recountPool.query("lock table products; select pg_sleep(1.5)").catch(console.error)
  isRecounting = false
}

let recountPool: pg.Pool | undefined
