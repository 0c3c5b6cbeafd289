import { rejects } from "node:assert/strict"
import { writeFileSync } from "node:fs"
import pg from "pg"
import { freePorts } from "../../src/tools/demo/free-ports.ts"
import { PostgresServer } from "../support/postgres.ts"

/** PostgreSQL with a database per region, and numbered logins that need a password. */
export class Database {
  readonly server: PostgresServer
  readonly #port: number

  private constructor(bin: string, port: number) {
    this.server = new PostgresServer(bin, { host: "127.0.0.1", port })
    this.#port = port
  }

  static async open(bin: string, cleanup: AsyncDisposableStack): Promise<Database> {
    const [port = 0] = await freePorts(1)
    const database = new Database(bin, port)
    const { server } = database
    cleanup.defer(() => server.close())
    await server.start()
    writeFileSync(
      await server.query("show hba_file"),
      "local all all trust\nhost all all all scram-sha-256\n",
    )
    await server.query("select pg_reload_conf(); create role shop")
    for (const region of ["sandbox", "production"]) await server.query(`create database ${region} owner shop`)
    return database
  }

  /** Returns the login's URL. */
  async grant(region: string, generation: number): Promise<string> {
    const login = `${region}_${generation}`
    await this.server.query(
      `create role ${login} login password 'pw${generation}' in role shop; alter role ${login} set role shop`,
    )
    return this.#url(region, generation)
  }

  /** Drops the login and closes its connections. */
  async revoke(region: string, generation: number): Promise<void> {
    const login = `${region}_${generation}`
    await this.server.query(
      `select pg_terminate_backend(pid) from pg_stat_activity where usename = '${login}'; drop role ${login}`,
    )
    await rejects(new pg.Client(this.#url(region, generation)).connect(), /password authentication failed/)
  }

  #url(region: string, generation: number): string {
    return `postgres://${region}_${generation}:pw${generation}@127.0.0.1:${this.#port}/${region}`
  }
}
