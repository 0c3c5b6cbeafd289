import {
  type EngineFamily,
  type ServiceAddress,
  type ServiceDefinition,
  serviceEngines,
  serviceLogin,
} from "../../core/model/services.ts"
import type { Engine } from "./engine.ts"
import { mongodb } from "./mongodb/engine.ts"
import { mysql } from "./mysql/engine.ts"
import type { Login } from "./official-image.ts"
import { postgresql } from "./postgresql/engine.ts"
import { redis } from "./redis/engine.ts"

export type EngineName = EngineFamily

export const engines: Readonly<Record<EngineName, Engine>> = { postgresql, mysql, mongodb, redis }

export const engineNames = Object.keys(engines) as readonly EngineName[]

/** Undefined for an image without an engine. */
export const engineOf = ({ engine }: Pick<ServiceDefinition, "engine">): Engine | undefined =>
  engine && engines[serviceEngines[engine].family]

/**
 * `password` is the generated one, which has only letters and digits. `own` is the login of a Compose service, which
 * takes its place.
 */
export function serviceAddress(
  definition: ServiceDefinition,
  { host, port, password }: { readonly host: string; readonly port: number; readonly password: string },
  own?: Login,
): ServiceAddress {
  const engine = engineOf(definition)
  const declared = { password, user: serviceLogin, database: serviceLogin, ...engine?.login }
  const login = own ? { password: own.password, user: own.user, database: own.database } : declared
  const place = { host, port: String(port) }
  const escaped = {
    password: encodeURIComponent(login.password),
    user: encodeURIComponent(login.user),
    database: encodeURIComponent(login.database),
  }
  const url = engine?.url({ ...place, ...escaped }).replace("//:@", "//") ?? `http://${host}:${port}`
  return { ...place, ...login, url }
}
