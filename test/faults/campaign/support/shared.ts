import { hostname } from "node:os"
import { until } from "../../../../src/testing/wait.ts"
import type { ControlPlane } from "../../../support/control-plane.ts"
import { PostgresServer, postgresBin } from "../../../support/postgres.ts"
import type { JournalEntry } from "./acknowledged-commands.ts"

/** A PostgreSQL that the control planes of a testbed share, with queries on its tables. */
export class SharedStore {
  readonly server: PostgresServer
  readonly url: string

  /** `url`: the address of an existing database on the server. */
  constructor(server: PostgresServer, url = server.create("immunity")) {
    this.server = server
    this.url = url
  }

  static async open(listen?: { readonly host: string; readonly port: number }): Promise<SharedStore> {
    const server = new PostgresServer(postgresBin ?? "", listen)
    await server.start()
    return new SharedStore(server)
  }

  async rows(text: string): Promise<readonly Record<string, unknown>[]> {
    const { default: pg } = await import("pg")
    const client = new pg.Client(this.url)
    await client.connect()
    try {
      return (await client.query(text)).rows
    } finally {
      await client.end()
    }
  }

  async booked(): Promise<readonly JournalEntry[]> {
    const rows = await this.rows("select stream, version, because from event order by sequence")
    return rows.map(({ stream, version, because }) => ({
      stream: String(stream),
      version: Number(version),
      because: String(because),
    }))
  }

  /** The control plane that holds papi, and its epoch. */
  async holder(planes: readonly ControlPlane[]): Promise<{ plane: ControlPlane; epoch: number }> {
    return until("a control plane that holds papi", async () => {
      const [row] = await this.rows("select owner, epoch from lease where key = 'app/papi'")
      const plane = planes.find(({ options }) => row?.owner === `${hostname()}:${options.dir}`)
      return plane && { plane, epoch: Number(row?.epoch) }
    })
  }

  close(): Promise<void> {
    return this.server.close()
  }
}

/** The reason why PostgreSQL is not available; undefined when it is. */
export const noPostgres = (): string | undefined =>
  postgresBin === undefined ? "PostgreSQL is not installed (Debian's package postgresql)" : undefined
