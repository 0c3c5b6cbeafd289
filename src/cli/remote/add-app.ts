import { existsSync } from "node:fs"
import { resolve } from "node:path"
import type { Added } from "../../api/contract/fields.ts"
import { repositoryAt } from "../../lib/local-repository.ts"
import { line, print } from "../../lib/terminal.ts"
import { send } from "./declared.ts"
import type { Common } from "./target.ts"
import { textOf } from "./text-of.ts"

type Options = Common & {
  readonly name?: string
  readonly branch?: string
  readonly tags?: string
  readonly path?: string
}

/** Adds the application of a repository, which may be a local folder. */
export async function addApp(url: string, options: Options): Promise<void> {
  const { name: app, branch, tags, path } = options
  const local = existsSync(url)
    ? (repositoryAt(resolve(url)) ?? { url: resolve(url), folder: "" })
    : undefined
  const folder = path === undefined ? local?.folder || undefined : trimmed(path)
  const added = await send<Added>(options, "add-app", { url: local?.url ?? url, branch, tags, app, folder })
  print(options, added, () => {
    line(`Added ${added.app}. Follow its first deployment with: immunity status ${added.app}`)
    for (const { region, treatment } of added.regions ?? []) line(`  ${region}: ${treatment}`)
    if (added.warning) line(`! nothing can be deployed yet: ${added.warning}`)
  })
}

/** Pins the policy in a file. */
export async function pinPolicy(app: string, file: string, options: Common): Promise<void> {
  const done = await send(options, "pin-policy", { app, yaml: textOf(file) })
  print(options, done, () => line(`The policy is pinned. It applies from the next commit of ${app}.`))
}

const trimmed = (folder: string): string => folder.replace(/^\.\//, "").replace(/\/+$/, "")
