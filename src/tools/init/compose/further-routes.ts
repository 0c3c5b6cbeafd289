// Without a proxy in the Compose file, the browser reaches an API at a port of its own, or through a proxy on the server.
import type { Declaration } from "../../../config/compose/schema.ts"
import { below, type Project } from "../project.ts"
import { developmentRules } from "../proxy-settings.ts"
import { sourceOf } from "../source.ts"
import { accessRuleOf, namesHost, type Service } from "./services.ts"

/** The instances to which no proxy and no label leads. Behind a password, none gets a route of its own. */
export const unroutedAmong = (
  instances: readonly Service[],
  entry: Service | undefined,
): readonly Service[] =>
  instances.some(accessRuleOf)
    ? []
    : instances.filter(
        (one) =>
          one !== entry &&
          !one.isLabelled &&
          !instances.some((other) => other !== one && namesHost(other.settings, one)),
      )

const apiName = /api|back|server/i

/** The ports under which a developer reaches a service. For an API that production does not publish, those are its own. */
export function portsOnLocalhost(
  { name, published, ports }: Service,
  entry: Service | undefined,
): readonly number[] {
  if (published.length > 0) return published.map(({ port }) => port)
  return apiName.test(name) ? ports.filter((port) => !entry?.ports.includes(port)) : []
}

/** The first part of the host that replaces a service's port on localhost. */
export const labelOf = ({ name }: Service): string =>
  apiName.test(name) ? "api" : name.toLowerCase().replaceAll(/[^a-z0-9]+/g, "-")

type Evidence = {
  readonly project: Project
  readonly entry: Service | undefined
  /** Production's domain. */
  readonly hostname: string
  /** The values of all containers, and those of the entry. */
  readonly values: string
  readonly ofEntry: string
}

/** A service gets a host if a value names that host. An API gets a path if the front end has no other way to it. */
export function furtherRoute(
  service: Service,
  { project, entry, hostname, values, ofEntry }: Evidence,
): Pick<Declaration, "port" | "host" | "path" | "strip"> | undefined {
  const port = service.published[0]?.target ?? service.ports[0]
  if (port === undefined || !entry) return undefined
  if (values.includes(`//${labelOf(service)}.${hostname}`)) return { port, host: `${labelOf(service)}.*` }
  if (!service.hasCode || !apiName.test(service.name) || !entry.dockerfile) return undefined
  const [front, back] = [entry, service].map(({ dockerfile }) => below(project, dockerfile?.context ?? "."))
  if (!front || !back) return undefined
  // A front end with a server of its own may forward the calls, or have an API too.
  const forwards =
    entry.kind !== "proxy" &&
    (front.files.some((file) => /(^|\/)(app|pages|routes|server)\/api\//.test(file)) ||
      namesHost(
        ofEntry +
          sourceOf(
            front,
            front.files.filter((file) => /config\./.test(file)),
          ),
        service,
      ))
  if (forwards) return undefined
  const rules = developmentRules(front).filter(({ prefix }) => prefix)
  const {
    prefix = "/api",
    strip = !/["'`]\/?api\b/.test(sourceOf(back, back.files)) &&
      /\.(py|[jt]s|go)$/m.test(back.files.join("\n")),
  } = rules.find((rule) => rule.prefix?.startsWith("/api")) ?? rules[0] ?? {}
  return { port, path: prefix, ...(strip && { strip }) }
}
