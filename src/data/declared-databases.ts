import { join } from "node:path"
import type { AppName } from "../core/model/ids.ts"
import { addressVariables, namesOf, type ServicePolicy, serviceLogin } from "../core/model/services.ts"
import type { InstanceSpec } from "../core/state/effects.ts"
import { type DeclaredService, variablesAt } from "../preflight/throwaway/declared-services.ts"
import type { ServerAccess } from "../preflight/throwaway/lend-artifact.ts"
import { type Address, addressesIn } from "./addresses.ts"
import { containerVariables } from "./container-variables.ts"
import { isRestoredBeside } from "./engines/postgresql/beside.ts"
import { connect, literal } from "./engines/postgresql/client.ts"
import { textsOf } from "./engines/postgresql/description.ts"
import { programsInImage } from "./engines/postgresql/image.ts"
import { programsOn } from "./engines/postgresql/programs.ts"
import { filesIn } from "./services/compose/mounted-files.ts"
import { pathWith } from "./services/programs.ts"
import {
  homeOf,
  loginOf,
  readRecord,
  readStorage,
  type ServiceRecord,
  type Software,
  type Storage,
  storageIn,
} from "./services/records.ts"

/** A service of a region, with the definition and the software with which it really runs. */
export type LiveService = ServicePolicy &
  Pick<DeclaredService, "applied"> & {
    readonly software: Software | undefined
    /** That of its first database, if it is PostgreSQL. */
    readonly address: Address | undefined
    /** The addresses at which the containers of a Compose file use it. */
    readonly uses: readonly Address[]
  }

type Context = Pick<ServerAccess, "artifactsIn" | "engine"> & {
  readonly app: AppName
  readonly copiesIn: string
  readonly signal: AbortSignal
}

export const liveServices = (
  instance: InstanceSpec,
  { artifactsIn, app }: Context,
): Promise<readonly LiveService[]> =>
  Promise.all(
    (instance.run.services ?? []).map(async (service) => {
      const home = homeOf(artifactsIn, app, { region: instance.region, name: service.name })
      const [record, storage] = [await readRecord(home), await readStorage(storageIn(home))]
      const [{ definition }, container] = [storage ?? service, storage?.container]
      const address =
        record && definition.engine === "postgresql" ? addressOf(service, record, storage) : undefined
      const applied = container && { container, files: filesIn(join(storageIn(home), "data"), container) }
      const uses = addressesIn(containerVariables(instance)).postgresql.filter(({ host }) =>
        namesOf(service).includes(host),
      )
      return { ...service, definition, software: storage?.software, address, applied, uses }
    }),
  )

function addressOf(service: ServicePolicy, record: ServiceRecord, storage: Storage | undefined): Address {
  const host = "127.0.0.1"
  return {
    ...{ host, port: String(record.port), ...loginOf(record, storage) },
    variable: addressVariables(service)[0] ?? service.name,
    sslMode: "disable",
    rootCertificate: undefined,
    // The functions of its indexes may rely on the path that a URL selects.
    searchPath: addressesIn(variablesAt(service, host, record.port)).postgresql[0]?.searchPath,
  }
}

/** The addresses of all databases of a PostgreSQL service. Their programs work until `cleanup` is disposed of. */
export async function databasesOf(
  { name, address, software, variables, applied, uses }: LiveService,
  { engine, copiesIn, signal }: Context,
  cleanup: AsyncDisposableStack,
): Promise<readonly Address[]> {
  if (!address || !software) throw new Error("it has no storage on this server; see immunity status")
  await using session = await connect({ ...address, database: "postgres" }, signal)
  const all = await textsOf(
    session,
    `SELECT datname FROM pg_database WHERE datallowconn AND NOT datistemplate
       AND (datname <> 'postgres' OR datname = ${literal(address.database)} OR EXISTS (SELECT FROM pg_stat_user_tables)) ORDER BY 1`,
  )
  const isNamed = (database: string): boolean =>
    uses.some((one) => one.database === database) ||
    Object.values(variables).some((text) => text.includes(database.replace(serviceLogin, "")))
  const programs =
    software.kind === "program"
      ? programsOn(pathWith(software.path))
      : engine !== undefined && (await programsInImage(software.id, { engine, copiesIn }, cleanup))
  if (!programs) throw new Error("no container engine responds; start Docker or Podman")
  return all
    .filter((database) => !isRestoredBeside(database) || isNamed(database))
    .map((database) => ({
      ...address,
      ...(database !== address.database && { database, variable: `${name}/${database}` }),
      searchPath: address.searchPath ?? uses.find((one) => one.database === database)?.searchPath,
      service: { name, programs, ...(applied && { isFromCompose: true }) },
    }))
}
