import { existsSync } from "node:fs"
import { resolve } from "node:path"
import type { Given } from "../../api/contract/definition.ts"
import type { Added, SourceChanged } from "../../api/contract/fields.ts"
import { exit, Stop } from "../../lib/exit.ts"
import { repositoryAt } from "../../lib/local-repository.ts"
import { line, print } from "../../lib/terminal.ts"
import { consent } from "../consent.ts"
import { commands } from "./command-table.ts"
import { send } from "./declared.ts"
import type { ActionOptions } from "./follow.ts"
import type { Common } from "./target.ts"
import { textOf } from "./text-of.ts"

type Options = Common & {
  readonly name?: string
  readonly branch?: string
  readonly tags?: string
  readonly path?: string
  readonly check?: readonly string[]
}

/** Adds the application of a repository, which may be a local folder. */
export async function addApp(url: string, options: Options): Promise<void> {
  const added = await send<Added>(options, "add-app", { ...sourceIn(url, options), app: options.name })
  print(options, added, () => {
    if (added.sourceChanged)
      return line(
        `The source of ${added.app} could not be read, so it now follows this one. Everything else is kept.`,
      )
    line(`Added ${added.app}. Follow its first deployment with: immunity status ${added.app}`)
    for (const { region, treatment } of added.regions ?? []) line(`  ${region}: ${treatment}`)
    if (added.warning) line(`! nothing can be deployed yet: ${added.warning}`)
  })
}

/** `checks` is false with `--no-checks`. */
type ChangeOptions = Options & ActionOptions & { readonly url?: string; readonly checks?: boolean }

export async function changeSource(app: string, options: ChangeOptions): Promise<void> {
  if (options.checks === false && options.check)
    throw new Stop(exit.usage, "use either --check or --no-checks")
  const change = { ...sourceIn(options.url, options), ...(options.checks === false && { checks: [] }) }
  await consent(
    options,
    `change the source of ${app}`,
    commands["change-source"].consequences?.(change) ?? [],
  )
  const changed = await send<SourceChanged>(options, "change-source", {
    ...change,
    app,
    reason: options.reason,
  })
  print(options, changed, () => {
    for (const note of changed.notes) line(note)
  })
}

/** A local folder stands for the repository that contains it. */
function sourceIn(url: string | undefined, { branch, tags, path, check }: Options): Given {
  const local =
    url !== undefined && existsSync(url)
      ? (repositoryAt(resolve(url)) ?? { url: resolve(url), folder: "" })
      : undefined
  const folder = path === undefined ? local?.folder || undefined : trimmed(path)
  return { url: local?.url ?? url, branch, tags, folder, checks: check }
}

/** Pins the policy in a file. */
export async function pinPolicy(app: string, file: string, options: Common): Promise<void> {
  const done = await send(options, "pin-policy", { app, yaml: textOf(file) })
  print(options, done, () => line(`The policy is pinned. It applies from the next commit of ${app}.`))
}

const trimmed = (folder: string): string => folder.replace(/^\.\//, "").replace(/\/+$/, "") || "."
