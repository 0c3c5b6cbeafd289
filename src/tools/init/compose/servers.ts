// Turns the services that the application uses into declared services.

import { posix } from "node:path"
import { engineOf, nameOfImage, usualPortOf } from "../../../core/model/known-images.ts"
import {
  majorOf,
  placeholder,
  placeholders,
  type ServiceEngine,
  serviceEngines,
  splitImage,
} from "../../../core/model/services.ts"
import { isWithin } from "../../../lib/file-trees.ts"
import { imagePattern, volumePattern } from "../../../ports/service-schemas.ts"
import { readDockerfile } from "../dockerfiles.ts"
import type { ImageService, ServiceUse } from "../plan.ts"
import type { Project } from "../project.ts"
import type { Catalog } from "../variables/catalog.ts"
import { postgresqlVariables, serviceUse } from "../variables/connections.ts"
import { whyUnusable } from "../variables/declarations.ts"
import { isConfidential } from "../variables/settings.ts"
import { leftOutParts } from "./left-out.ts"
import { hostsOf, type Link, linksTo } from "./links.ts"
import type { ComposeService, Mount } from "./model.ts"

type Variables = Readonly<Record<string, string>>

export type Surroundings = {
  readonly project: Project
  readonly catalog: Catalog
  /** The application's variables that no other service has claimed. */
  readonly variables: Variables
  /** The engines that are declared already. */
  readonly uses: readonly ServiceUse[]
}

/** Without `use` and `image`, it cannot be declared. `claimed`: the application's variables that it sets. */
export type Translated = {
  readonly use?: ServiceUse
  readonly image?: ImageService
  readonly claimed: readonly string[]
  readonly leftOut: readonly string[]
}

const initFolder = "/docker-entrypoint-initdb.d"
const maxVariables = 49
const maxScript = 19_000
/** The servers whose official images run scripts at their first start. */
const commands: Partial<Record<ServiceEngine, string>> = {
  postgresql: "postgres",
  mysql: "mysqld",
  mariadb: "mariadbd",
  mongodb: "mongod",
}

/** The image of a service, or the one that its Dockerfile only configures. */
export const imageOfService = (project: Project, { image, build }: ComposeService): string =>
  build ? readDockerfile(project, build.dockerfile, build).base : (image ?? "").replace(/:[^/]*\$.*/, "")

/** A database becomes an engine, which has dumps and migration trials, if variables can pass it the generated login. */
export function translateServer(service: ComposeService, surroundings: Surroundings): Translated {
  const { project, catalog, variables, uses } = surroundings
  const image = imageOfService(project, service)
  const engine = engineOf(image)
  const family = engine && serviceEngines[engine].family
  const isFirst = !uses.some(({ name }) => name === family)
  const isMain = family !== undefined && family !== "redis" && uses.every(({ name }) => name === "redis")
  // A default in the code may name the service, and then shows the form of that variable.
  const defaults = catalog.flatMap(({ name, reads }) => {
    const text = reads.find(({ fallback = "" }) =>
      hostsOf(service).some((host) => fallback === host || fallback.includes(`//${host}:`)),
    )?.fallback
    return text === undefined ? [] : [[name, text]]
  })
  const declared = linksTo({ service, family, isMain }, { ...Object.fromEntries(defaults), ...variables })
  const read = family && serviceUse(family, project, catalog, isMain)
  const further = read ? furtherVariables(read, declared, variables) : []
  const claimed = [...declared, ...further].map(({ name }) => name)
  // Without a password, an address is all that the image needs.
  const addresses = further.flatMap(({ name, part, index = "0" }): Link | readonly [] => {
    const address = `redis://${placeholder("host")}:${placeholder("port")}/${index}`
    const forImage =
      part === "host" || part === "port" ? placeholder(part) : part === "url" && family === "redis" && address
    return forImage ? { name, part, forImage } : []
  })
  const asImage = imageServiceOf(project, service, image, [...declared, ...addresses])
  const unused = (parts: readonly string[], because: string): readonly string[] =>
    leftOutParts(service.name, parts, because)
  const scripts = service.mounts.filter(({ target }) => isWithin(target, [initFolder]))
  const { tag } = splitImage(image)
  const version = /^(?:pg)?(\d+(?:\.\d+)?)/.exec(tag)?.[1]
  // The shell of the engine is not in older images.
  const isSupported = engine !== "mongodb" || !(Number(version) < 6)
  const hasScript = asImage?.env.INIT_SCRIPT !== undefined
  const files = service.mounts.filter(
    (mount) => !isStorage(project, mount) && !(hasScript && scripts.includes(mount)),
  )
  const leftOut = [
    ...unused(
      hasScript ? scripts.map(({ source }) => `later changes of ${source}`) : [],
      "INIT_SCRIPT is a copy, which runs only on an empty database",
    ),
    ...unused(
      files.map(({ target }) => `the mount at ${target}`),
      "a service gets no files from the repository or the server",
    ),
    ...unused(
      [...(service.build ? ["build"] : []), ...(service.entrypoint ? ["entrypoint"] : [])],
      "a service runs a published image",
    ),
  ]
  if (engine && family && isFirst && isSupported && !hasScript && declared.every((link) => link.forEngine)) {
    const templates = declared.map(({ name, part, scheme, forEngine = "" }) => ({
      name,
      part,
      scheme,
      template: known(forEngine),
    }))
    const isOfficial = /^(postgres(ql)?|pgautoupgrade|mysql.*|mariadb|mongo.*|redis|valkey|keydb)$/.test(
      nameOfImage(image),
    )
    const major =
      version === undefined || /valkey|keydb/.test(image) || !isOfficial
        ? undefined
        : majorOf(engine, version)
    const declaredAs = {
      name: hostName(service.name),
      engine: isOfficial ? `${engine}:${major ?? serviceEngines[engine].defaultVersion}` : engine,
      image: isOfficial ? undefined : image,
    }
    const use = {
      name: family,
      variables: [...templates, ...further],
      expectsTls: read?.expectsTls && !hasAddress(declared),
      declaredAs,
      asImage,
    }
    if (whyUnusable(use, true) === undefined) {
      const settings = [...Object.keys(service.environment), ...(service.command ? ["command"] : [])]
      return {
        use,
        claimed,
        leftOut: [
          ...leftOut,
          ...unused(settings, "Immunity sets up the database, with a generated password"),
        ],
      }
    }
  }
  return asImage
    ? { image: asImage, claimed: Object.keys(asImage.variables), leftOut }
    : {
        claimed: [],
        leftOut: [
          `${service.name}: the service and its volumes, because its port or its image is unknown, or it has too many variables; declare it under services`,
        ],
      }
}

const hasAddress = (links: readonly Link[]): boolean =>
  links.some(({ part }) => part === "url" || part === "host")

/** The code may read a password, or the whole address, to which the Compose file gives no value. */
function furtherVariables(
  { variables: read }: ServiceUse,
  declared: readonly Link[],
  given: Variables,
): ServiceUse["variables"] {
  if (read === postgresqlVariables && hasAddress(declared)) return []
  return read.filter(({ name, part }) =>
    name in given
      ? /^(\$\{\w+\})?$/.test(given[name] ?? "") && !declared.some((link) => link.name === name)
      : !declared.some((link) => link.name === name) &&
        !(hasAddress(declared) && part === "url") &&
        !declared.some((one) => one.part === part || one.part === "url"),
  )
}

const hostName = (name: string): string =>
  name
    .toLowerCase()
    .replaceAll(/[^a-z0-9]+/g, "-")
    .replace(/^(?![a-z])/, "s")
    .slice(0, 30)
    .replace(/-$/, "")

/** A variable without a value, such as the name of a user, gets the same one on both sides. */
const known = (text: string): string =>
  text.replaceAll(/\$\{([^}]*)\}/g, (whole, name: string) =>
    placeholders.some((one) => one === name) ? whole : "app",
  )

const isStorage = ({ files }: Project, { kind, source = "", target, isReadOnly }: Mount): boolean =>
  new RegExp(volumePattern).test(target.replace(/\/$/, "")) &&
  !isReadOnly &&
  !isWithin(target, [initFolder, "/etc", "/var/run"]) &&
  (kind === "volume" || (kind === "bind" && !files.includes(source)))

function imageServiceOf(
  project: Project,
  service: ComposeService,
  image: string,
  links: readonly Link[],
): ImageService | undefined {
  const engine = engineOf(image)
  const port = engine
    ? serviceEngines[engine].port
    : Number(links.find((link) => link.port)?.port) || usualPortOf(image) || service.ports[0]?.target
  if (!port || !new RegExp(imagePattern).test(image)) return undefined
  const given = Object.entries(service.environment).filter(
    ([name, { text }]) => text !== "" && /^(?!LD_)\w+$/.test(name),
  )
  // A shared env_file has the application's settings too.
  const own = engine
    ? given.filter(([name]) => /^(POSTGRES|PG|MYSQL|MARIADB|MONGO|REDIS|TZ|LANG)/.test(name))
    : given
  if (own.length > maxVariables) return undefined
  const isSecret = (name: string, text: string): boolean =>
    isConfidential(name, text) && !/ALLOW|RANDOM/.test(name)
  const secrets = own.flatMap(([name, { text }]) => (isSecret(name, text) ? text : []))
  const args = (service.command ?? [])
    .map((word) => (secrets.includes(word) ? placeholder("password") : known(word)))
    .join("\0")
    .replaceAll(/(?<=--[\w-]*(?:pass(?:word)?|key)[\0 =])[^\0 ]+/g, placeholder("password"))
  const name = hostName(service.name)
  const script = engine && commands[engine] && !args ? initScriptOf(project, service) : undefined
  const hasPassword = secrets.length > 0 || args.includes(placeholder("password"))
  const variables = Object.fromEntries(
    links.map(({ name: variable, part, forImage }) => [
      variable,
      part === "password" && !hasPassword && engine ? "" : known(forImage),
    ]),
  )
  return {
    name,
    image,
    port,
    volumes: [
      ...new Set(
        service.mounts
          .filter((mount) => isStorage(project, mount))
          .map(({ target }) => target.replace(/\/$/, "")),
      ),
    ],
    env: {
      ...Object.fromEntries(
        own.map(([key, { text }]) => [key, isSecret(key, text) ? placeholder("password") : known(text)]),
      ),
      ...(script && { INIT_SCRIPT: script.text }),
    },
    args:
      script && engine
        ? [
            "sh",
            "-c",
            `printf %s "$INIT_SCRIPT" >${initFolder}/init${script.extension} && exec docker-entrypoint.sh ${commands[engine]}`,
          ]
        : args.split("\0").filter(Boolean),
    variables: hasAddress(links)
      ? variables
      : { ...variables, [`${name.toUpperCase().replaceAll("-", "_")}_HOST`]: placeholder("host") },
  }
}

/** The scripts with which the image fills a new database. They run only once, so the file can hold a copy. */
function initScriptOf(
  project: Project,
  { mounts }: ComposeService,
): Readonly<Record<"text" | "extension", string>> | undefined {
  const files = mounts
    .filter(({ kind, target }) => kind === "bind" && isWithin(target, [initFolder]))
    .toSorted((a, b) => a.target.localeCompare(b.target))
    .flatMap(({ source = "" }) =>
      project.files.filter((file) => file === source || posix.dirname(file) === source).toSorted(),
    )
    .filter((file) => /\.(sql|js|sh)$/.test(file))
  const extension = posix.extname(files[0] ?? "")
  const text = files.map(project.read).join("\n")
  const isPlain =
    files.every((file) => file.endsWith(extension)) &&
    !/\$\{|PASSWORD\s+'|IDENTIFIED\s|\bpwd["']?\s*:/i.test(text)
  return extension !== "" && extension !== ".sh" && isPlain && text.length < maxScript
    ? { text, extension }
    : undefined
}
