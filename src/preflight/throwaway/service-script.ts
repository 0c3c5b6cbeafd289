import { existsSync } from "node:fs"
import { chmod, readFile, rename, rm, writeFile } from "node:fs/promises"
import { join } from "node:path"
import { setTimeout } from "node:timers/promises"
import { diagnose } from "../../agent/diagnosis/diagnose.ts"
import { type ServiceEngine, serviceEngines } from "../../core/model/services.ts"
import { shellQuoted } from "../../core/model/shell.ts"
import { type EngineName, engines } from "../../data/engines/index.ts"
import { findProgram } from "../../data/services/runtime.ts"
import { type PlacedService, passwordOf, serverSettings } from "./declared-services.ts"
import { sharedInside } from "./gateway.ts"
import { standInName } from "./stand-ins.ts"

export type ServiceRequest = {
  readonly name: EngineName
  /** Databases and users that the application expects besides the stand-in. */
  readonly databases?: readonly string[] | undefined
  readonly users?: readonly string[] | undefined
}

/** A running server, by its folder on this machine. */
export type Server = {
  readonly folder: string
  readonly title: string
  /** Its output if it has ended, for a server that runs no script. */
  readonly lastOutput?: () => Promise<string | undefined>
  /** Whether it responds to queries. PostgreSQL and Redis accept connections before they do. */
  readonly responds?: () => Promise<boolean>
  /** Such a server may also need a last step once it responds, and runs queries in its own way. */
  readonly finishStart?: () => Promise<void>
  readonly query?: (sql: string) => Promise<string>
}

export type Script = { readonly command: readonly string[]; readonly env: Readonly<Record<string, string>> }

/** A server was started, but has ended or has not become ready. */
export class ServerFailure extends Error {}

const timeoutMs = 180_000
const isPlainName = (name: string): boolean => /^\w[\w.-]{0,62}$/.test(name)

/** Prepares the folder of a server that accepts any login, and returns the script that runs it. */
export async function prepareService(folder: string, request: ServiceRequest): Promise<Script> {
  const { name } = request
  const { server, socket, sql } = engines[name]
  const databases = [...(request.databases ?? []).filter(isPlainName), standInName]
  const users = [...(request.users ?? []).filter(isPlainName), standInName]
  const creations = [
    ...users.map((user) => sql?.createUser?.(user)),
    ...databases.map((database) => sql?.createDatabase(database)),
  ]
  await writeFile(join(folder, "create.sql"), creations.join("\n"))
  await chmod(join(folder, "create.sql"), 0o644)
  const client = sql ? `${sql.client} ${sql.systemDatabase}` : isListening(socket)
  const command = commandFor(name, {
    server,
    probe: `[ -S "$SOCKETS/${socket}" ] && ${client}`,
    prepare: `${sql ? `${client} <"$SOCKETS/create.sql"` : ""}
chmod 777 "$SOCKETS/${socket}"`,
    client: sql && `${sql.client} ${databases[0]}`,
  })
  return { command, env: {} }
}

/** MongoDB creates its socket before it opens its storage, and listens afterwards. The flags 00010000 mark a listener. */
const isListening = (socket: string): string =>
  `(while read -r _ _ _ flags _ _ _ path; do [ "$flags $path" != "00010000 $SOCKETS/${socket}" ] || exit 0; done </proc/net/unix; exit 1)`

/**
 * Runs a declared engine with the code that a region uses, so that it has the same login, locale and features.
 * `storedAt`: where the script finds the service's stored data.
 */
export function declaredScript(service: PlacedService, engine: ServiceEngine, storedAt?: string): Script {
  const { scripts, socket, withoutDurability } = engines[serviceEngines[engine].family]
  const { initialize, populate, serve, probe } = scripts
  const { env, args } = serverSettings(service)
  const programs = `PROGRAMS=$(${findProgram(service.definition)}); PROGRAMS=\${PROGRAMS%/*}`
  const command = commandFor(service.folder, {
    home: storedAt,
    server: `(${programs}; set -e -- ${withoutDurability?.args ?? ""} "$@"; umask 077
${storedAt === undefined ? `${initialize}\n(${populate}\n)` : ""}
: >created; ${serve})`,
    probe: `[ -e created ] && (${programs}; ${probe}) >/dev/null 2>&1`,
    // A copy reaches PostgreSQL at the socket of its usual port.
    prepare: `ln -s server.sock "$SOCKETS/${socket}"`,
    client: withoutDurability?.client,
  })
  const own = { PASSWORD: passwordOf(service), BIND: "127.0.0.1", PORT: String(service.ownPort) }
  return { command: [...command, "service", ...args], env: { TZ: "UTC", ...env, ...own } }
}

type Steps = Readonly<Record<"server" | "probe" | "prepare", string>> & {
  readonly client: string | undefined
  /** Absent: an empty folder. */
  readonly home?: string | undefined
}

const commandFor = (folder: string, { server, probe, prepare, client, home }: Steps): readonly string[] => [
  "sh",
  "-c",
  `export SOCKETS=${sharedInside}/${folder}; umask 022; exec >"$SOCKETS/log" 2>&1
cd ${home === undefined ? '"$(mktemp -d)"' : shellQuoted(home)} && export HOME="$PWD" TMPDIR="$PWD"
{ ${server}; touch "$SOCKETS/ended"; } &
until ${probe} </dev/null; do [ ! -e "$SOCKETS/ended" ] || exit; sleep 0.1; done
${prepare}; touch "$SOCKETS/ready"
${client ? queryLoop(client) : "wait"}`,
]

/** Only the environment has the client, so a query and its result pass through files. */
const queryLoop = (client: string): string =>
  `cd "$SOCKETS"; while sleep 0.1; do [ ! -e query ] || { ${client} <query >rows; rm query; mv rows result; }; done`

/** Runs SQL in the first database of a service, and returns the rows as text. One query runs at a time. */
export async function queryService(server: Server, sql: string): Promise<string> {
  if (server.query) return server.query(sql)
  const file = (base: string): string => join(server.folder, base)
  await writeFile(file("next"), sql)
  await chmod(file("next"), 0o644)
  await rename(file("next"), file("query"))
  await awaitServer(server, () => existsSync(file("result")))
  const rows = await readFile(file("result"), "utf8")
  await rm(file("result"))
  return rows
}

/** Resolves once applications can use it. */
export async function awaitService(server: Server): Promise<void> {
  const { folder, responds = () => true, finishStart } = server
  await awaitServer(server, () => existsSync(join(folder, "ready")) && responds())
  await finishStart?.()
}

async function awaitServer(server: Server, isDone: () => boolean | Promise<boolean>): Promise<void> {
  const file = (base: string): string => join(server.folder, base)
  const deadline = performance.now() + timeoutMs
  while (!(await isDone())) {
    const output = await server.lastOutput?.()
    if (output !== undefined || existsSync(file("ended")) || performance.now() > deadline) {
      const log = output ?? (await readFile(file("log"), "utf8").catch(() => ""))
      throw new ServerFailure(
        `the disposable ${server.title} does not respond: ${diagnose(log)?.line ?? "no output"}`,
      )
    }
    await setTimeout(50)
  }
}
