import { connect, createServer, type Server, type Socket } from "node:net"
import { until } from "../../../../src/testing/wait.ts"
import { PostgresServer, postgresBin } from "../../../support/postgres.ts"
import { SharedStore } from "./shared.ts"

/**
 * A PostgreSQL primary with a streaming standby, and one address that always leads to the primary, like a
 * proxy.
 */
export class PostgresPair {
  /** The store behind the shared address. */
  readonly store: SharedStore
  /** The timeline of the primary. */
  timeline = 1
  #primary: PostgresServer
  #standby: PostgresServer | undefined
  readonly #door: Server
  readonly #through: Set<Socket>

  private constructor(primary: PostgresServer, door: Server, through: Set<Socket>, url: string) {
    this.#primary = primary
    this.#door = door
    this.#through = through
    this.store = new SharedStore(primary, url)
  }

  static async open(): Promise<PostgresPair> {
    const primary = new PostgresServer(postgresBin ?? "")
    await primary.start()
    primary.create("immunity")
    const through = new Set<Socket>()
    const door = createServer((client) => pair.#lead(client))
    await new Promise<void>((resolve) => door.listen(0, "127.0.0.1", resolve))
    const address = door.address()
    const port = typeof address === "object" && address ? address.port : 0
    const pair = new PostgresPair(primary, door, through, `postgres://immunity@127.0.0.1:${port}/immunity`)
    return pair
  }

  #lead(client: Socket): void {
    const server = connect(this.#primary.socket)
    for (const [one, other] of [
      [client, server],
      [server, client],
    ] as const) {
      this.#through.add(one)
      one.on("error", () => undefined)
      one.on("close", () => {
        this.#through.delete(one)
        other.destroy()
      })
      one.pipe(other)
    }
  }

  /** Adds a new standby. With `synchronous`, writes are acknowledged only after it has received them. */
  async follow(how: "synchronous" | "asynchronous"): Promise<void> {
    this.#standby = new PostgresServer(postgresBin ?? "", undefined, this.#primary)
    await this.#standby.start()
    if (how === "synchronous") await this.#primary.set("synchronous_standby_names", "standby")
    const state = how === "synchronous" ? "sync" : "async"
    await until("the standby to follow", async () => {
      const found = await this.#primary.query(
        "select sync_state from pg_stat_replication where state = 'streaming'",
      )
      return found === state
    })
  }

  /** Stops the replication to the standby. */
  async cutOff(): Promise<void> {
    await this.#standby?.set("primary_conninfo", "")
    await until("the standby to be cut off", async () => {
      return (await this.#primary.query("select count(*) from pg_stat_replication")) === "0"
    })
  }

  /** Kills the primary; `afterMs` later, the standby takes its place behind the same address. */
  async failOver(afterMs = 0): Promise<void> {
    const heir = this.#standby
    if (!heir) throw new Error("there is no standby")
    const dead = this.#primary
    await dead.kill()
    await new Promise((resolve) => setTimeout(resolve, afterMs))
    await heir.promote()
    this.#standby = undefined
    this.#primary = heir
    this.timeline += 1
    await dead.close()
  }

  async close(): Promise<void> {
    for (const socket of this.#through) socket.destroy()
    this.#door.close()
    await this.#standby?.close()
    await this.#primary.close()
  }
}
