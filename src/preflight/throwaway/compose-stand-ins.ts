// Chooses values for the variables of a Compose file where a release runs without its configuration.
import { resolveContainer, type StandIn } from "../../core/model/compose/values.ts"
import type { RunPolicy } from "../../core/model/policy.ts"
import { namesOf, type ServicePolicy } from "../../core/model/services.ts"
import { engineOf } from "../../data/engines/index.ts"
import { officialImageOf, settingsFrom, startOf } from "../../data/services/compose/settings.ts"
import { familyOf, standInPassword } from "./declared-services.ts"
import { connectionParts, standInName } from "./stand-ins.ts"

/** The first match decides. An empty value lets an application use its own default. */
const byName: readonly (readonly [RegExp, string])[] = [
  [/^APP_KEY$/, `base64:${btoa(standInPassword.slice(0, 32))}`],
  [/(PASS(WORD|WD|PHRASE)?|PWD|SECRET|KEY|TOKEN|SALT)$/, standInPassword],
  [/^((APP|API|WEB|SERVER|HTTP|BACKEND|FRONTEND)_)?PORT$/, ""],
  [/PORT$/, "8080"],
  [/(URL|URI|ORIGINS?|ENDPOINT)$/, "http://localhost"],
  [/(HOST(NAME|S)?|DOMAIN)$/, "localhost"],
  [/(EMAIL|MAIL_FROM|FROM_ADDRESS)$/, `${standInName}@example.com`],
  [/(USER(_?NAME)?|NAME|DATABASE|(^|_)DB|BUCKET)$/, standInName],
  [/(^|_)(DEBUG|ENABLED?|DISABLED?|USE|SSL|TLS|SECURE)(_|$)/, "false"],
  [/^P?[UG]ID$|(USER|GROUP)_ID$/, "1000"],
  [/(WORKERS|CONCURRENCY|THREADS)$/, "1"],
  [/(^|_)(MAX|LIMIT|SIZE|COUNT|TIMEOUT|TTL|INTERVAL|SECONDS|MINUTES|HOURS|DAYS)(_|$)/, "60"],
  [/(^|_)(TZ|TIME_?ZONE)$/, "UTC"],
  [/(^|_)ENV(IRONMENT)?$/, "production"],
  [/LOG_?LEVEL$/, "info"],
  [/(DSN|_ARGS|_OPTS|_OPTIONS)$/, ""],
]

const families = {
  postgresql: /POSTGRES|^PG|(^|_)(DB|DATABASE|SQL)_/,
  mysql: /MYSQL|MARIA|(^|_)(DB|DATABASE|SQL)_/,
  mongodb: /MONGO|(^|_)(DB|DATABASE)_/,
  redis: /REDIS|VALKEY|CACHE|BROKER/,
} as Readonly<Record<string, RegExp>>

/** A name always gets the same value, so a group and its services agree. An address leads to the service that it names. */
export const standInsFor =
  (services: readonly ServicePolicy[]): StandIn =>
  (key) =>
    addressFor(key.toUpperCase(), services) ?? plainStandIn(key)

/** The variables and files for which a release would get stand-ins. */
export function missingValues({ compose, services = [], env }: RunPolicy): readonly string[] {
  const names = new Set<string>()
  for (const container of [...(compose?.containers ?? []), ...services.flatMap((one) => one.container ?? [])])
    resolveContainer(container, env, (name) => {
      names.add(name)
      return standInName
    })
  return [...names]
}

function plainStandIn(key: string): string {
  if (key.startsWith("file.") && key.endsWith(".json")) return "{}"
  if (/^file\..*\.(env|conf|cnf|ini|toml|ya?ml)$/.test(key)) return ""
  const name = key.replace(/^file\.(.*?)(\.txt)?$/, "$1").toUpperCase()
  return byName.find(([pattern]) => pattern.test(name))?.[1] ?? standInPassword
}

function addressFor(name: string, services: readonly ServicePolicy[]): string | undefined {
  const part = connectionParts.find(([pattern]) => pattern.test(name))?.[1]
  const matching = services.filter((one) => families[familyOf(one) ?? ""]?.test(name))
  // MONGO_DB_URL fits every database, but names one.
  const service =
    matching.find((one) => name.includes(familyOf(one)?.slice(0, 5).toUpperCase() ?? "")) ?? matching[0]
  if (!service) return undefined
  const [host = "", port] = [namesOf(service)[0], String(service.definition.port)]
  return part === "host" ? host : part === "port" ? port : part === "url" ? urlOf(service, host) : undefined
}

function urlOf({ definition, container }: ServicePolicy, host: string): string | undefined {
  if (!container) return undefined
  try {
    const settings = settingsFrom(definition, { container, env: {} }, standInPassword, plainStandIn)
    const login = officialImageOf(definition)?.loginOf(startOf(settings, {}, () => undefined))
    if (!login) return undefined
    const { user, password } = login.account ?? login
    const account = { user: encodeURIComponent(user), password: encodeURIComponent(password) }
    return engineOf(definition)?.url({
      ...account,
      host,
      port: String(definition.port),
      database: login.database,
    })
  } catch {
    // Its login is in its image or in a committed file.
    return undefined
  }
}
