import { join } from "node:path"
import { configVariables } from "../agent/instances/config-variables.ts"
import type { DataJobContext } from "../agent/jobs/data-jobs.ts"
import { listOf } from "../core/model/format-numbers.ts"
import type { AppName } from "../core/model/ids.ts"
import type { InstanceSpec } from "../core/state/effects.ts"
import { errorText } from "../lib/error-text.ts"
import { familyOf } from "../preflight/throwaway/declared-services.ts"
import type { ServerAccess } from "../preflight/throwaway/lend-artifact.ts"
import { type Address, type Addresses, addressesIn } from "./addresses.ts"
import { containerVariables, withoutOwnAddresses } from "./container-variables.ts"
import { type DataFile, listDataFiles } from "./data-files.ts"
import { databasesOf, type LiveService, liveServices } from "./declared-databases.ts"
import type { Database } from "./engines/database.ts"
import { engines } from "./engines/index.ts"
import { postgresDatabase } from "./engines/postgresql/database.ts"
import { discover, type LiveDatabase } from "./engines/postgresql/discovery.ts"
import { sqliteDatabase } from "./engines/sqlite/database.ts"

/** The stores that an instance would use. */
export type Stores = Pick<Addresses, "otherServices"> & {
  readonly services: readonly LiveService[]
  readonly databases: readonly Database[]
  /** Why further databases cannot be copied. */
  readonly problems: readonly string[]
  readonly files: readonly DataFile[]
}

export type StoreContext = Pick<DataJobContext, "app" | "copiesIn" | "snapshots" | "neighbours" | "signal"> &
  Pick<ServerAccess, "artifactsIn" | "engine">

const maxSqliteFiles = 10

/** The folder of a region's data folders, below that of an agent or of a throwaway environment. */
export const dataHomeOf = (app: AppName, { region }: Pick<InstanceSpec, "region">): string =>
  join("data", app, region)

/** Leaves out the variables of declared services, about which nothing has to be guessed. */
export function variablesOf({
  run,
  configuration,
}: Pick<InstanceSpec, "run" | "configuration">): Readonly<Record<string, string>> {
  if (run.compose) return withoutOwnAddresses({ run }, containerVariables({ run, configuration }))
  const declared = (run.services ?? []).flatMap(({ variables }) => Object.keys(variables))
  return Object.fromEntries(
    Object.entries({ ...run.env, ...configVariables(configuration) }).filter(
      ([name]) => !declared.includes(name),
    ),
  )
}

/** The databases can be used until `cleanup` is disposed of. */
export async function findStores(
  instance: InstanceSpec,
  context: StoreContext,
  cleanup: AsyncDisposableStack,
): Promise<Stores> {
  if (process.platform !== "linux") throw new Error("copying databases needs Linux")
  const { app, artifactsIn, snapshots, signal } = context
  const files = await listDataFiles(join(artifactsIn, dataHomeOf(app, instance)))
  // An application may keep its own backups beside the file that is in use.
  const sqlite = files
    .filter(({ kind }) => kind === "sqlite")
    .sort((a, b) => a.name.split("/").length - b.name.split("/").length || b.modifiedAt - a.modifiedAt)
  const databases = sqlite.slice(0, maxSqliteFiles).map(({ name }) => sqliteIn(instance, name, context))
  const addresses = addressesIn(variablesOf(instance))
  const declared = await liveServices(instance, context)
  const problems =
    sqlite.length > maxSqliteFiles
      ? [`only ${maxSqliteFiles} of ${sqlite.length} SQLite files can be copied`]
      : []
  const inServices: Address[] = []
  for (const service of declared.filter((one) => familyOf(one) === "postgresql"))
    try {
      inServices.push(...(await databasesOf(service, context, cleanup)))
    } catch (error) {
      signal.throwIfAborted()
      problems.push(`the service ${service.name} cannot be copied: ${errorText(error)}`)
    }
  const postgresql = [...inServices, ...addresses.postgresql]
  const found = await discover(
    { ...addresses, postgresql },
    {
      neighbours: context.neighbours,
      migrated: await snapshots.migratedSchemas(app, instance.region),
      signal,
    },
  )
  problems.push(...found.problems)
  for (const live of found.databases) {
    try {
      databases.push(await postgresDatabase(live, namesOf(live, found.databases), signal))
    } catch (error) {
      signal.throwIfAborted()
      problems.push(`${live.address.variable} cannot be copied as a PostgreSQL database: ${errorText(error)}`)
    }
  }
  const others = declared.flatMap((one) => familyOf(one) ?? []).filter((family) => family !== "postgresql")
  const otherServices = [...new Set([...others, ...addresses.otherServices])]
  return { services: declared, databases, problems, files, otherServices }
}

/** `name` is unique in its region, and `copyName` on its disposable server. */
function namesOf(
  live: LiveDatabase,
  all: readonly LiveDatabase[],
): { readonly name: string; readonly copyName: string } {
  const plainName = ({ database, address: { service, variable } }: LiveDatabase): string =>
    !service ? database : variable.includes("/") ? variable : service.name
  const { database, address } = live
  const namesakes = all.filter((one) => plainName(one) === plainName(live))
  if (address.service) return { name: plainName(live), copyName: database }
  return {
    name: namesakes.length > 1 ? `${database} (${address.variable})` : database,
    copyName: namesakes[0] === live ? database : `copy_${all.indexOf(live)}`,
  }
}

/** The file may be missing. */
export function sqliteIn(instance: InstanceSpec, name: string, context: StoreContext): Database {
  const { app, artifactsIn } = context
  const home = dataHomeOf(app, instance)
  const neighbours = context.neighbours.map((one) => ({
    who: one.who,
    home: join(artifactsIn, dataHomeOf(one.app, one)),
  }))
  return sqliteDatabase(join(artifactsIn, home), home, name, neighbours)
}

/** Why a release command has no database that can be protected; undefined if it has one. */
export function whyNoDatabase({ databases, problems, otherServices }: Stores): string | undefined {
  if (databases.length > 0) return undefined
  if (problems.length > 0) return problems.join("; ")
  const others = otherServices.flatMap((name) => (name === "redis" ? [] : engines[name].title))
  return others.length > 0
    ? `${listOf(others)} cannot be copied; remove release.copy, and back the database up in another way`
    : "no SQLite file is in a data folder, and no variable names a PostgreSQL database; if the data is elsewhere, remove release.copy"
}
