import { execFileSync, spawnSync } from "node:child_process"
import { chownSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { afterAll, beforeAll } from "vitest"
import { selfSigned } from "../../src/agent/trust/certificate.ts"
import { sharedFolder } from "../../src/testing/folders.ts"
import { freePorts } from "../../src/tools/demo/free-ports.ts"
import { DataServer } from "../support/data-server.ts"
import { PostgresServer } from "../support/postgres.ts"

/** The administrator of the server. */
export const admin = "immunity"

/** An application with a database of its own, which belongs to the role `owner`. */
export class Site {
  readonly postgres: PostgresServer
  readonly server: DataServer
  readonly database: string
  readonly owner: string
  readonly #bin: string

  constructor(postgres: PostgresServer, bin: string, dir: string, database: string, owner: string) {
    this.postgres = postgres
    this.#bin = bin
    this.database = database
    this.owner = owner
    this.server = new DataServer(dir)
    this.server.variables = { DATABASE_URL: this.url() }
  }

  url(role = this.owner, database = this.database): string {
    return `postgres://${role}@127.0.0.1:${this.port}/${database}`
  }

  get port(): number {
    return Number(new URL(this.postgres.url("")).port)
  }

  sql(statements: string, role = this.owner, database = this.database): string {
    return this.#run("psql", ["-XqAt", "-v", "ON_ERROR_STOP=1", this.url(role, database)], statements).trim()
  }

  /** Continues after a statement that fails, and returns the number of those. */
  load(statements: string, role = this.owner): number {
    const options = { input: statements, encoding: "utf8", maxBuffer: 2 ** 29 } as const
    return (
      spawnSync(join(this.#bin, "psql"), ["-Xq", this.url(role)], options).stderr.split("ERROR:").length - 1
    )
  }

  /** Everything in the database with its owners and privileges, but for the positions of sequences. */
  dump(database = this.database): string {
    const text = this.#run("pg_dump", [this.url(admin, database)])
    return text.replaceAll(/^(\\(un)?restrict |SELECT pg_catalog.setval\().*\n/gm, "")
  }

  /** A hash of the rows of each of these tables. */
  rows(tables: readonly string[], database = this.database): string {
    const queries = tables.map(
      (name) =>
        `SELECT $$${name}$$, md5(ARRAY(SELECT to_jsonb(t.*)::text FROM ONLY ${name} t ORDER BY 1)::text);`,
    )
    return this.sql(queries.join("\n"), admin, database)
  }

  /** The last value of each sequence. */
  sequences(): Record<string, number> {
    const query =
      "SELECT json_object_agg(schemaname || '.' || sequencename, coalesce(last_value, 0)) FROM pg_sequences"
    return JSON.parse(this.sql(query, admin) || "{}")
  }

  /** PostgreSQL writes some expressions differently once it has read them from a dump of its own. */
  reloaded(dump: string): string {
    const database = `${this.database}_reloaded`
    this.sql(`DROP DATABASE IF EXISTS ${database}; CREATE DATABASE ${database} OWNER ${this.owner}`, admin)
    // Before version 15, a dump restores neither of these.
    const owner = this.sql("SELECT nspowner::regrole FROM pg_namespace WHERE nspname = 'public'")
    this.sql(
      `ALTER SCHEMA public OWNER TO ${owner}; REVOKE CREATE ON SCHEMA public FROM PUBLIC`,
      admin,
      database,
    )
    this.sql(dump.replace("'search_path', ''", "'search_path', 'public'"), admin, database)
    return this.dump(database)
  }

  #run(program: string, args: readonly string[], input = ""): string {
    return execFileSync(join(this.#bin, program), args, {
      input,
      encoding: "utf8",
      stdio: "pipe",
      maxBuffer: 2 ** 29,
    })
  }
}

/** Starts a server with TLS for the tests of a file or group. `shop` may create databases, and `limited` may not. */
export function sitesForTests(bin: string | undefined): (owner?: string, database?: string) => Promise<Site> {
  const folder = sharedFolder()
  let postgres: PostgresServer
  let sites = 0
  beforeAll(async () => {
    if (!bin) return
    const [port = 0] = await freePorts(1)
    postgres = new PostgresServer(bin, { host: "127.0.0.1", port })
    const data = join(dirname(postgres.socket), "data")
    const { cert, key } = await selfSigned()
    const settings = "ssl = on\nwal_level = logical\nmax_replication_slots = 2\nfsync = off\n"
    for (const [name, text] of [
      ["server.crt", cert],
      ["server.key", key],
      ["postgresql.auto.conf", settings],
    ] as const) {
      writeFileSync(join(data, name), text, { mode: 0o600 })
      if (postgres.user.uid !== undefined) chownSync(join(data, name), postgres.user.uid, -1)
    }
    await postgres.start()
    await postgres.query("CREATE ROLE shop LOGIN CREATEDB; CREATE ROLE limited LOGIN; CREATE ROLE anon LOGIN")
    // Before version 15, pg_dump would show the same privileges of public only once that schema has been recreated.
    new Site(postgres, bin, join(folder, "template"), "template1", admin).load(
      "DELETE FROM pg_init_privs WHERE objoid = 'public'::regnamespace",
    )
  })
  afterAll(() => postgres?.close())
  return async (owner = "shop", database = `site${sites + 1}`) => {
    await postgres.query(`CREATE DATABASE ${database} OWNER ${owner}`)
    return new Site(postgres, bin ?? "", join(folder, String(++sites)), database, owner)
  }
}
