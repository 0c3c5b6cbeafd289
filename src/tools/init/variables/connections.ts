import { type EngineName, engineNames, engines } from "../../../data/engines/index.ts"
import { type ConnectionPart, connectionParts } from "../../../preflight/throwaway/stand-ins.ts"
import { composeFile } from "../compose/files.ts"
import type { ConnectionVariable, ServiceUse } from "../plan.ts"
import type { Project } from "../project.ts"
import { isTest } from "../source.ts"
import { type Catalog, type Variable, variableNamed } from "./catalog.ts"

const manifest =
  /(^|\/)(package\.json|[\w-]*requirements[\w/-]*\.txt|pyproject\.toml|Pipfile|Gemfile|go\.mod|pom\.xml|build\.gradle(\.kts)?)$|\.(prisma|php)$/
const anyDatabase = /(^|_)(DB|DATABASE|SQL|RDS|TYPEORM|DATASOURCE|CONNECTION|CONN)(_|$)|^DB|DATABASE/
const isSwitch = /^(CAN|SHOULD|AUTO|ENABLE|DISABLE|USE|SKIP|ALLOW|CREATE|DROP|RESET|SEED|INIT|SYNC)_/
const otherEnvironment = /(^|_)(TEST|TESTING|DEV|DEVELOPMENT|LOCAL|SHADOW|STAGING|CI|REST)(_|$)/

const schemeOf = ({ example = "" }: Variable): string | undefined => /^([\w+:]+):\/\/./.exec(example)?.[1]

export const namesFile = ({ example = "" }: Variable): boolean =>
  /^file:|^sqlite.*\/|\.(db|sqlite3?)$/.test(example)

export const serviceOfScheme = (scheme = ""): EngineName | undefined =>
  engineNames.find((name) => engines[name].schemes.includes(scheme.replace(/^jdbc:|\+.*/g, "")))

type Candidate = ConnectionVariable & { readonly service: EngineName | undefined }

/** Undefined if it is no part of a connection. Without a `service`, it belongs to the main database. */
export function connectionOf(variable: Variable): Candidate | undefined {
  const { name, reads } = variable
  const upper = name.toUpperCase()
  const scheme = schemeOf(variable)
  const byScheme = serviceOfScheme(scheme)
  // TLS and DNS records are properties of the example's server.
  if (byScheme)
    return { name, part: "url", service: byScheme, scheme: scheme?.replace(/\+srv$|(?<=redis)s$/, "") }
  if (/^(true|false)$/i.test(variable.example ?? "") || isSwitch.test(upper)) return undefined
  if (/^(https?|libsql|amqps?)$/.test(scheme ?? "") && !/DATABASE_UR/.test(upper)) return undefined
  const service = engineNames.find((one) => engines[one].signs.word.test(upper))
  const isConnected = reads.some(({ before }) =>
    /(\.connect|Connection|MongoClient|Sequelize)\(\s*(`\$\{)?$/.test(before),
  )
  if (isConnected && !/NAME$/.test(upper) && !reads.some(({ around }) => around.includes("Sequelize(")))
    return { name, part: "url", service }
  const partOf = (text: string): ConnectionPart | undefined =>
    connectionParts.find(([end]) => end.test(text))?.[1]
  const part = partOf(upper.replace(/_?(PROD|PRODUCTION)$/, ""))
  if (service !== undefined || anyDatabase.test(upper))
    return part && !/PREFIX|POOL|TABLE|COLLECTION|FILE|ROOT_|PRIVATE/.test(upper)
      ? { name, part, service }
      : undefined
  // A name such as HOST or USER says nothing, but the option that receives it does.
  const option = reads.find(
    ({ before, around }) =>
      /\b(database|dbname|engine)["']?\s*[:=]/i.test(around) && /\w["']?\s*[:=]\s*$/.test(before),
  )
  const key = /\b(host|user|username|password|database|dbname|connectionString)["']?\s*[:=]\s*$/i.exec(
    option?.before ?? "",
  )?.[1]
  const byKey = key === undefined || /MAIL|SMTP/.test(upper) ? undefined : partOf(key.toUpperCase())
  return byKey && { name, part: byKey, service }
}

const textOf = (project: Project, pattern: RegExp): string =>
  project.files.flatMap((file) => (pattern.test(file) && !isTest(file) ? project.read(file) : [])).join("\n")

/** SQLAlchemy, JDBC and Rails take the driver from the scheme of a URL. */
const driverSchemes: readonly (readonly [EngineName, RegExp, string])[] = [
  ["postgresql", /^(?=.*sqlalchemy|.*sqlmodel)(?!.*psycopg).*asyncpg/is, "postgresql+asyncpg"],
  ["postgresql", /^(?=.*sqlalchemy|.*sqlmodel)(?!.*psycopg2).*psycopg/is, "postgresql+psycopg"],
  ["postgresql", /sqlalchemy|sqlmodel/i, "postgresql"],
  ["postgresql", /org\.postgresql/, "jdbc:postgresql"],
  ["mysql", /^(?=.*sqlalchemy|.*sqlmodel).*pymysql/is, "mysql+pymysql"],
  ["mysql", /gem ["']mysql2/, "mysql2"],
]

export const cutUrl = (url: string, endsWith: ConnectionVariable["endsWith"]): string =>
  endsWith === undefined ? url : url.replace(/\/[^/]*$/, endsWith === "slash" ? "/" : "")

function urlEnd({ name, reads }: Variable): ConnectionVariable["endsWith"] {
  const follows = (text: string): boolean =>
    reads.some(({ around }) => new RegExp(`\\b${name}\\b\\W{0,2}?${text}`).test(around))
  return follows(`(\\}| \\+ ["'\`])/`)
    ? "port"
    : follows("(\\}\\$\\{| \\+ [\\w.]*(DB|[dD]b|[dD]atabase))")
      ? "slash"
      : undefined
}

function usualScheme(name: EngineName, project: Project): string | undefined {
  const dependencies = textOf(
    project,
    /(requirements[\w/-]*\.txt|pyproject\.toml|Pipfile|Gemfile|pom\.xml|build\.gradle(\.kts)?)$/,
  )
  return driverSchemes.find(([service, pattern]) => service === name && pattern.test(dependencies))?.[2]
}

/** The main database, if the project has a driver for a server, and the other servers that its variables name. */
export function servicesOf(project: Project, catalog: Catalog, database?: string): readonly ServiceUse[] {
  const used = serversOf(project, catalog)
  const main =
    database === undefined
      ? used.find((name) => name !== "redis")
      : engineNames.find((name) => name === database)
  // A project that offers a choice of servers needs only one.
  const isNeeded = (name: EngineName): boolean =>
    name === "redis" || (database === undefined && !(main && engines[main].sql && engines[name].sql))
  return [
    ...(main ? [serviceUse(main, project, catalog, true)] : []),
    ...used
      .filter((name) => name !== main && isNeeded(name))
      .map((name) => serviceUse(name, project, catalog, false)),
  ].filter(({ variables }) => variables.length > 0)
}

/** The databases among which the project offers a choice, the most likely first. An image runs with its defaults. */
export function databasesOf(project: Project, catalog: Catalog, isImage: boolean): readonly string[] {
  const servers = serversOf(project, catalog).filter((name) => name !== "redis")
  const hasSqlite =
    /sqlite|libsql|com\.h2database/i.test(textOf(project, manifest)) || catalog.some(namesFile)
  const isRequired = candidatesIn(catalog).some(({ name, service, part }) => {
    const variable = variableNamed(catalog, name)
    return service !== "redis" && part === "url" && variable.use === "required" && !namesFile(variable)
  })
  if (!hasSqlite) return servers
  return isImage && !isRequired ? ["sqlite", ...servers] : [...servers, "sqlite"]
}

/** The servers for which the project has a driver, those with further evidence first. */
function serversOf(project: Project, catalog: Catalog): readonly EngineName[] {
  const [dependencies, compose] = [textOf(project, manifest), textOf(project, composeFile)]
  const images = compose.match(/(?<=\bimage:).*/g) ?? []
  const candidates = candidatesIn(catalog)
  const evidence = (name: EngineName): number =>
    2 * Number(candidates.some(({ service }) => service === name)) +
    Number(images.some((image) => engines[name].signs.word.test(image)))
  return engineNames
    .filter((name) => engines[name].signs.drivers.test(dependencies))
    .toSorted((a, b) => evidence(b) - evidence(a))
}

/** PostgreSQL's drivers read these themselves, unless the code passes other values. */
export const postgresqlVariables: readonly ConnectionVariable[] = (
  ["host", "port", "user", "password", "database"] as const
).map((part) => ({ name: `PG${part.toUpperCase()}`, part }))

const candidatesIn = (catalog: Catalog): readonly Candidate[] =>
  catalog
    .filter(({ name, use }) => !otherEnvironment.test(name) && (use !== "none" || name === "DATABASE_URL"))
    .flatMap((variable) => connectionOf(variable) ?? [])

/** `isMain`: variables such as DB_HOST, which name no kind of server, belong to it. */
export function serviceUse(
  name: EngineName,
  project: Project,
  catalog: Catalog,
  isMain: boolean,
): ServiceUse {
  const own = candidatesIn(catalog).filter(({ service }) => service === name || (isMain && !service))
  const tls = name === "postgresql" &&
    /lib\/pq \S+$/m.test(textOf(project, /go\.mod$/)) && { expectsTls: true }
  if (own.length === 0 && name === "postgresql") return { name, variables: postgresqlVariables, ...tls }
  const hasAddress = own.some(({ part }) => part === "url" || part === "host")

  return {
    name,
    ...tls,
    variables: own.map(({ name: variable, part, scheme }) => ({
      name: variable,
      // Alone, a variable such as DATABASE holds the whole address.
      part: !hasAddress && part === "database" && !/NAME$/i.test(variable) ? "url" : part,
      scheme: scheme ?? usualScheme(name, project),
      endsWith: urlEnd(variableNamed(catalog, variable)),
      index: /^rediss?:.*\/([1-9]|1[0-5])$/.exec(variableNamed(catalog, variable).example ?? "")?.[1],
    })),
  }
}
