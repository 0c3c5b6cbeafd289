import { existsSync, readFileSync } from "node:fs"
import { dirname, join } from "node:path"
import type { Command, CommandOptions } from "commander"
import { decodeText } from "../../api/contract/decode-text.ts"
import { Client, serverUrl } from "../../lib/api-client.ts"
import { exit, Stop } from "../../lib/exit.ts"

/** Options of every command that calls a server. */
export type Common = { readonly server?: string; readonly json?: boolean }

export const client = (options: Common): Client => new Client(serverUrl(options.server))

export const base = (
  program: Command,
  name: string,
  description: string,
  options?: CommandOptions,
): Command =>
  program
    .command(name, options)
    .description(description)
    .option("--server <url>", "the control plane's URL")
    .option("--json", "print JSON")

/** Parses `papi#7`, or `#7` with the application from the nearest immunity.yaml. */
export function split(target: string): { readonly app: string; readonly number: string } {
  const found = /^(?:([a-z][a-z0-9-]*))?#(\d+)$/.exec(target)
  if (!found?.[2])
    throw new Stop(exit.usage, `"${target}" does not name a rollout; use APP#NUMBER, such as shop#7`)
  return { app: appName(found[1]), number: found[2] }
}

/** The application of the nearest immunity.yaml, when none is named. */
export function appName(given: string | undefined): string {
  if (given) return given
  for (let folder = process.cwd(); ; folder = dirname(folder)) {
    const file = process.env.IMMUNITY_CONFIG ?? join(folder, "immunity.yaml")
    if (existsSync(file)) {
      const found = parseYaml(decodeText(readFileSync(file))) as { app?: unknown } | undefined
      if (typeof found?.app === "string") return found.app
    }
    if (existsSync(join(folder, ".git")) || dirname(folder) === folder) {
      throw new Stop(
        exit.usage,
        "specify an application, or run this in the folder that contains its immunity.yaml",
      )
    }
  }
}

/** Loads the parser on demand: it has 70 modules, and a command that names its application does not need it. */
function parseYaml(text: string): unknown {
  const require = process.getBuiltinModule("node:module").createRequire(import.meta.url)
  return (require("yaml") as typeof import("yaml")).parse(text)
}
