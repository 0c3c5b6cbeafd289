import { canonicalJson } from "./canonical-json.ts"
import type { ComposeContainer } from "./compose/model.ts"
import type { Values } from "./configuration.ts"
import type { Digest, RegionName, ReleaseId, ServerName } from "./ids.ts"
import type { Instant } from "./time.ts"

type Variables = Readonly<Record<string, string>>

type EngineFacts = {
  readonly title: string
  /** Its folder in `data/engines`. */
  readonly family: string
  readonly repository: string
  readonly defaultVersion: string
  /** How many leading numbers of a version decide the format of its storage. */
  readonly majorParts: number
  readonly port: number
  readonly variable: string
}

const official = (name: string): string => `docker.io/library/${name}`
const mysql = { family: "mysql", majorParts: 2, port: 3_306, variable: "DATABASE_URL" } as const

export const serviceEngines = {
  postgresql: {
    title: "PostgreSQL",
    family: "postgresql",
    repository: official("postgres"),
    defaultVersion: "17",
    majorParts: 1,
    port: 5_432,
    variable: "DATABASE_URL",
  },
  mysql: { ...mysql, title: "MySQL", repository: official("mysql"), defaultVersion: "8.4" },
  mariadb: { ...mysql, title: "MariaDB", repository: official("mariadb"), defaultVersion: "11" },
  mongodb: {
    title: "MongoDB",
    family: "mongodb",
    repository: official("mongo"),
    defaultVersion: "7",
    majorParts: 2,
    port: 27_017,
    variable: "DATABASE_URL",
  },
  redis: {
    title: "Redis",
    family: "redis",
    repository: official("redis"),
    defaultVersion: "7",
    majorParts: 1,
    port: 6_379,
    variable: "REDIS_URL",
  },
} as const satisfies Readonly<Record<string, EngineFacts>>

export type ServiceEngine = keyof typeof serviceEngines
export type EngineFamily = (typeof serviceEngines)[ServiceEngine]["family"]

export const engineFamilies: readonly EngineFamily[] = [
  ...new Set(Object.values(serviceEngines).map(({ family }) => family)),
]

/** Everything that decides how a service runs. It has an engine, an image or both. */
export type ServiceDefinition = {
  readonly engine?: ServiceEngine | undefined
  /** The beginning of the engine's version, such as 17 or 8.4; absent: any. */
  readonly version?: string | undefined
  /** With its registry and its tag or digest. Absent: the engine's official image, or the machine's program. */
  readonly image?: string | undefined
  readonly port: number
  /** The folders of an image without an engine to keep, besides those that it declares. */
  readonly volumes: readonly string[]
  /** Both may contain placeholders. The arguments are added to those of an engine, or replace the CMD of an image. */
  readonly env: Variables
  readonly args: readonly string[]
  /**
   * It runs as its image and a Compose file say, so `env` and `args` are empty, and an engine has `volumes` too.
   * `built`: releases bring its image, and `image` is only the base of that.
   */
  readonly compose?: "pulled" | "built" | undefined
}

/** An entry of `services`. The application gets `variables`, with their placeholders filled in. */
export type ServicePolicy = {
  readonly name: string
  readonly definition: ServiceDefinition
  readonly variables: Variables
  /** With `definition.compose`. Only the agent can fill in its templates, so it decides whether they have changed. */
  readonly container?: ComposeContainer | undefined
}

/** The host names by which containers reach a service. Its own `name` may be that of its storage. */
export const namesOf = ({ name, container }: Pick<ServicePolicy, "name" | "container">): readonly string[] =>
  container ? [...new Set([container.name, ...container.aliases])] : [name]

/** Database images run the scripts in this folder when their storage is empty. */
export const initFolder = "/docker-entrypoint-initdb.d"

/** What a release asks of a service of its Compose file. */
export type ServiceInputs = {
  readonly container: ComposeContainer
  readonly env: Variables
  readonly configuration?:
    | { readonly version: number; readonly values: Values; readonly secrets?: readonly string[] | undefined }
    | undefined
  /** The host names of the release's other services. */
  readonly takenNames: readonly string[]
}

/** The desired state of one service of a region. */
export type ServiceSpec = {
  readonly region: RegionName
  readonly name: string
  readonly server: ServerName
  readonly definition: ServiceDefinition
  /** When an administrator last applied the definition, or 0. Only a later time restarts a service that has run. */
  readonly appliedAt: Instant
  /** `stopped` keeps the storage. An agent accepts `deleted` only for a service that was created for a preview. */
  readonly state: "running" | "stopped" | "deleted"
  /** It has been ready, so it must not start with empty storage. */
  readonly hasData: boolean
  readonly isPreview: boolean
  /** The application runs in containers. */
  readonly prefersImage: boolean
  /** By volume: the one that gets its data when the definition is applied, or `noVolume`. Older agents reject it. */
  readonly volumeMoves?: Readonly<Record<string, string>> | undefined
  /** Only for an agent that has offered storage, because older ones reject it. */
  readonly dataSwitch?: SwitchProgress | undefined
  /** For a service of a Compose file: the release whose settings new storage gets, and which an apply puts into effect. */
  readonly source?: { readonly release: ReleaseId; readonly digest: Digest } | undefined
  /** Those of `source`. An agent does not report them back, because they have secrets. */
  readonly inputs?: ServiceInputs | undefined
}

/** The destination of a volume whose data is left unused. */
export const noVolume = "none"

/** The steps in which a region changes to the storage that an import or a return to a backup has built. */
export const switchSteps = [
  /** For work that ends without an operator. */
  "waiting",
  /** Until an operator acts. */
  "blocked",
  "stopping",
  /** The only step in which the agent may put the storage in place. */
  "switching",
  "migrating",
  "starting",
  "done",
  "failed",
] as const

/** `offeredAt`: the time of the storage's proof. `message`: the reason to wait, or the result, with the next step. */
export type SwitchProgress = {
  readonly offeredAt: Instant
  readonly step: (typeof switchSteps)[number]
  readonly message: string
}

/** The result of an operation on a service's data, which was compared with what was expected before it became live. */
export type DataProof = {
  /** `return`: to a backup, while the server lives. `recovery`: of a whole server. `image`: other software serves it. */
  readonly operation: "import" | "return" | "recovery" | "image"
  readonly at: Instant
  /** The name of the file, the backup or the image. */
  readonly source: string
  /** What the application's login saw. Absent for an image without an engine, whose files cannot be examined. */
  readonly seen?: { readonly tables: number; readonly rows: number } | undefined
  /** What differs from the source, as sentences. */
  readonly notes?: readonly string[] | undefined
}

/** A service as its agent sees it. */
export type ServiceFacts = {
  /** The latest one that the agent has received. */
  readonly spec: ServiceSpec
  /** `unknown`: the agent has just started. */
  readonly state: "unknown" | "starting" | "ready" | "failed" | "stopped"
  /** It runs as `spec` says. */
  readonly isCurrent: boolean
  /** Why it has failed or is not current, with the fix. */
  readonly problem?: string | undefined
  /** Of its engine. */
  readonly version?: string | undefined
  /** On its server's loopback. */
  readonly port: number
  /** Of the storage in use. */
  readonly proof?: DataProof | undefined
  /** Of complete storage that waits until the application has stopped. */
  readonly offered?: DataProof | undefined
  /** The latest `source` that it was compared with. `conflict`: why that release cannot use it as it runs. */
  readonly compared?:
    | {
        readonly release: ReleaseId
        readonly conflict?: { readonly because: string; readonly advice: string } | undefined
      }
    | undefined
}

export const placeholders = ["url", "host", "port", "user", "password", "database"] as const
export type Placeholder = (typeof placeholders)[number]
export type ServiceAddress = Readonly<Record<Placeholder, string>>

const placeholderPattern = /\$\{([^}]*)\}/g

export const placeholder = (name: Placeholder): string => `\${${name}}`

/** Includes unknown names. */
export const placeholdersIn = (text: string): readonly string[] =>
  [...text.matchAll(placeholderPattern)].map(([, name = ""]) => name)

export const fillIn = (text: string, address: ServiceAddress): string =>
  text.replace(placeholderPattern, (whole, name: Placeholder) =>
    placeholders.includes(name) ? address[name] : whole,
  )

/** The name of the user and of the database that a service has for its application. */
export const serviceLogin = "app"

/** The variables that lead the application to a service. */
export const addressVariables = ({ variables }: ServicePolicy): readonly string[] =>
  Object.entries(variables).flatMap(([name, text]) =>
    placeholdersIn(text).some((part) => part === "url" || part === "host") ? name : [],
  )

/** The image that runs a service, unless a program of the machine does. */
export function imageOf({
  engine,
  version,
  image = "",
}: Pick<ServiceDefinition, "engine" | "version" | "image">): string {
  if (image || !engine) return image
  const { repository, defaultVersion } = serviceEngines[engine]
  return `${repository}:${version ?? defaultVersion}`
}

export function splitImage(image: string): {
  readonly repository: string
  readonly tag: string
  readonly digest: string | undefined
} {
  const [, repository = "", tag = "latest", digest] = /^(.+?)(?::([\w.-]+))?(?:@(.+))?$/.exec(image) ?? []
  return { repository, tag, digest }
}

export const sameDefinition = (a: ServiceDefinition, b: ServiceDefinition): boolean =>
  canonicalJson(a) === canonicalJson(b)

export const majorOf = (engine: ServiceEngine, version: string): string =>
  version.split(".").slice(0, serviceEngines[engine].majorParts).join(".")

/** Whether 17.2 is a version of 17. */
export const isVersionOf = (version: string, wanted: string | undefined): boolean =>
  wanted === undefined || `${version}.`.startsWith(`${wanted}.`)

/** "PostgreSQL 17", or the image. */
export const describeService = ({ engine, version, image = "" }: ServiceDefinition): string =>
  engine && !image
    ? `${serviceEngines[engine].title} ${version ?? ""}`.trim()
    : image.replace(/^docker\.io\/(library\/)?/, "")

export const declaringFile = ({ compose }: ServiceDefinition): string =>
  compose ? "the Compose file" : "immunity.yaml"

/** Names its log and its container. No instance has a dot in its ID. */
export const serviceId = (app: string, { region, name }: Pick<ServiceSpec, "region" | "name">): string =>
  `${app}.${region}.${name}`

/** "the import of shop.dump" */
export const describeOperation = ({ operation, source }: DataProof): string =>
  ({
    import: source ? `the import of ${source}` : "the import of empty storage",
    return: `the return to ${source}`,
    recovery: `the recovery from ${source}`,
    image: `the change to ${source}`,
  })[operation]
