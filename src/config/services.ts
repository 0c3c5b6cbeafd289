import { type Static, Type } from "typebox"
import type { RunPolicy } from "../core/model/policy.ts"
import {
  addressVariables,
  imageOf,
  placeholder,
  placeholders,
  placeholdersIn,
  type ServiceEngine,
  type ServicePolicy,
  serviceEngines,
  splitImage,
} from "../core/model/services.ts"
import { isReservedVariable } from "../core/releases/job-variables.ts"
import { imagePattern, serviceNamePattern, versionPattern, volumePattern } from "../ports/service-schemas.ts"
import type { Yaml } from "./document.ts"
import { asWritten, maybe, named, strict } from "./values.ts"

const aliases: Readonly<Record<string, ServiceEngine>> = { postgres: "postgresql", mongo: "mongodb" }

const engine = Type.String({
  pattern: `^(${Object.keys({ ...serviceEngines, ...aliases }).join("|")})(:${versionPattern})?$`,
  description:
    "postgresql, mysql, mariadb, mongodb or redis, optionally with a version as in postgresql:17; for any other image, write { engine: ENGINE, image: NAME } or { image: NAME, port: PORT }",
})
const variables = named(
  "^(?!LD_)[A-Za-z_][A-Za-z0-9_]{0,200}$",
  "letters, digits and _, not starting with LD_",
  asWritten,
  { maxProperties: 50 },
)

const ServiceSchema = Type.Object(
  {
    engine: maybe(engine),
    image: maybe(
      Type.String({
        maxLength: 300,
        pattern: imagePattern,
        description: "an image such as getmeili/meilisearch:v1.12",
      }),
    ),
    port: maybe(Type.Integer({ minimum: 1, maximum: 65_535 })),
    volumes: maybe(
      Type.Array(
        Type.String({
          maxLength: 200,
          pattern: volumePattern,
          description: "an absolute path in the image, such as /data",
        }),
        { maxItems: 10, uniqueItems: true },
      ),
    ),
    env: maybe(variables),
    args: maybe(Type.Array(asWritten, { maxItems: 50 })),
    variables: maybe(variables),
  },
  strict,
)

export const ServicesSchema = named(
  serviceNamePattern,
  "a host name of up to 30 lowercase letters, digits and -, such as db",
  Type.Union([engine, ServiceSchema]),
  { maxProperties: 10 },
)

export const ServicesPin = Type.Object(
  {
    images: Type.Array(
      Type.String({
        pattern: "^[\\w./:@-]{1,300}\\*?$",
        description:
          "an image such as postgres:17, a repository such as redis, or a beginning such as ghcr.io/team/*",
      }),
      { maxItems: 100 },
    ),
  },
  strict,
)

type ServicesFile = Static<typeof ServicesSchema>
type ServiceFile = Static<typeof ServiceSchema>

/** The addresses of services are variables, and so must be an external address that replaces one. */
export function servicesPolicy(declared: ServicesFile = {}): Pick<RunPolicy, "services" | "config"> {
  const services = Object.entries(declared).map(([name, written]) => servicePolicy(name, longForm(written)))
  return services.length > 0 ? { services, config: "env" } : {}
}

const longForm = (written: ServicesFile[string]): ServiceFile =>
  typeof written === "string" ? { engine: written } : written

function servicePolicy(name: string, file: ServiceFile): ServicePolicy {
  const { image, port = 0, volumes = [], env = {}, args = [] } = file
  const [written, version] = file.engine?.split(":") ?? []
  const engine = written === undefined ? undefined : (aliases[written] ?? (written as ServiceEngine))
  const prefix = name.toUpperCase().replaceAll("-", "_")
  const usual = engine
    ? { [serviceEngines[engine].variable]: placeholder("url") }
    : { [`${prefix}_HOST`]: placeholder("host"), [`${prefix}_PORT`]: placeholder("port") }
  return {
    name,
    definition: {
      ...(engine && { engine }),
      ...(version && { version }),
      ...(image && { image: withRegistry(image) }),
      port: engine ? serviceEngines[engine].port : port,
      volumes: volumes.toSorted(),
      env,
      args: args.map(String),
    },
    variables: file.variables ?? usual,
  }
}

/** Podman does not assume Docker Hub. */
export function withRegistry(image: string): string {
  const path = image.replace(/^docker\.io\//, "")
  if (/^([^/]*[.:][^/]*|localhost)\//.test(path)) return path
  return path.includes("/") || path === "*" ? `docker.io/${path}` : `docker.io/library/${path}`
}

type Surroundings = {
  /** The platform that the file is written for, if it has no services. */
  readonly platform: string | undefined
  readonly env: Readonly<Record<string, string>>
  readonly pin: Static<typeof ServicesPin> | undefined
}

export function checkServices(
  yaml: Yaml,
  declared: ServicesFile | undefined,
  { platform, env, pin }: Surroundings,
): void {
  const owners = new Map(Object.keys(env).map((variable) => [variable, "run.env"]))
  for (const [name, written] of Object.entries(declared ?? {})) {
    const file = longForm(written)
    const service = servicePolicy(name, file)
    const report = (code: "C102" | "C201" | "C202" | "C206", message: string): void =>
      yaml.problem(code, ["services", name], message, "error", true)
    if (platform)
      report(
        "C202",
        `services cannot run on ${platform}; use a managed database, and set its address with immunity config set`,
      )
    const problem = definitionProblem(file) ?? variablesProblem(service)
    if (problem) report("C102", problem)
    for (const variable of Object.keys(service.variables)) {
      if (owners.has(variable))
        report(
          "C201",
          `${variable} is also set by ${owners.get(variable)}; remove it there, or give ${name} another one, as in variables: { OTHER_URL: "${placeholder("url")}" }`,
        )
      owners.set(variable, `the service ${name}`)
    }
    const refusal = !problem && pinnedImageProblem(imageOf(service.definition), pin)
    if (refusal) report("C206", refusal)
  }
}

/** Why the server's pin `services.images` forbids the image of a service. */
export const pinnedImageProblem = (image: string, pin: Surroundings["pin"]): string | undefined =>
  pin && !pin.images.some((allowed) => isAllowed(withRegistry(image), withRegistry(allowed)))
    ? `the server does not allow the image ${image} (it allows ${pin.images.join(", ") || "none"}). Choose another, or ask an administrator to add it to the pin \`services.images\` with \`immunity app policy\``
    : undefined

const isAllowed = (image: string, allowed: string): boolean =>
  allowed.endsWith("*")
    ? image.startsWith(allowed.slice(0, -1))
    : allowed === image || allowed === splitImage(image).repository

function definitionProblem({ engine, image, port, volumes }: ServiceFile): string | undefined {
  if (engine !== undefined)
    return (port ?? volumes) === undefined
      ? undefined
      : `${engine} has its own port and storage; remove port and volumes`
  if (image === undefined)
    return "a service needs an engine or an image; add one, such as engine: postgresql:17"
  return port === undefined
    ? `add the port on which ${image} listens, or its engine if it is a database such as postgresql`
    : undefined
}

function variablesProblem(service: ServicePolicy): string | undefined {
  const { variables, definition } = service
  const reserved = Object.keys(variables).find(isReservedVariable)
  if (reserved) return `Immunity sets ${reserved} itself; choose another name in variables`
  const unknown = [...Object.values(variables), ...Object.values(definition.env), ...definition.args]
    .flatMap(placeholdersIn)
    .find((name) => !placeholders.some((known) => known === name))
  if (unknown !== undefined)
    return `\${${unknown}} is not a placeholder; use ${placeholders.map(placeholder).join(", ")}`
  return addressVariables(service).length > 0
    ? undefined
    : `no variable gives the application the address of ${service.name}; add one with ${placeholder("url")} or ${placeholder("host")} to variables`
}
