// The time of a migration trial, a snapshot and its restore, and their effect on a running application.
// Usage: npm run bench -- migration-trial [MEGABYTES...]

import { execFileSync, fork } from "node:child_process"
import { once } from "node:events"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { setTimeout } from "node:timers/promises"
import { removeFolder, temporaryFolder } from "../../src/tools/demo/leftovers.ts"
import { DataServer } from "../../test/support/data-server.ts"
import { PostgresServer, postgresBin } from "../../test/support/postgres.ts"
import { reportSkipped } from "../../test/support/skip.ts"
import type { Figures } from "./application.ts"

const sizes = process.argv.length > 2 ? process.argv.slice(2).map(Number) : [100, 1_000]
const engines = ["PostgreSQL", "SQLite, WAL", "SQLite, no WAL"] as const
const rowsPerMegabyte = 3_500

const schema = (rows: number, randomText: string): string => `
  CREATE TABLE migrations (name text PRIMARY KEY);
  CREATE TABLE orders (id integer PRIMARY KEY, user_id integer, note text, price integer);
  WITH RECURSIVE s(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s WHERE i < ${rows})
  INSERT INTO orders SELECT i, i % 1000, ${randomText} || '${"an ordinary note ".repeat(12)}', i FROM s;
  CREATE INDEX by_user ON orders (user_id);`

/** Returns the address of the live database. */
async function populate(
  engine: (typeof engines)[number],
  rows: number,
  server: DataServer,
  postgres: PostgresServer,
): Promise<string> {
  if (engine !== "PostgreSQL") {
    using db = new DatabaseSync(server.file)
    db.exec(
      `${schema(rows, "hex(randomblob(16))")} PRAGMA journal_mode = ${engine === "SQLite, WAL" ? "WAL" : "DELETE"}`,
    )
    return server.file
  }
  const url = postgres.create(`shop${rows}`)
  execFileSync(`${postgresBin}/psql`, [
    "-q",
    "-c",
    schema(rows, "md5(i::text)"),
    "-c",
    "VACUUM ANALYZE",
    "-c",
    "CHECKPOINT",
    url,
  ])
  server.variables = { DATABASE_URL: url }
  return url
}

async function measure(
  engine: (typeof engines)[number],
  megabytes: number,
  postgres: PostgresServer,
): Promise<void> {
  const server = new DataServer(temporaryFolder("immunity-bench"))
  const rows = megabytes * rowsPerMegabyte
  const database = await populate(engine, rows, server, postgres)
  const application = fork(join(import.meta.dirname, "application.ts"), [database, String(rows)])
  const figures = async (): Promise<Figures> => {
    application.send("figures")
    return (await once(application, "message"))[0]
  }
  await setTimeout(4_000)
  await figures()
  await setTimeout(10_000)
  const idle = await figures()
  let taken = ""
  const jobs = {
    "nothing to migrate": async () => (await server.trial("SELECT * FROM migrations")).compatibility,
    "a new column": async () => {
      const { gaps, compatibility } = await server.trial("ALTER TABLE orders ADD COLUMN total integer")
      return gaps[0] ?? compatibility
    },
    async snapshot() {
      const [snapshot] = (await server.snapshot()).snapshots
      taken = snapshot?.id ?? ""
      return `${Math.round((snapshot?.bytes ?? 0) / 2 ** 20)} MB`
    },
    "check of a restore": async () => (await server.check(taken)) ?? "passed",
  }
  for (const [name, job] of Object.entries(jobs)) {
    const since = performance.now()
    const result = await job().catch(String)
    const seconds = (performance.now() - since) / 1_000
    const { p95, max, failed } = await figures()
    const latency = `${idle.p95.toFixed(1)} → ${p95.toFixed(1)} ms (${(p95 / idle.p95).toFixed(1)}×)`
    console.log(
      `| ${engine} | ${megabytes} MB | ${name} | ${seconds.toFixed(1)} s | ${latency} | ${Math.round(max)} ms | ${failed} | ${result} |`,
    )
  }
  application.disconnect()
  await once(application, "exit")
  const stoppedAt = performance.now()
  const { failure = "restored" } = await server.restore(taken, true)
  const seconds = (performance.now() - stoppedAt) / 1_000
  console.log(
    `| ${engine} | ${megabytes} MB | restore in place | ${seconds.toFixed(1)} s | | | | ${failure} |`,
  )
  removeFolder(server.dir)
}

if (postgresBin) {
  const postgres = new PostgresServer(postgresBin)
  await postgres.start()
  console.log(
    "| Database | Size | Job | Time | p95, before → during | Slowest | Failed | Result |\n|---|---|---|---|---|---|---|---|",
  )
  for (const megabytes of sizes) for (const engine of engines) await measure(engine, megabytes, postgres)
  await postgres.close()
} else reportSkipped("PostgreSQL is not installed")
