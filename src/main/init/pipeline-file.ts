import { parse } from "yaml"
import type { Found } from "./found.ts"

export type Described = Pick<Found, "start" | "env" | "build" | "health"> & {
  readonly app: string
  readonly test: string | undefined
  readonly browser?: boolean | undefined
  /** The ports for users of the sandbox and of production. */
  readonly ports: readonly [number, number]
}

/** The text of a first immunity.yaml. */
export function pipelineFile({ app, start, env, build, health, test, browser, ports }: Described): string {
  const run = [
    ...(health === "/healthz" ? [] : [`health: { path: ${quoted(health)} }`]),
    ...(Object.keys(env).length === 0 ? [] : [`env: { ${entries(env)} }`]),
  ]
  return [
    "version: 1",
    `app: ${isPlain(app) ? app : quoted(app)}`,
    ...(build === undefined ? [] : [`build: { command: ${quoted(build)}${network(build)} }`]),
    `start: ${quoted(start)}   # gets PORT`,
    ...(run.length === 0 ? [] : [`run: { ${run.join(", ")} }`]),
    ...(test === undefined
      ? []
      : [`test: ${quoted(test)}   # gets IMMUNITY_URL, the address of the new instances`]),
    ...(browser
      ? ["browser: { pages: [/] }   # loaded in headless Chromium before a release receives traffic"]
      : []),
    "regions:",
    `  - { name: sandbox, listen: ${ports[0]} }`,
    `  - { name: production, listen: ${ports[1]}, size: 2 }   # gate: button asks a person first`,
    "",
  ].join("\n")
}

/** Whether YAML reads a name without quotes as itself: it takes `null` and `true` for other values. */
const isPlain = (name: string): boolean => /^[a-z][a-z0-9-]*$/.test(name) && parse(name) === name

const quoted = (text: string): string => JSON.stringify(text)
const entries = (env: Found["env"]): string =>
  Object.entries(env)
    .map(([name, value]) => `${name}: ${quoted(value)}`)
    .join(", ")

/** Builds have no network by default; a build that clearly downloads packages gets it explicitly. */
const network = (build: string): string =>
  /\b(npm (ci|i|install)|yarn|pnpm|bun|pip|poetry|uv|cargo|go|mvn|gradle|bundle|composer)\b/.test(build)
    ? ", network: allowed"
    : ""
