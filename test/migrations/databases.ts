import { execFile } from "node:child_process"
import { globSync } from "node:fs"
import { join } from "node:path"
import { promisify } from "node:util"
import { freePorts } from "../../src/tools/demo/free-ports.ts"
import { PostgresServer, postgresBin } from "../support/postgres.ts"

/** Production's database, reached without the application. Queries run in other processes, so traffic continues. */
export type Database = {
  /** The value of `DATABASE_URL`; absent for a SQLite file in the data folder. */
  readonly url?: string
  /** Runs one statement, and returns a line for each row. */
  readonly sql: (statement: string) => Promise<string>
  readonly schema: () => Promise<string>
  readonly close: () => Promise<void>
}

const run = async (program: string, ...args: readonly string[]): Promise<string> =>
  (await promisify(execFile)(program, args)).stdout.trim()

const sqliteShell = `
const database = new (require("node:sqlite").DatabaseSync)(process.argv[1], { timeout: 60_000 })
for (const row of database.prepare(process.argv[2]).all()) console.log(Object.values(row).join("|"))
database.close()`

export async function openSqlite(clusterDir: string): Promise<Database> {
  const file = () => globSync(join(clusterDir, "server/agent/data/*/production/*/shop.db"))[0] ?? ""
  const sql = (statement: string) => run(process.execPath, "-e", sqliteShell, file(), statement)
  return { sql, schema: () => sql("SELECT rootpage, sql FROM sqlite_master"), close: async () => undefined }
}

/** The application's role is no superuser. */
export async function openPostgres(): Promise<Database> {
  const [port = 0] = await freePorts(1)
  const server = new PostgresServer(postgresBin ?? "", { host: "127.0.0.1", port })
  await server.start()
  await server.query("CREATE ROLE shop LOGIN")
  await server.query("CREATE DATABASE shop OWNER shop")
  const url = `postgres://shop:unchecked@127.0.0.1:${port}/shop`
  const dump = () => run(`${postgresBin}/pg_dump`, "--schema-only", url)
  return {
    url,
    sql: (statement) => run(`${postgresBin}/psql`, "-XqAt", "-c", statement, url),
    schema: async () => (await dump()).replaceAll(/^\\(un)?restrict .*$/gm, ""),
    close: () => server.close(),
  }
}
