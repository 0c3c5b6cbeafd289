import { execFileSync } from "node:child_process"
import { DatabaseSync } from "node:sqlite"
import { afterAll, beforeAll } from "vitest"
import { DataServer } from "./data-server.ts"
import { PostgresServer, postgresBin } from "./postgres.ts"

export const engines = ["sqlite", "sqlite with a WAL", "postgresql"] as const
export type Engine = (typeof engines)[number]

const series = (count: number) =>
  `WITH RECURSIVE s(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s WHERE i < ${count})`

const shop = `
CREATE TABLE migrations (name text PRIMARY KEY);
CREATE TABLE version (number integer);
CREATE TABLE users (id integer PRIMARY KEY, email text NOT NULL, is_admin integer NOT NULL DEFAULT 0, phone text);
CREATE TABLE orders (id integer PRIMARY KEY, user_id integer REFERENCES users ON DELETE CASCADE, note text, price integer);
CREATE TABLE tags (order_id integer, label text);
INSERT INTO version VALUES (1);
${series(20)} INSERT INTO users SELECT i, 'Secret' || (i % 19) || '@example.com', i / 20, CASE WHEN i < 5 THEN 'secret' || i END FROM s;
${series(200)} INSERT INTO orders SELECT i, 1 + i % 20, 'secret note ' || i, i FROM s;
${series(30)} INSERT INTO tags SELECT i, 'secret' || i FROM s;`

/** About 30 MB, so that the database is no longer copied as a whole for every release. */
export const manyEvents = `
CREATE TABLE events (id integer PRIMARY KEY, text text);
${series(60_000)} INSERT INTO events SELECT i, i || '${"x".repeat(500)}' FROM s;`

/** A server with a live database of a shop. `sql` runs statements on that, and returns the rows of the last. */
export type Shop = {
  readonly server: DataServer
  readonly sql: (statements: string, database?: string) => string
  /** The schema and all rows. */
  readonly dump: (database?: string) => string
}

/** Starts PostgreSQL for the tests of a file. Each shop there belongs to a role that is no superuser. */
export function shopsForTests(): {
  readonly postgres: () => PostgresServer
  readonly open: (engine: Engine, dir: string) => Promise<Shop>
} {
  let postgres: PostgresServer
  let shops = 0
  beforeAll(async () => {
    if (!postgresBin) return
    postgres = new PostgresServer(postgresBin)
    await postgres.start()
    await postgres.query("CREATE ROLE shop LOGIN CREATEDB")
  })
  afterAll(() => postgres?.close())
  return {
    postgres: () => postgres,
    async open(engine, dir) {
      const server = new DataServer(dir)
      const name = `shop${++shops}`
      if (engine === "postgresql") await postgres.query(`CREATE DATABASE ${name} OWNER shop`)
      const opened = engine === "postgresql" ? inPostgres(server, postgres, name) : inSqlite(server)
      opened.sql(`${engine === "sqlite with a WAL" ? "PRAGMA journal_mode = WAL;" : ""}${shop}`)
      return opened
    },
  }
}

function inPostgres(server: DataServer, postgres: PostgresServer, name: string): Shop {
  const url = (database: string) => postgres.url(database).replace("immunity@", "shop@")
  const run = (...[program, ...args]: string[]) =>
    execFileSync(`${postgresBin}/${program}`, args, { encoding: "utf8", maxBuffer: 2 ** 28 })
  server.variables = { DATABASE_URL: url(name) }
  return {
    server,
    sql: (statements, database = name) => run("psql", "-XqAt", "-c", statements, url(database)).trim(),
    dump: (database = name) => run("pg_dump", url(database)).replaceAll(/^\\(un)?restrict .*$/gm, ""),
  }
}

function inSqlite(server: DataServer): Shop {
  const rows = (db: DatabaseSync, sql: string) =>
    db
      .prepare(sql)
      .all()
      .map((row) => Object.values(row).join("|"))
  return {
    server,
    sql(statements, file = server.file) {
      using db = new DatabaseSync(file, { timeout: 60_000 })
      return statements.startsWith("SELECT") ? rows(db, statements).join("\n") : (db.exec(statements) ?? "")
    },
    dump(file = server.file) {
      using db = new DatabaseSync(file)
      const tables = rows(db, "SELECT name FROM sqlite_master WHERE type = 'table'")
      return ["sqlite_master", ...tables].flatMap((table) => rows(db, `SELECT * FROM ${table}`)).join("\n")
    },
  }
}
