import { spawn } from "node:child_process"
import { chownSync, existsSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { until } from "../../src/testing/wait.ts"
import { removeFolder, temporaryFolder } from "../../src/tools/demo/leftovers.ts"
import type { PostgresServer } from "./postgres.ts"

const program = "/usr/sbin/pgbouncer"

/** Undefined, with one message, when PgBouncer is not installed. */
export const pgbouncer: string | undefined = (() => {
  if (existsSync(program)) return program
  console.error(`SKIPPED: no ${program}. Install Debian's package pgbouncer.`)
  return undefined
})()

/** A pooler in front of a server, with its usual settings; `url` is the address of the same database behind it. */
export async function poolerOf(
  server: PostgresServer,
  url: string,
  mode: "session" | "transaction" = "session",
  user = "immunity",
): Promise<{ readonly url: string; readonly close: () => Promise<void> }> {
  const dir = temporaryFolder("immunity-pgbouncer")
  const database = new URL(url).pathname.slice(1)
  const settings = `[databases]
${database} = host=${dirname(server.socket)} port=${server.socket.split(".").at(-1)} user=${user}
[pgbouncer]
unix_socket_dir = ${dir}
unix_socket_mode = 0777
listen_port = 6432
auth_type = any
pool_mode = ${mode}
logfile = ${join(dir, "log")}
`
  writeFileSync(join(dir, "pgbouncer.ini"), settings)
  const { uid, gid } = server.user
  if (uid !== undefined && gid !== undefined) chownSync(dir, uid, gid)
  const child = spawn(program, [join(dir, "pgbouncer.ini")], { stdio: "ignore", ...server.user })
  const gone = new Promise((resolve) => child.once("exit", resolve))
  await until("PgBouncer", async () => existsSync(join(dir, ".s.PGSQL.6432")))
  return {
    url: `postgres://immunity@localhost:6432/${database}?host=${encodeURIComponent(dir)}`,
    async close() {
      child.kill("SIGINT")
      await gone
      removeFolder(dir)
    },
  }
}
