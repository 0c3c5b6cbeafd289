import { join } from "node:path"
import { configVariables } from "../../agent/config-variables.ts"
import type { AppName } from "../../core/model/ids.ts"
import type { InstanceSpec } from "../../core/state/effects.ts"
import { errorText } from "../../lib/error-text.ts"
import { type Addresses, addressesIn } from "./addresses.ts"
import { type DataFile, listDataFiles } from "./data-files.ts"
import type { Database } from "./database.ts"
import { postgresDatabase } from "./postgres.ts"
import { sqliteDatabase } from "./sqlite.ts"

/** The stores that an instance would use. */
export type Stores = Pick<Addresses, "otherServices"> & {
  readonly databases: readonly Database[]
  /** Why further databases cannot be copied. */
  readonly problems: readonly string[]
  readonly files: readonly DataFile[]
}

const maxSqliteFiles = 10

/** The folder of a region's data folders, below that of an agent or of a throwaway environment. */
export const dataHomeOf = (app: AppName, { region }: Pick<InstanceSpec, "region">): string =>
  join("data", app, region)

export const variablesOf = ({
  run,
  configuration,
}: Pick<InstanceSpec, "run" | "configuration">): Readonly<Record<string, string>> => ({
  ...run.env,
  ...configVariables(configuration),
})

export async function findStores(
  agentDir: string,
  app: AppName,
  instance: InstanceSpec,
  signal: AbortSignal,
): Promise<Stores> {
  if (process.platform !== "linux") throw new Error("copying databases needs Linux")
  const home = dataHomeOf(app, instance)
  const files = await listDataFiles(join(agentDir, home))
  // An application may keep its own backups beside the file that is in use.
  const sqlite = files
    .filter(({ kind }) => kind === "sqlite")
    .sort((a, b) => a.name.split("/").length - b.name.split("/").length || b.modifiedAt - a.modifiedAt)
  const databases = sqlite
    .slice(0, maxSqliteFiles)
    .map(({ name }) => sqliteDatabase(join(agentDir, home), home, name))
  const problems =
    sqlite.length > maxSqliteFiles
      ? [`only ${maxSqliteFiles} of ${sqlite.length} SQLite files can be copied`]
      : []
  const { postgresql, otherServices } = addressesIn(variablesOf(instance))
  for (const address of postgresql)
    try {
      databases.push(await postgresDatabase(address, signal))
    } catch (error) {
      signal.throwIfAborted()
      const because = errorText(error) || (error as NodeJS.ErrnoException).code
      problems.push(`${address.variable} cannot be copied as a PostgreSQL database: ${because}`)
    }
  return { databases, problems, files, otherServices }
}
