import type { Neighbour } from "../../../agent/jobs/data-jobs.ts"
import { errorText } from "../../../lib/error-text.ts"
import { type Address, type Addresses, addressesIn, namesReplica } from "../../addresses.ts"
import { outputOf } from "../../tool.ts"
import { isOwnRelation } from "./catalog.ts"
import { connect, type Session } from "./client.ts"
import { textsOf } from "./description.ts"
import { filteredTables } from "./dump.ts"
import { programsOf } from "./programs.ts"
import type { Usage } from "./scope.ts"

/** One database, however many addresses lead to it. */
export type LiveDatabase = {
  /** The one through which it can be copied. */
  readonly address: Address
  readonly serverId: string
  /** Its name on its server; a pooler may give it another. */
  readonly database: string
  readonly variables: readonly string[]
  /** In the syntax of the setting. */
  readonly searchPath: string
  readonly usage: Usage
}

export type DiscoveryOptions = {
  readonly neighbours: readonly Neighbour[]
  /** The schemas that migrations have changed, by the key of their database. */
  readonly migrated: Readonly<Record<string, readonly string[]>>
  readonly signal: AbortSignal
}

export const keyOf = ({ serverId, database }: Pick<LiveDatabase, "serverId" | "database">): string =>
  `${serverId}/${database}`

/** The server and the database to which an address leads. */
type Endpoint = Pick<LiveDatabase, "address" | "serverId" | "database" | "searchPath"> & {
  readonly version: number
  /** It tells a server from its clones. */
  readonly startedAt: string
  readonly isReplica: boolean
  readonly isPooled: boolean
  readonly login: string
  readonly path: readonly string[]
  /** The schemas of the path with a table to which the role can write. */
  readonly written: readonly string[]
  /** The role owns a table, and sees all rows of its tables. */
  readonly isOwner: boolean
}

const oldestVersion = 12

/** Asks the servers which addresses lead to the same database. `problems`: why others cannot be copied. */
export async function discover(
  { postgresql, invalid }: Pick<Addresses, "postgresql" | "invalid">,
  options: DiscoveryOptions,
): Promise<{ readonly databases: readonly LiveDatabase[]; readonly problems: readonly string[] }> {
  const { signal } = options
  const problems = invalid.map(
    (variable) =>
      `${variable} is not a valid URL of PostgreSQL; percent-encode the special characters of its password`,
  )
  const report = ({ variable }: Address, error: unknown): void => {
    signal.throwIfAborted()
    const because = errorText(error) || (error as NodeJS.ErrnoException).code
    problems.push(`${variable} cannot be copied as a PostgreSQL database: ${because}`)
  }
  const attempts = await Promise.allSettled(postgresql.map((address) => examine(address, signal)))
  const endpoints = attempts.flatMap((one) => (one.status === "fulfilled" ? one.value : []))
  const writable = endpoints.filter(({ isReplica }) => !isReplica)
  for (const [at, attempt] of attempts.entries()) {
    const address = postgresql[at] as Address
    // Another host of the same URL, or the primary of a replica, has responded.
    const isSpare = writable.some(({ address: { variable, database } }) =>
      namesReplica(address) ? database === address.database : variable === address.variable,
    )
    if (attempt.status === "rejected" && !isSpare) report(address, attempt.reason)
  }
  const databases: LiveDatabase[] = []
  for (const same of Map.groupBy(writable, (one) => `${keyOf(one)} ${one.startedAt}`).values()) {
    const [first] = same as [Endpoint]
    const replicas = endpoints.filter((one) => one.isReplica && keyOf(one) === keyOf(first))
    await databaseOf(same, replicas, options).then(
      (database) => databases.push(database),
      (error: unknown) => report(first.address, error),
    )
  }
  return { databases, problems: [...new Set(problems)] }
}

async function databaseOf(
  same: readonly Endpoint[],
  replicas: readonly Endpoint[],
  { neighbours, migrated, signal }: DiscoveryOptions,
): Promise<LiveDatabase> {
  const direct = same.filter(({ isPooled }) => !isPooled)
  const chosen = direct.find(({ isOwner }) => isOwner) ?? direct[0]
  if (!chosen)
    throw new Error(
      "it leads to a pooler, in whose shared connections pg_dump would leave its settings; set DIRECT_URL to the server's own address",
    )
  const { address, serverId, database, version } = chosen
  if (version < oldestVersion)
    throw new Error(`its server has version ${version}; upgrade it to PostgreSQL ${oldestVersion} or newer`)
  const versionLine = await outputOf(await programsOf(address)(["pg_dump", "--version"], { signal }))
  const installed = Number(/\d+/.exec(versionLine)?.[0])
  if (installed < version)
    throw new Error(
      `its server has version ${version}, and pg_dump only ${installed}; install the package postgresql-${version}`,
    )
  // The default path of a role for migrations says less than the schema that another address selects.
  const selective = same.filter(
    ({ path, searchPath }) => path[0] !== "public" || !searchPath.includes("$user"),
  )
  const deciding = selective.length > 0 ? selective : same
  const usage = {
    logins: address.service?.isFromCompose ? await allRoles(address, signal) : same.map(({ login }) => login),
    path: deciding.flatMap(({ path }) => path),
    primary: deciding.map(({ path }) => path[0] ?? ""),
    isSelective: selective.length > 0,
    isDeclared: address.service !== undefined,
    migrated: migrated[keyOf(chosen)] ?? [],
    neighbours: await usersOf(same, neighbours, signal),
  }
  const variables = [...same, ...replicas].map((one) => one.address.variable)
  return { address, serverId, database, variables, searchPath: (selective[0] ?? chosen).searchPath, usage }
}

/** Init scripts may give the application roles besides the administrator, and nobody else uses its service. */
async function allRoles(address: Address, signal: AbortSignal): Promise<readonly string[]> {
  await using session = await connect(address, signal)
  return await textsOf(session, "SELECT rolname FROM pg_roles WHERE rolname !~ '^pg_'")
}

/** The neighbours whose addresses lead to the same database. One that cannot be asked may use all that this one does. */
async function usersOf(
  own: readonly Endpoint[],
  neighbours: readonly Neighbour[],
  signal: AbortSignal,
): Promise<Usage["neighbours"]> {
  const users: Usage["neighbours"][number][] = []
  for (const { who, variables } of neighbours)
    for (const address of addressesIn(variables).postgresql) {
      // All declared services have a database of the same name, but each has its own port.
      const alike = own
        .filter((one) => !one.address.service || one.address.port === address.port)
        .filter((one) => [one.database, one.address.database].includes(address.database))
      if (alike.length === 0) continue
      const found = await examine(address, signal).catch(() => undefined)
      const same = alike.find((one) =>
        found
          ? keyOf(found) === keyOf(one) && found.startedAt === one.startedAt
          : one.address.host === address.host && one.address.port === address.port,
      )
      if (same) users.push({ who, path: found?.written ?? same.path })
    }
  return users
}

async function examine(address: Address, signal: AbortSignal): Promise<Endpoint> {
  await using session = await connect(address, signal)
  await using other = await connect(address, signal)
  const isPooled = await reachesPooler(session, other)
  // The setting ends with the statement, so it stays in no pooled connection.
  const [facts] = await session.rows<Omit<Endpoint, "address" | "serverId" | "isPooled">>(
    `WITH setting AS (SELECT set_config('search_path', coalesce($1, current_setting('search_path')), true) AS text),
       path AS (SELECT text, current_schemas(text IS NULL)::text[] AS names FROM setting)
     SELECT current_database()::text AS database, current_user::text AS login, text AS "searchPath", names AS path,
       current_setting('server_version_num')::int / 10000 AS version, pg_is_in_recovery() AS "isReplica",
       extract(epoch FROM pg_postmaster_start_time())::text AS "startedAt",
       ARRAY(SELECT DISTINCT nspname::text FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
         WHERE nspname = ANY (names) AND relkind IN ('r', 'p') AND ${isOwnRelation} AND has_table_privilege(c.oid, 'INSERT, UPDATE, DELETE')) AS written,
       EXISTS (SELECT FROM pg_class c WHERE relkind = 'r' AND ${isOwnRelation} AND pg_has_role(relowner, 'USAGE')) AS "isOwner"
     FROM path`,
    [address.searchPath ?? null],
  )
  if (!facts) throw new Error("the server did not describe itself")
  // Some hosts withhold the identifier.
  const [serverId] = await session
    .values("SELECT system_identifier::text FROM pg_control_system()")
    .catch(() => [`${address.host}:${address.port}`])
  const isOwner = facts.isOwner && (await filteredTables(session)).length === 0
  return { ...facts, address, serverId: String(serverId), isPooled, isOwner }
}

/** Without a pooler of transactions, each of two sessions always reaches a process of its own. */
async function reachesPooler(...sessions: readonly [Session, Session]): Promise<boolean> {
  const reached = [new Set(), new Set()] as const
  for (const at of [0, 0, 1, 0, 1, 1] as const)
    reached[at].add((await sessions[at].values("SELECT pg_backend_pid()"))[0])
  return reached.some(({ size }) => size > 1) || new Set([...reached[0], ...reached[1]]).size === 1
}
