import { existsSync } from "node:fs"
import { chmod, mkdir, readFile, rename, rm, writeFile } from "node:fs/promises"
import { join } from "node:path"
import { setTimeout } from "node:timers/promises"
import { diagnose } from "../../agent/diagnosis/diagnose.ts"
import { type Service, type ServiceName, services } from "../../services/engines.ts"
import { sharedInside } from "./gateway.ts"
import { standInName } from "./stand-ins.ts"

export type ServiceRequest = {
  readonly name: ServiceName
  /** Databases and users that the application expects besides the stand-in. The first database gets `sql`. */
  readonly databases?: readonly string[] | undefined
  readonly users?: readonly string[] | undefined
  /** Statements to run before the application starts. One that fails does not stop the others. */
  readonly sql?: string | undefined
}

const timeoutMs = 180_000
const isPlainName = (name: string): boolean => /^\w[\w.-]{0,62}$/.test(name)

/** Prepares a service's folder below `shared`, and returns the shell code that runs it in the environment. */
export async function prepareService(shared: string, request: ServiceRequest): Promise<string> {
  const { name, sql: statements = "" } = request
  const { server, socket, sql }: Service = services[name]
  const databases = [...(request.databases ?? []).filter(isPlainName), standInName]
  const users = [...(request.users ?? []).filter(isPlainName), standInName]
  const folder = join(shared, name)
  await mkdir(folder)
  await chmod(folder, 0o777)
  const creations = [
    ...users.map((user) => sql?.createUser?.(user)),
    ...databases.map((database) => sql?.createDatabase(database)),
  ]
  for (const [file, text] of Object.entries({ "create.sql": creations.join("\n"), "load.sql": statements })) {
    await writeFile(join(folder, file), text)
    await chmod(join(folder, file), 0o644)
  }
  const client = sql ? `${sql.client} ${sql.systemDatabase}` : "true"
  return `export SOCKETS=${sharedInside}/${name}; umask 022; exec >"$SOCKETS/log" 2>&1
cd "$(mktemp -d)" && export HOME="$PWD" TMPDIR="$PWD"
{ ${server}; touch "$SOCKETS/ended"; } &
until [ -S "$SOCKETS/${socket}" ] && ${client} </dev/null; do [ ! -e "$SOCKETS/ended" ] || exit; sleep 0.1; done
${sql ? `${client} <"$SOCKETS/create.sql"; ${sql.client} ${databases[0]} <"$SOCKETS/load.sql"` : ""}
chmod 777 "$SOCKETS/${socket}"; touch "$SOCKETS/ready"
${sql ? queryLoop(`${sql.client} ${databases[0]}`) : "wait"}`
}

/** Only the environment has the client, so a query and its result pass through files. */
const queryLoop = (client: string): string =>
  `cd "$SOCKETS"; while sleep 0.1; do [ ! -e query ] || { ${client} <query >rows; rm query; mv rows result; }; done`

/** Runs SQL in the first database of a service, and returns the rows as text. One query runs at a time. */
export async function queryService(shared: string, name: ServiceName, sql: string): Promise<string> {
  const file = (base: string): string => join(shared, name, base)
  await writeFile(file("next"), sql)
  await chmod(file("next"), 0o644)
  await rename(file("next"), file("query"))
  await awaitFile(shared, name, "result")
  const rows = await readFile(file("result"), "utf8")
  await rm(file("result"))
  return rows
}

/** Resolves once the script of `prepareService` accepts connections. */
export const awaitService = (shared: string, name: ServiceName): Promise<void> =>
  awaitFile(shared, name, "ready")

async function awaitFile(shared: string, name: ServiceName, awaited: string): Promise<void> {
  const file = (base: string): string => join(shared, name, base)
  const deadline = performance.now() + timeoutMs
  while (!existsSync(file(awaited))) {
    if (existsSync(file("ended")) || performance.now() > deadline) {
      const log = await readFile(file("log"), "utf8").catch(() => "")
      throw new Error(
        `the disposable ${services[name].title} does not respond: ${diagnose(log)?.line ?? "no output"}`,
      )
    }
    await setTimeout(50)
  }
}
