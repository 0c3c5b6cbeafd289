import { parse } from "yaml"
import { shellPath } from "../../core/model/shell.ts"
import type { ServiceName } from "../../services/engines.ts"
import { type Guess, isImage, isStatic, type ProcessType } from "./guess.ts"
import { isHealthRoute } from "./routes.ts"
import { declarationsOf, withoutDeclaredVariables } from "./variables/declarations.ts"

/** The keys that do not depend on how the project runs. */
export type Settings = {
  readonly app: string
  readonly test: string | undefined
  readonly browser?: boolean | undefined
  readonly config?: "env" | undefined
  readonly copiesData?: boolean | undefined
  readonly notCopiedBecause?: string | undefined
  readonly keepFor?: string | undefined
  /** The engine of a declared service, with its version. */
  readonly engineFor?: ((family: ServiceName) => string) | undefined
  /** The listen ports of the sandbox and of production. */
  readonly ports: readonly [number, number]
}

export type Described = Omit<Guess, "by" | "notes"> & Settings

type Lines = readonly (string | false | undefined)[]

/** The text of a first immunity.yaml. */
export function pipelineFile(given: Described): string {
  const described = withoutDeclaredVariables(given)
  const { app, start, release, processes = [], buildConfig, test, browser, worker, drift } = described
  const steps = [described.build ?? [], described.afterBuild ?? []].flat()
  const build = steps.join(" && ")
  const dockerfile = typeof start === "object" && "dockerfile" in start ? start.dockerfile : undefined
  const command = (text: string): string => quoted(withExports(described, text))
  const lines: Lines = [
    "version: 1",
    `app: ${name(app)}`,
    ...section("build", [
      described.root && `root: ${described.root}   # all commands and paths are relative to this folder`,
      steps.length > 0 && `command: ${quoted(build)}`,
      dockerfile && `dockerfile: ${dockerfile}`,
      (dockerfile || needsNetwork(build)) && "network: allowed",
      entries(described.buildEnv ?? {}) && `env: { ${entries(described.buildEnv ?? {})} }`,
      list("config", buildConfig, "configuration keys that the build receives"),
    ]),
    typeof start === "string"
      ? `start: ${command(start)}${worker ? "" : "   # gets PORT"}`
      : "static" in start && `static: ${quoted(start.static)}`,
    ...section("release", [
      release !== undefined && `run: ${command(release)}   # runs once per region before instances start`,
      release !== undefined &&
        described.copiesData &&
        "copy: true   # tries it on a copy of the data first, and keeps a snapshot from before each migration",
      release !== undefined &&
        described.notCopiedBecause &&
        `# No copy: true, because ${described.notCopiedBecause}.`,
    ]),
    ...section(
      "processes",
      processes.map((type) => processLine({ ...type, start: withExports(described, type.start) })),
    ),
    ...section("services", serviceLines(described)),
    ...section("run", runLines(described)),
    described.singleton &&
      "metrics: { list: { error_rate: { max: 5% } } }   # without a baseline, this limit stops a bad release",
    drift && `drift: ${drift}`,
    test !== undefined && `test: ${quoted(test)}   # gets IMMUNITY_URL, the address of the new instances`,
    browser && "browser: { pages: [/] }   # loaded in headless Chromium before a release receives traffic",
    ...exploreLines(described),
    !worker &&
      !described.singleton &&
      "responses: { rehearse: true }   # safe GET requests compare each release with the previous one before users do",
    ...section("regions", regionLines(described)),
  ]
  return `${lines.filter(Boolean).join("\n")}\n`
}

function withExports({ exports = {}, folder }: Pick<Guess, "exports" | "folder">, own: string): string {
  const command = folder === undefined ? own : `cd ${shellPath(folder)} && ${own}`
  const assignments = Object.entries(exports).map(([variable, code]) => `${variable}=${code}`)
  return assignments.length === 0 ? command : `export ${assignments.join(" ")}; ${command}`
}

function serviceLines({ engineFor = (family) => family, ...found }: Described): Lines {
  return declarationsOf(found).flatMap(({ name, family, variables, isUsual }) =>
    isUsual
      ? `${name}: ${engineFor(family)}   # one for each region; sets ${Object.keys(variables)}`
      : section(name, [
          `engine: ${engineFor(family)}   # one for each region`,
          ...section("variables", entryLines(variables)),
        ]),
  )
}

function runLines(described: Described): Lines {
  const { start, health, healthHost, worker, singleton, env, config, keepFor, data, writable } = described
  const isDefault = health === undefined || (health === "/healthz" && !isImage({ start }))
  // An ordinary page costs more than a health route, and may create a session each time.
  const isPage = health !== undefined && !isHealthRoute(health)
  const check = entries({
    ...(!isDefault && { path: health }),
    ...(healthHost && { host: healthHost }),
    ...(isPage && { every: "5s" }),
  })
  return [
    worker ? "health: none" : check && `health: { ${check} }`,
    entries(env) && `env: { ${entries(env)} }`,
    config && `config: ${config}   # configuration and secrets are environment variables`,
    list("data", data, "persists across releases"),
    list("writable", writable, "private to each instance"),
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
  ].filter(Boolean)
  return lines.length === 0
    ? [`explore: true   ${comment}`]
    : [`explore:   ${comment}`, ...lines.map((line) => `  ${line}`)]
}

function regionLines({
  ports: [sandbox, production],
  start,
  worker,
  singleton,
  readsForwardedFor,
  services = [],
}: Described): Lines {
  if (worker) return [`- { name: production${worker.isSingleton ? ", strategy: recreate" : ""} }`]
  const sharesDatabase = services.some(({ fixedIn }) => fixedIn !== undefined)
  const placement = singleton ? ", strategy: recreate" : isStatic({ start }) ? "" : ", sticky: sessions"
  const keys = `${readsForwardedFor ? ", trustedProxies: []" : ""}${placement}`
  return [
    readsForwardedFor &&
      "# Clients cannot choose their address. Behind a load balancer or CDN, list it in trustedProxies.",
    singleton && `# One instance at a time, because ${singleton.because.replaceAll(/[^ -~]/g, "?")}.`,
    sharesDatabase && "# No sandbox, because it would use production's database.",
    singleton?.scope !== "server" && !sharesDatabase && `- { name: sandbox, listen: ${sandbox}${keys} }`,
    `- { name: production, listen: ${production}, size: ${singleton ? 1 : 2}${keys} }   # add gate: button to require an approval`,
  ]
}

const processLine = (type: ProcessType): string =>
  `${name(type.name)}: ${type.isSingleton ? `{ start: ${quoted(type.start)}, strategy: recreate }` : quoted(type.start)}`

const section = (key: string, lines: Lines): Lines =>
  lines.some(Boolean) ? [`${key}:`, ...lines.map((line) => line && `  ${line}`)] : []

const list = (key: string, values: readonly string[] | undefined, comment: string): string | undefined =>
  values?.length ? `${key}: [${values.map(quoted).join(", ")}]   # ${comment}` : undefined

const name = (text: string): string => (isPlain(text) ? text : quoted(text))

/** Whether YAML reads a name without quotes as itself: it takes `null` and `true` for other values. */
const isPlain = (name: string): boolean => /^[a-z][a-z0-9-]*$/.test(name) && parse(name) === name

const quoted = (text: string): string => JSON.stringify(text)
const entryLines = (env: Guess["env"]): readonly string[] =>
  Object.entries(env).map(([name, value]) => `${name}: ${quoted(value)}`)
const entries = (env: Guess["env"]): string => entryLines(env).join(", ")

/** Builds have no network by default; a build that clearly downloads packages gets it explicitly. */
const needsNetwork = (build: string): boolean =>
  /\b(npm (ci|i|install)|yarn|pnpm|bun|pip|poetry|uv|cargo|go|mvnw?|gradlew?|bundle|composer)\b/.test(build)
