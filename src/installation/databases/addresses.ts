import { userInfo } from "node:os"
import { type ServiceName, serviceNames, services } from "../throwaway/services.ts"
import { type ConnectionPart, connectionParts, serviceHost } from "../throwaway/stand-ins.ts"

type Variables = Readonly<Record<string, string>>

/** The address of a PostgreSQL database. `variable` holds it, or its host. */
export type Address = Readonly<Record<Exclude<ConnectionPart, "url">, string>> & {
  readonly variable: string
  readonly sslMode: string
  readonly rootCertificate: string | undefined
}

export type Addresses = {
  /** One for each name of a database. Others with that name count as its pooler or its replica. */
  readonly postgresql: readonly Address[]
  readonly otherServices: readonly ServiceName[]
  /** The variables, with every such address replaced by that of a disposable server. */
  readonly redirected: Variables
}

const urlPattern =
  /^(?<scheme>(?:jdbc:)?(?<kind>\w+)(?:\+\w+)?):\/\/(?<login>(?<user>[^:/?]*)(?::(?<password>.*))?@)?(?<host>\[[^\]]*\]|[^:/?@]*)(?::(?<port>\d*))?(?:\/(?<database>[^?@]*))?(?:\?(?<query>.*))?$/
const ofDatabase = /^(PG|DB)|(^|_)(PG|DB|RDS)(_|$)|POSTGRES|DATABASE|DATASOURCE|SQL/
const notInUse = /(^|_)(TEST|DEV|DEVELOPMENT|SHADOW|STAGING)(_|$)/
const describesRoute = /^(host|hostaddr|port|ssl\w*|channel_binding|gssencmode)$/

/** Finds the database servers in an application's variables: in URLs, or in groups such as DB_HOST and DB_NAME. */
export function addressesIn(variables: Variables): Addresses {
  const found = Object.keys(variables)
    .filter((name) => !notInUse.test(name))
    .flatMap((name) => inUrl(variables, name) ?? inGroup(variables, name) ?? [])
  const addresses = found.flatMap(({ address }) => address ?? []).sort((a, b) => rankOf(a) - rankOf(b))
  const plain = Object.entries(variables).filter(([name]) => !/^PG(SSL|HOSTADDR|CHANNELBINDING)/.test(name))
  return {
    postgresql: [...Map.groupBy(addresses, ({ database }) => database).values()].flatMap((same) =>
      same.slice(0, 1),
    ),
    otherServices: [...new Set(found.flatMap(({ service }) => (service === "postgresql" ? [] : service)))],
    redirected: Object.fromEntries([
      ...plain,
      ...found.flatMap(({ redirected }) => Object.entries(redirected)),
    ]),
  }
}

/** A direct address comes first, and a replica's last. */
const rankOf = ({ variable }: Address): number =>
  /DIRECT|UNPOOLED|NON_POOLING|MIGRAT/.test(variable) ? 0 : /REPLICA|READ/.test(variable) ? 2 : 1

type Found = { readonly service: ServiceName; readonly address?: Address; readonly redirected: Variables }

function inUrl(variables: Variables, variable: string): Found | undefined {
  const url = urlPattern.exec(variables[variable] ?? "")?.groups
  const service = serviceNames.find((name) => services[name].schemes.includes(url?.kind ?? ""))
  if (!url || !service) return undefined
  if (service === "redis")
    return { service, redirected: { [variable]: `redis://${serviceHost}:6379/${url.database ?? 0}` } }
  if (service !== "postgresql") return { service, redirected: {} }
  const query = new URLSearchParams(url.query)
  const siblings = groupOf(variables, variable)
  const part = (name: Exclude<ConnectionPart, "url">): string | undefined =>
    query.get(name === "database" ? "dbname" : name) || decoded(url[name]) || variables[siblings[name] ?? ""]
  const parameters =
    url.query?.split("&").filter((pair) => !describesRoute.test(pair.split("=")[0] ?? "")) ?? []
  const rest = `${url.database ?? ""}${parameters.length > 0 ? `?${parameters.join("&")}` : ""}`
  return {
    service,
    address: addressOf(variables, variable, part, query),
    redirected: {
      [variable]: `${url.scheme}://${url.login ?? ""}${serviceHost}:${services.postgresql.port}/${rest}`,
    },
  }
}

function inGroup(variables: Variables, variable: string): Found | undefined {
  const group = groupOf(variables, variable)
  const isDatabase = ofDatabase.test(variable) && group.database !== undefined && group.url === undefined
  if (group.host !== variable || !isDatabase) return undefined
  const port = Number(variables[group.port ?? ""])
  const service =
    serviceNames.find(
      (name) => services[name].port === port || variable.includes(name.toUpperCase().replace(/DB$/, "")),
    ) ?? "postgresql"
  if (service !== "postgresql") return { service, redirected: {} }
  return {
    service,
    address: addressOf(variables, variable, (name) => variables[group[name] ?? ""], new URLSearchParams()),
    redirected: {
      [variable]: serviceHost,
      ...(group.port && { [group.port]: String(services.postgresql.port) }),
    },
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

/** A missing part has the default of PostgreSQL's clients. */
function addressOf(
  variables: Variables,
  variable: string,
  part: (name: Exclude<ConnectionPart, "url">) => string | undefined,
  query: URLSearchParams,
): Address {
  const given = (name: Exclude<ConnectionPart, "url">): string | undefined =>
    part(name) || variables[`PG${name.toUpperCase()}`]
  const user = given("user") ?? userInfo().username
  const host = given("host")?.replace(/^\[(.*)\]$/, "$1") ?? "/run/postgresql"
  return {
    variable,
    // These are a container's names for its machine.
    host: /^host\.(docker|containers)\.internal$/.test(host) ? "localhost" : host,
    port: given("port") ?? String(services.postgresql.port),
    user,
    password: given("password") ?? "",
    database: given("database") ?? user,
    sslMode: (query.get("sslmode") ?? variables.PGSSLMODE ?? "prefer").replace("no-verify", "require"),
    rootCertificate: query.get("sslrootcert") ?? variables.PGSSLROOTCERT,
  }
}

function decoded(text: string | undefined): string | undefined {
  try {
    return text && decodeURIComponent(text)
  } catch {
    return text
  }
}
