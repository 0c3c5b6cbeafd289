import type { RouteTable } from "../../protocol/route-table.ts"
import type { ClientIds } from "./client-ids.ts"

/** During an experiment, sends the clients that a release has failed to the previous one. */
export class Diversion {
  readonly pool: string
  readonly #clients: ReadonlySet<number>
  readonly #takesHalf: boolean

  /** Undefined unless the table asks for one. */
  static of({ divertedPool, divertedClients = [], divertsHalf, pools }: RouteTable): Diversion | undefined {
    const target = pools.find(({ pool }) => pool === divertedPool)
    return target && new Diversion(target.pool, divertedClients, divertsHalf === true)
  }

  private constructor(pool: string, clients: readonly string[], takesHalf: boolean) {
    this.pool = pool
    this.#clients = new Set(clients.map(Number))
    this.#takesHalf = takesHalf
  }

  /** `sessionPool`: the pool that holds the client's session or served its page. Only an affected client leaves it. */
  takes({ client, origin }: ClientIds, sessionPool: string | undefined): boolean {
    if (this.#clients.has(client) || this.#clients.has(origin)) return true
    return this.#takesHalf && (sessionPool === undefined ? origin % 2 === 0 : sessionPool === this.pool)
  }
}
