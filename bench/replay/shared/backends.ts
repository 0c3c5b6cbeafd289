import { EventEmitter } from "node:events"
import { sleep } from "../../../src/testing/wait.ts"
import { carrierMs, type Disturber, disturberOf } from "../../incidents/shared/disturbances.ts"
import type { Program } from "../virtual/process.ts"
import { Cache } from "./cache.ts"
import { ConnectionPool } from "./connection-pool.ts"
import { Database } from "./database.ts"

/** Models of the database, the cache and the carrier's API, which both releases use. */
export function modelBackends(): Disturber & Required<Pick<Program, "imports">> {
  const [database, cache] = [new Database(), new Cache()]
  const carrier = { ms: carrierMs.usual }
  cache.set("token", "valid")
  return {
    expireToken: async (inMs) => cache.set("token", "valid", inMs),
    disturb: disturberOf({
      database,
      carrier,
      lockProducts: (forMs) => sleep(database.lockProducts(forMs)),
    }),
    imports(owner) {
      // The defaults of Node's global agent.
      const connections = new ConnectionPool(owner, {
        max: Number.POSITIVE_INFINITY,
        idleMs: 4_000,
        waitMs: 0,
      })
      const quote = async (): Promise<object> => {
        await connections.acquire()
        await owner.sleep(carrier.ms + 1 + Math.random())
        connections.release()
        return { cents: 490 }
      }
      const get = (_url: string, onResponse: (response: object) => void): EventEmitter => {
        void quote().then(onResponse)
        return new EventEmitter()
      }
      return {
        pg: database.driverFor(owner),
        "./redis.ts": cache.clientFor(owner),
        "node:http": { get },
        "node:stream/consumers": { json: (response: object) => response },
      }
    },
  }
}
