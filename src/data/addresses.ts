import { userInfo } from "node:os"
import { namesDatabase } from "../core/model/database-scope.ts"
import { type ConnectionPart, connectionParts, serviceHost } from "../preflight/throwaway/stand-ins.ts"
import { type EngineName, engineNames, engines } from "./engines/index.ts"
import {
  type SplitUrl,
  searchPathOf,
  settingsOf,
  splitUrl,
  type UrlSettings,
} from "./engines/postgresql/url.ts"
import type { Tool, ToolOptions } from "./tool.ts"

type Variables = Readonly<Record<string, string>>

/** The address of a PostgreSQL database. `variable` holds it, or its host. */
export type Address = Readonly<Record<Exclude<ConnectionPart, "url">, string>> & {
  readonly variable: string
  readonly sslMode: string
  readonly rootCertificate: string | undefined
  /** Undefined: the default of the role. */
  readonly searchPath: string | undefined
  /** Identifies Immunity's own sessions on the server. */
  readonly applicationName?: string | undefined
  /** The declared service that has the database. One from a Compose file has its own login, and may have further roles. */
  readonly service?:
    | { readonly name: string; readonly programs: Programs; readonly isFromCompose?: boolean }
    | undefined
}

/** A `file` is one that the program reads. */
type Command = readonly ["pg_dump" | "pg_restore" | "psql", ...(string | { readonly file: string })[]]

/** Starts one of PostgreSQL's client programs, which connects to `address`. */
export type Programs = (
  command: Command,
  options: ToolOptions & { readonly address?: Address },
) => Promise<Tool>

export type Addresses = {
  /** A direct address comes first, and a replica's last. Several may lead to one database. */
  readonly postgresql: readonly Address[]
  /** The variables with a URL of PostgreSQL that cannot be read. */
  readonly invalid: readonly string[]
  readonly otherServices: readonly EngineName[]
  /** The variables, with each address replaced by that of a disposable server. `copies`: databases, by variable. */
  readonly redirect: (copies: ReadonlyMap<string, string>) => Variables
}

const notInUse = /(^|_)(TEST|DEV|DEVELOPMENT|SHADOW|STAGING)(_|$)/
const describesRoute = /^(host|hostaddr|port|ssl\w*|channel_binding|gssencmode)=/

/** Finds the database servers in an application's variables: in URLs, or in groups such as DB_HOST and DB_NAME. */
export function addressesIn(variables: Variables): Addresses {
  const found = Object.keys(variables)
    .filter((name) => !notInUse.test(name))
    .flatMap((variable) => {
      const one = inUrl(variables, variable) ?? inGroup(variables, variable)
      return one ? { variable, ...one } : []
    })
  const plain = Object.entries(variables).filter(([name]) => !/^PG(SSL|HOSTADDR|CHANNELBINDING)/.test(name))
  return {
    postgresql: found.flatMap(({ addresses = [] }) => addresses).sort((a, b) => rankOf(a) - rankOf(b)),
    invalid: found.flatMap(({ variable, addresses }) => (addresses?.length === 0 ? variable : [])),
    otherServices: [...new Set(found.flatMap(({ service }) => (service === "postgresql" ? [] : service)))],
    redirect: (copies) =>
      Object.fromEntries([
        ...plain,
        ...found.flatMap(({ variable, redirect }) => Object.entries(redirect?.(copies.get(variable)) ?? {})),
      ]),
  }
}

export const namesReplica = ({ variable }: Address): boolean => /REPLICA|READ/.test(variable)

const rankOf = (address: Address): number =>
  /DIRECT|UNPOOLED|NON_POOLING|MIGRAT/.test(address.variable) ? 0 : namesReplica(address) ? 2 : 1

/** `copy`: the name of the database on the disposable server. */
type ServiceReference = {
  readonly service: EngineName
  readonly addresses?: readonly Address[]
  readonly redirect?: (copy: string | undefined) => Variables
}

function inUrl(variables: Variables, variable: string): ServiceReference | undefined {
  const url = splitUrl(variables[variable] ?? "")
  const service = engineNames.find((name) => engines[name].schemes.includes(url?.kind ?? ""))
  if (!url || !service) return undefined
  if (service === "redis")
    return { service, redirect: () => ({ [variable]: `redis://${serviceHost}:6379/${url.path || 0}` }) }
  if (service !== "postgresql") return { service }
  const settings = url.hosts.map((host) => settingsOf(url, host))
  return {
    service,
    addresses: settings.every((one) => one !== undefined)
      ? settings.map((one) => addressOf(variables, variable, one))
      : [],
    redirect: (copy) => ({ [variable]: redirected(url, copy) }),
  }
}

function redirected({ scheme, login, path, parameters }: SplitUrl, copy: string | undefined): string {
  const kept = parameters.filter((one) => !describesRoute.test(one) && !(copy && one.startsWith("dbname=")))
  const database = copy === undefined ? path : encodeURIComponent(copy)
  return `${scheme}://${login}${serviceHost}:${engines.postgresql.port}/${database}${kept.length > 0 ? `?${kept.join("&")}` : ""}`
}

function inGroup(variables: Variables, variable: string): ServiceReference | undefined {
  const group = groupOf(variables, variable)
  const { database } = group
  if (group.host !== variable || !namesDatabase(variable) || !database || group.url) return undefined
  const port = Number(variables[group.port ?? ""])
  const service =
    engineNames.find(
      (name) => engines[name].port === port || variable.includes(name.toUpperCase().replace(/DB$/, "")),
    ) ?? "postgresql"
  if (service !== "postgresql") return { service }
  return {
    service,
    addresses: [addressOf(variables, variable, {})],
    redirect: (copy) => ({
      [variable]: serviceHost,
      ...(group.port && { [group.port]: String(engines.postgresql.port) }),
      ...(copy && { [database]: copy }),
    }),
  }
}

/** The names of the variables that begin as this one does, by the part that each holds. */
function groupOf(variables: Variables, variable: string): Partial<Record<ConnectionPart, string>> {
  const split = (name: string): readonly [prefix: string, part: ConnectionPart] | undefined => {
    const [end, part] = connectionParts.find(([pattern]) => pattern.test(name)) ?? []
    return end && part && [name.replace(end, "").replace(/_$/, ""), part]
  }
  const [prefix] = split(variable) ?? []
  return Object.fromEntries(
    Object.keys(variables).flatMap((name) => {
      const [own, part] = split(name) ?? []
      return part && own === prefix && variables[name] ? [[part, name]] : []
    }),
  )
}

/** A part that the URL lacks comes from the variables of its group, or has the default of PostgreSQL's clients. */
function addressOf(variables: Variables, variable: string, settings: UrlSettings): Address {
  const group = groupOf(variables, variable)
  const given = (name: Exclude<ConnectionPart, "url">): string | undefined =>
    (name === "host" && settings.hostaddr) ||
    settings[name === "database" ? "dbname" : name] ||
    variables[group[name] ?? ""] ||
    variables[`PG${name.toUpperCase()}`]
  const user = given("user") ?? userInfo().username
  const host = given("host")?.replace(/^\[(.*)\]$/, "$1") ?? "/run/postgresql"
  return {
    variable,
    // These are a container's names for its machine.
    host: /^host\.(docker|containers)\.internal$/.test(host) ? "localhost" : host,
    port: given("port") ?? String(engines.postgresql.port),
    user,
    password: given("password") ?? "",
    database: given("database") ?? user,
    sslMode: (settings.sslmode ?? variables.PGSSLMODE ?? "prefer").replace("no-verify", "require"),
    rootCertificate: settings.sslrootcert ?? variables.PGSSLROOTCERT,
    searchPath: searchPathOf(settings, variables.PGOPTIONS),
  }
}
