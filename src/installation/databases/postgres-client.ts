import { existsSync, readFileSync } from "node:fs"
import { join } from "node:path"
import type { Writable } from "node:stream"
import { pipeline } from "node:stream/promises"
import { setTimeout } from "node:timers/promises"
import pg from "pg"
import { serverPath } from "../folders.ts"
import { pathOf } from "../throwaway/service-script.ts"
import type { Address } from "./addresses.ts"
import { pauseAfter } from "./disk.ts"
import { startTool, type ToolOptions } from "./tool.ts"

export type Session = AsyncDisposable & {
  readonly rows: <Row extends object>(sql: string, values?: readonly unknown[]) => Promise<readonly Row[]>
  /** The first row, as an array. */
  readonly values: (sql: string) => Promise<readonly unknown[]>
}

const connectTimeoutSeconds = 10
const applicationName = "immunity"
const systemRoots = "/etc/ssl/certs/ca-certificates.crt"

const rootsOf = ({ rootCertificate: file = "" }: Address): string =>
  file.startsWith("/") && existsSync(file) ? file : systemRoots

/** Connects as PostgreSQL's own programs would. The session ends when the signal is aborted. */
export async function connect(address: Address, signal: AbortSignal): Promise<Session> {
  const { host, sslMode } = address
  if (host.startsWith("/") || sslMode === "disable") return open(address, false, signal)
  if (sslMode.startsWith("verify-")) {
    const anyName = sslMode === "verify-ca" && { checkServerIdentity: () => undefined }
    return open(address, { ca: readFileSync(rootsOf(address)), ...anyName }, signal)
  }
  return open(address, { rejectUnauthorized: false }, signal).catch((error: unknown) =>
    sslMode === "require" ? Promise.reject(error) : open(address, false, signal),
  )
}

async function open(address: Address, ssl: pg.ClientConfig["ssl"], signal: AbortSignal): Promise<Session> {
  signal.throwIfAborted()
  const { host, port, user, password, database } = address
  const client = new pg.Client({
    ...{ host, port: Number(port), user, database, ssl, application_name: applicationName },
    // An empty text would make it look for the agent's own password.
    password: () => password,
    connectionTimeoutMillis: connectTimeoutSeconds * 1_000,
  })
  client.on("error", () => undefined)
  const end = (): Promise<void> => {
    signal.removeEventListener("abort", end)
    return client.end()
  }
  await client.connect()
  signal.addEventListener("abort", end)
  return {
    rows: async (sql, values = []) => (await client.query(sql, [...values])).rows ?? [],
    values: async (text) => (await client.query({ text, rowMode: "array" })).rows[0] ?? [],
    [Symbol.asyncDispose]: end,
  }
}

/** The options with which a program of PostgreSQL connects. The password is not among its arguments. */
export const toolOptions = (address: Address, signal: AbortSignal): ToolOptions => ({
  signal,
  env: {
    PATH: serverPath(),
    HOME: "/nonexistent",
    PGHOST: address.host,
    PGPORT: address.port,
    PGUSER: address.user,
    PGPASSWORD: address.password,
    PGDATABASE: address.database,
    PGSSLMODE: address.sslMode,
    ...(address.sslMode.startsWith("verify-") && { PGSSLROOTCERT: rootsOf(address) }),
    PGCONNECT_TIMEOUT: String(connectTimeoutSeconds),
    PGAPPNAME: applicationName,
  },
})

/** The newest installed version of a program. */
export function programOf(name: "pg_dump" | "pg_restore" | "psql"): string {
  const path = (pathOf("postgresql") ?? serverPath())
    .split(":")
    .map((folder) => join(folder, name))
    .find(existsSync)
  if (path === undefined) throw new Error(`${name} is not installed; install the package postgresql`)
  return path
}

/** Writes a consistent archive of a live database. Its locks make no INSERT, UPDATE or DELETE wait. */
export async function dump(
  address: Address,
  options: readonly string[],
  to: Writable,
  signal: AbortSignal,
): Promise<void> {
  const argv = [
    programOf("pg_dump"),
    "--format=custom",
    "--lock-wait-timeout=10s",
    "--no-subscriptions",
    ...options,
  ]
  const { child, done } = startTool(argv, toolOptions(address, signal))
  const [copied, ended] = await Promise.allSettled([pipeline(child.stdout, throttled, to), done])
  // A failure of either side makes the other fail too.
  if (copied.status === "rejected" && !signal.aborted) throw copied.reason
  if (ended.status === "rejected") throw ended.reason
  signal.throwIfAborted()
}

async function* throttled(chunks: AsyncIterable<Buffer>): AsyncIterable<Buffer> {
  const since = performance.now()
  let bytes = 0
  for await (const chunk of chunks) {
    yield chunk
    bytes += chunk.length
    const pause = pauseAfter(bytes, since)
    if (pause > 10) await setTimeout(pause)
  }
}
