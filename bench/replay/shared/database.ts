import { EventEmitter } from "node:events"
import type pg from "pg"
import type { VirtualProcess } from "../virtual/process.ts"
import { elapsed } from "../virtual/time.ts"
import { ConnectionPool } from "./connection-pool.ts"

type Result = { readonly rows: readonly object[]; readonly rowCount?: number }

const productOf = (id: number): object => ({ id, name: `Product ${id}`, cents: 1_000 + id })

/** A model of PostgreSQL that knows the service's statements, the lock on its products, and outages. */
export class Database {
  readonly #outages = new EventEmitter().setMaxListeners(0)
  readonly #migrations: string[] = []
  #isUp = true
  /** Locks are granted in order, so a reader waits for all that were requested before it. */
  #lockedUntil = 0
  #lastOrder = 0

  /** Returns the time until the lock is released. */
  lockProducts(forMs: number): number {
    this.#lockedUntil = Math.max(this.#lockedUntil, elapsed()) + forMs
    return this.#lockedUntil - elapsed()
  }

  kill(): void {
    this.#isUp = false
    this.#outages.emit("began")
  }

  start(): void {
    this.#isUp = true
  }

  /** The module `pg` for one process. */
  driverFor(owner: VirtualProcess): object {
    const poolOf = (config: pg.PoolConfig): object => this.#poolOf(owner, config)
    return {
      escapeLiteral: (text: string) => `'${text}'`,
      Pool: function Pool(config: pg.PoolConfig) {
        return poolOf(config)
      },
    }
  }

  #poolOf(owner: VirtualProcess, config: pg.PoolConfig): object {
    const connections = new ConnectionPool(owner, {
      max: config.max ?? 10,
      idleMs: config.idleTimeoutMillis ?? 10_000,
      waitMs: config.connectionTimeoutMillis ?? 60_000,
    })
    const pool = new EventEmitter()
    this.#outages.on("began", () => {
      for (let closed = connections.closeIdle(); closed > 0; closed--) {
        const client = new EventEmitter()
        pool.emit("connect", client)
        client.emit("error", new Error("Connection terminated unexpectedly"))
      }
    })
    const connect = async (): Promise<void> => {
      if (!this.#isUp) throw new Error("connect ECONNREFUSED 127.0.0.1:5432")
      await connections.acquire()
    }
    const query = async (sql: string, values: readonly unknown[] = []): Promise<Result> => {
      await connect()
      try {
        await this.#waitForLock(owner, sql, config.lock_timeout ?? Number.POSITIVE_INFINITY)
        return this.#execute(sql, values[0])
      } finally {
        connections.release()
      }
    }
    return Object.assign(pool, { connect, query, end: () => connections.closeIdle() })
  }

  async #waitForLock(owner: VirtualProcess, sql: string, timeoutMs: number): Promise<void> {
    const seconds = /^lock table products; select pg_sleep\((.+)\)/.exec(sql)?.[1]
    if (seconds) return owner.sleep(this.lockProducts(1_000 * Number(seconds)))
    const waitMs = sql.includes("from products") ? Math.max(0, this.#lockedUntil - elapsed()) : 0
    await owner.sleep(Math.min(waitMs, timeoutMs) + 1 + 2 * Math.random())
    if (waitMs > timeoutMs) throw errorOf("canceling statement due to lock timeout")
  }

  #execute(sql: string, value: unknown): Result {
    if (sql.includes("insert into migrations")) this.#migrations.push(sql)
    if (sql.startsWith("select from migrations"))
      return { rows: [], rowCount: this.#migrations.filter((text) => text.includes(`'${value}'`)).length }
    if (sql.startsWith("select * from products where")) return { rows: [productOf(Number(value))] }
    if (sql.startsWith("select * from products"))
      return { rows: Array.from({ length: 10 }, (_, index) => productOf(index + 1)) }
    if (sql.startsWith("select max(id)")) return { rows: [{ last_order: this.#lastOrder || null }] }
    if (!sql.startsWith("insert into orders")) return { rows: [] }
    const required = /alter table orders alter column (\w+) drop default/.exec(this.#migrations.join())?.[1]
    if (required)
      throw errorOf(`null value in column "${required}" of relation "orders" violates not-null constraint`)
    this.#lastOrder += 1
    return { rows: [{ id: this.#lastOrder }] }
  }
}

/** The driver names the errors of the server in lower case. */
const errorOf = (message: string): Error => Object.assign(new Error(message), { name: "error" })
