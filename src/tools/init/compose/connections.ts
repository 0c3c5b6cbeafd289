import type { Policy } from "../../../core/model/policy.ts"
import type { ServicePolicy } from "../../../core/model/services.ts"
import { engineOf } from "../../../data/engines/index.ts"
import type { Login } from "../../../data/engines/official-image.ts"
import { officialImageOf, settingsFrom, startOf } from "../../../data/services/compose/settings.ts"
import { familyOf } from "../../../preflight/throwaway/declared-services.ts"
import type { connectionOf } from "../variables/connections.ts"

type Connection = NonNullable<ReturnType<typeof connectionOf>>

/** The value that leads a variable such as DB_HOST to its service. Undefined if the Compose file has no such service. */
export function connectionValue(
  { part, service: family }: Connection,
  example: string,
  { run: { services = [] } }: Policy,
  values: Readonly<Record<string, string>>,
): string | undefined {
  const matching = services.filter((one) =>
    family ? familyOf(one) === family : familyOf(one) && familyOf(one) !== "redis",
  )
  const service =
    matching.find(
      ({ container }) => example.includes(`${container?.name}:`) || example === container?.name,
    ) ?? matching[0]
  const login = service && loginOf(service, values)
  if (!service?.container || !login) return undefined
  const { user, password } = login.account ?? login
  const [host, port] = [service.container.name, String(service.definition.port)]
  if (part === "database")
    return familyOf(service) === "redis" ? undefined : login.database || example || undefined
  if (part !== "url") return { host, port, user, password }[part]
  const [, scheme, path = "", query] = /^([\w+:]+):\/\/[^/]*(?:\/([^?]*))?(\?.*)?$/.exec(example) ?? []
  const account = { user: encodeURIComponent(user), password: encodeURIComponent(password) }
  const database = (familyOf(service) === "redis" ? path || "0" : login.database || path) || "app"
  if (scheme?.startsWith("jdbc:")) return `${scheme}://${host}:${port}/${database}${query ?? ""}`
  const usual = engineOf(service.definition)?.url({ ...account, host, port, database }) ?? ""
  const url = password === "" ? usual.replace(/(?<=\/\/)[^/]*@|authSource=\w+&/g, "") : usual
  // The example's scheme names a driver. Its options may ask for TLS, which no service offers.
  return scheme && !/\+srv$|^rediss$/.test(scheme)
    ? url.replace(/^[\w+]+/, scheme) +
        (url.includes("?") || /ssl(mode)?=(?!disable|false)/i.test(query ?? "") ? "" : (query ?? ""))
    : url
}

function loginOf(
  { definition, container }: ServicePolicy,
  env: Readonly<Record<string, string>>,
): Login | undefined {
  try {
    const settings = container && settingsFrom(definition, { container, env }, "", () => "")
    return settings && officialImageOf(definition)?.loginOf(startOf(settings, {}, () => undefined))
  } catch {
    // Its variables do not reveal the login.
    return undefined
  }
}
