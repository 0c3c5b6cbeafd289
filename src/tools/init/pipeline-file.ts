import { parse } from "yaml"
import type { EngineName } from "../../data/engines/index.ts"
import { applicationBehind } from "./forwarded-paths.ts"
import { imageOf, isImage, isStatic, type Plan, type ProcessType, union } from "./plan.ts"
import { isHealthRoute } from "./routes.ts"
import { buildText, commandText, startText } from "./shell-text.ts"
import { accessLines } from "./sign-in.ts"
import { sourceOfValue } from "./sources.ts"
import { declarationsOf, withoutDeclaredVariables } from "./variables/declarations.ts"

/** The keys that do not depend on how the project runs. */
export type Settings = {
  readonly app: string
  /** The domain of production. */
  readonly host?: string | undefined
  /** The names of stored webhooks, by their channels. */
  readonly notify?: Readonly<Record<string, string>> | undefined
  readonly test: string | undefined
  readonly browser?: boolean | undefined
  readonly config?: "env" | undefined
  readonly copiesData?: boolean | undefined
  readonly notCopiedBecause?: string | undefined
  readonly keepFor?: string | undefined
  /** The engine of a declared service, with its version. */
  readonly engineFor?: ((family: EngineName) => string) | undefined
  /** The only other application of the repository. */
  readonly sibling?: string | undefined
  /** The listen ports of the sandbox and of production. */
  readonly ports: readonly [number, number]
}

export type Described = Omit<Plan, "by" | "notes"> & Partial<Pick<Plan, "by">> & Settings

export type Lines = readonly (string | false | undefined)[]

/** The text of a first immunity.yaml. */
export function pipelineFile(given: Described): string {
  const described = withoutDeclaredVariables(given)
  const { app, start, release, processes = [], test, notify, singleton, browser, worker, drift } = described
  const command = startText(described)
  const startKey = described.listen ? "listen" : "start"
  const lines: Lines = [
    "version: 1",
    `app: ${name(app)}`,
    ...section("build", buildLines(described)),
    command !== undefined && `start: ${quoted(command)}${from(described, "start", startKey)}`,
    typeof start === "object" &&
      "static" in start &&
      `static: ${quoted(start.static)}${from(described, "start")}`,
    ...section("release", [
      release !== undefined && "# Runs once per region, before instances start.",
      release !== undefined && `run: ${quoted(commandText(described, release))}${from(described, "release")}`,
      ...(release !== undefined && described.copiesData
        ? [
            "# Tries it on a copy of the data first, and keeps a snapshot from before each migration.",
            "copy: { bridge: true }   # a new required column gets a default, so the previous release keeps working",
          ]
        : []),
      release !== undefined &&
        described.notCopiedBecause &&
        `# No copy: true, because ${described.notCopiedBecause}.`,
    ]),
    ...section(
      "processes",
      processes.map(
        (type) =>
          processLine({ ...type, start: commandText(described, type.start) }) +
          from(described, `processes.${type.name}`),
      ),
    ),
    ...section("services", serviceLines(described)),
    ...section("run", runLines(described)),
    drift && `drift: ${drift}`,
    browser && "browser: { pages: [/] }   # loaded in headless Chromium before a release receives traffic",
    ...exploreLines(described),
    ...closingLines({
      test,
      notify,
      isCompared: !worker && !singleton,
      isSingleton: singleton !== undefined,
      hasSandbox: hasSandbox(described),
    }),
    ...section("regions", regionLines(described)),
  ]
  return `${lines.filter(Boolean).join("\n")}\n`
}

/** The keys that come last before `regions`, with or without `compose`. */
export const closingLines = (
  keys: Pick<Settings, "test" | "notify"> &
    Readonly<Record<"isCompared" | "isSingleton" | "hasSandbox", boolean>>,
): Lines => [
  keys.test !== undefined &&
    `test: ${quoted(keys.test)}   # gets IMMUNITY_URL, the address of the new instances`,
  keys.isSingleton &&
    "metrics: { list: { error_rate: { max: 5% } } }   # without a baseline, this limit stops a bad release",
  keys.isCompared &&
    "responses: { rehearse: true }   # safe GET requests compare each release with the previous one before users do",
  ...section(
    "notify",
    Object.entries(keys.notify ?? {}).map(([channel, to]) => `- { ${channel}: ${to} }`),
    "their URLs are stored on the server",
  ),
  keys.hasSandbox && "lock: { scope: production }   # a fix is tested in the sandbox during a lock",
]

/** The comment that names the sources of these values. */
function from(described: Described, ...keys: readonly string[]): string {
  const sources = new Set(keys.map((key) => sourceOfValue(described, key)).filter(Boolean))
  return sources.size === 0 ? "" : `   # from ${commented([...sources].join(" and "))}`
}

export const commented = (text: string): string => text.replaceAll(/[^ -~]/g, "?")

function buildLines(described: Described): Lines {
  const [command, image] = [buildText(described), imageOf(described)]
  return [
    described.root && `root: ${described.root}   # all commands and paths are relative to this folder`,
    command && `command: ${quoted(command)}${from(described, "build")}`,
    image && image.context !== "." && `output: ${quoted(image.context)}   # the context of the image`,
    image && `dockerfile: ${quoted(image.dockerfile)}${from(described, "start")}`,
    image?.target !== undefined && `target: ${quoted(image.target)}${from(described, "target")}`,
    (image || needsNetwork(command)) && "network: allowed",
    ...section("env", sourcedLines(described, "buildEnv")),
    list("config", described.buildConfig, "configuration keys that the build receives"),
  ]
}

const sourcedLines = (described: Described, key: "env" | "buildEnv"): Lines =>
  Object.entries(described[key] ?? {}).map(
    ([variable, value]) => entryLine([variable, value]) + from(described, `${key}.${variable}`),
  )

function serviceLines(described: Described): Lines {
  const { engineFor = (family) => family } = described
  return declarationsOf(described).flatMap(({ family, variables, isUsual, ...declared }) => {
    const engine = `${engineFor(family)}${from(described, `services.${family}`)}`
    return isUsual
      ? `${name(declared.name)}: ${engine}`
      : section(name(declared.name), [`engine: ${engine}`, ...section("variables", entryLines(variables))])
  })
}

function runLines(described: Described): Lines {
  const { start, health, healthHost, worker, singleton, config, keepFor } = described
  const { data = [], dataFiles = [], writable = [] } = described
  const isDefault = health === undefined || (health === "/healthz" && !isImage({ start }))
  // An ordinary page costs more than a health route, and may create a session each time.
  const isPage = health !== undefined && !isHealthRoute(health)
  const check = entryLines({
    ...(!isDefault && { path: health }),
    ...(healthHost && { host: healthHost }),
    ...(isPage && { every: "5s" }),
  }).join(", ")
  const folderLine = (key: string) => (path: string) =>
    `- ${quoted(path)}${from(described, `${key}.${path}`)}`
  const fileLine = (path: string): string => `- { file: ${quoted(path)} }${from(described, `data.${path}`)}`
  return [
    worker ? "health: none" : check && `health: { ${check} }${from(described, "health")}`,
    ...section("env", sourcedLines(described, "env")),
    config && `config: ${config}   # configuration and secrets are environment variables`,
    ...section(
      "data",
      [...data.map(folderLine("data")), ...dataFiles.map(fileLine)],
      "persists across releases",
    ),
    ...section(
      "writable",
      writable.map(folderLine("writable")),
      "private to each instance, and discarded with it",
    ),
    keepFor &&
      !worker &&
      !singleton &&
      `keepFor: ${keepFor}   # the previous release keeps running for open tabs and instant rollback`,
  ]
}

function exploreLines({ explore }: Described): Lines {
  if (!explore) return []
  const comment = "# a browser uses each release on an empty database, and compares it with the previous one"
  const lines = [
    list("services", explore.services, "disposable servers"),
    ...section("env", entryLines(explore.env)),
    ...accessLines(explore),
  ].filter(Boolean)
  return lines.length === 0
    ? [`explore: true   ${comment}`]
    : [`explore:   ${comment}`, ...lines.map((line) => `  ${line}`)]
}

const sharesDatabase = ({ services = [] }: Described): boolean => services.some(({ isFixed }) => isFixed)

const hasSandbox = (described: Described): boolean =>
  !described.worker && described.singleton?.scope !== "server" && !sharesDatabase(described)

function regionLines(described: Described): Lines {
  const { ports, start, worker, singleton, readsForwardedFor, paths = [], app, sibling, host } = described
  const [sandbox, production] = ports
  if (worker) return [`- { name: production${worker.isSingleton ? ", strategy: recreate" : ""} }`]
  const placement = singleton ? ", strategy: recreate" : isStatic({ start }) ? "" : ", sticky: sessions"
  const forwarded = paths.map((path) => {
    const other = name(applicationBehind(app, sibling))
    return `${path.prefix}: ${path.strip ? `{ app: ${other}, strip: true }` : other}`
  })
  const keys = `${readsForwardedFor ? ", trustedProxies: []" : ""}${placement}${paths.length > 0 ? `, paths: { ${forwarded.join(", ")} }` : ""}`
  return [
    paths.length > 0 && `# paths: from ${commented(union(paths.map(({ file }) => file)).join(" and "))}.`,
    readsForwardedFor &&
      "# Clients cannot choose their address. Behind a load balancer or CDN, list it in trustedProxies.",
    singleton && `# One instance at a time, because ${commented(singleton.because)}.`,
    sharesDatabase(described) && "# No sandbox, because it would use production's database.",
    hasSandbox(described) && `- { name: sandbox, listen: ${sandbox}${keys} }`,
    `- { name: production, ${host ? `host: ${quoted(host)}, ` : ""}listen: ${production}, size: ${singleton ? 1 : 2}${keys} }   # add gate: button to require an approval`,
  ]
}

function processLine({ start, isSingleton, ...type }: ProcessType): string {
  return `${name(type.name)}: ${isSingleton ? `{ start: ${quoted(start)}, strategy: recreate }` : quoted(start)}`
}

export const section = (key: string, lines: Lines, comment?: string): Lines =>
  lines.some(Boolean)
    ? [`${key}:${comment ? `   # ${comment}` : ""}`, ...lines.map((line) => line && `  ${line}`)]
    : []

const list = (key: string, values: readonly string[] | undefined, comment: string): string | undefined =>
  values?.length ? `${key}: [${values.map(quoted).join(", ")}]   # ${comment}` : undefined

export const name = (text: string): string => (isPlain(text) ? text : quoted(text))

/** Whether YAML reads a name without quotes as itself: it takes `null` and `true` for other values. */
const isPlain = (name: string): boolean => /^[a-z][a-z0-9-]*$/.test(name) && parse(name) === name

const quoted = (text: string): string => JSON.stringify(text)
export const entryLine = ([key, value]: readonly [string, string]): string =>
  `${parse(key) === key ? key : quoted(key)}: ${quoted(value)}`
const entryLines = (env: Plan["env"]): readonly string[] => Object.entries(env).map(entryLine)

/** Builds have no network by default; a build that clearly downloads packages gets it explicitly. */
const needsNetwork = (build: string): boolean =>
  /\b(npm (ci|i|install)|yarn|pnpm|bun|pip|poetry|uv|cargo|go|mvnw?|gradlew?|bundle|composer)\b/.test(build)
