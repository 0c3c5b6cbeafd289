import { spawn } from "node:child_process"
import { once } from "node:events"
import { createServer } from "node:http"
import pg from "pg"
import { until } from "../../../src/testing/wait.ts"
import { freePorts } from "../../../src/tools/demo/free-ports.ts"
import { removeFolder, temporaryFolder } from "../../../src/tools/demo/leftovers.ts"
import type { PostgresServer } from "../../../test/support/postgres.ts"
import { carrierMs, type Disturber, disturberOf } from "./disturbances.ts"
import { Redis } from "./service/redis.ts"

/** The PostgreSQL, the Redis and the carrier's API of one run, which both of its releases use. */
export interface Backends extends Disturber, AsyncDisposable {
  /** The environment of the service. */
  readonly env: Readonly<Record<string, string>>
  readonly database: PostgresServer
}

export async function startBackends(): Promise<Backends> {
  // Loaded here, because the module reports a missing PostgreSQL, which the other sets do not need.
  const { PostgresServer, postgresBin } = await import("../../../test/support/postgres.ts")
  if (!postgresBin) throw new Error("PostgreSQL is not installed. Run scripts/setup.sh incidents")
  const [databasePort = 0, redisPort = 0, carrierPort = 0] = await freePorts(3)
  await using started = new AsyncDisposableStack()

  const database = new PostgresServer(postgresBin, { host: "127.0.0.1", port: databasePort })
  started.defer(() => database.close())
  await database.start()
  // Runs share a disk, and leaked connections must not reach the limit before the run ends.
  await database.set("fsync", "off")
  await database.set("max_connections", "300")
  await database.kill()
  await database.start()
  const databaseUrl = `postgres://immunity@127.0.0.1:${databasePort}/postgres`

  const cwd = temporaryFolder("immunity-redis")
  started.defer(() => removeFolder(cwd))
  const args = ["--bind", "127.0.0.1", "--port", String(redisPort), "--save", "", "--hz", "1"]
  await once(spawn("redis-server", args, { cwd, stdio: "ignore" }), "spawn")
  const redis = new Redis(redisPort)
  started.defer(() => redis.close())
  await until("Redis to start", () => redis.send("SET", "token", "valid"))

  const delay = { ms: carrierMs.usual }
  const carrier = createServer((_, response) => setTimeout(() => response.end('{"cents":490}'), delay.ms))
  // A connection that closes while the service reuses it would add errors that no case intends.
  carrier.keepAliveTimeout = 0
  await once(carrier.listen(carrierPort, "127.0.0.1"), "listening")
  started.defer(() => carrier.close().closeAllConnections())

  const batch = new pg.Pool({ connectionString: databaseUrl }).on("error", () => undefined)
  started.defer(() => batch.end())

  const all = started.move()
  return {
    env: {
      DATABASE_URL: databaseUrl,
      REDIS_PORT: String(redisPort),
      CARRIER_URL: `http://127.0.0.1:${carrierPort}/`,
    },
    database,
    async expireToken(inMs) {
      await redis.send("PEXPIRE", "token", inMs)
    },
    disturb: disturberOf({
      database,
      carrier: delay,
      lockProducts: (forMs) => batch.query(`lock table products; select pg_sleep(${forMs / 1_000})`),
    }),
    [Symbol.asyncDispose]: () => all.disposeAsync(),
  }
}
