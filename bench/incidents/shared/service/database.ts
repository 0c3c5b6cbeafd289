import pg from "pg"

/** A pool that survives a restart of the database. */
export function connect(options: pg.PoolConfig = {}): pg.Pool {
  const pool = new pg.Pool({
    connectionString: process.env.DATABASE_URL,
    max: 8,
    idleTimeoutMillis: 60_000,
    connectionTimeoutMillis: 3_000,
    ...options,
  })
  const report = (error: Error): void => console.error(`Error: database: ${error.message}`)
  return pool.on("error", () => undefined).on("connect", (client) => client.on("error", report))
}
