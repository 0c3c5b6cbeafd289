import { existsSync } from "node:fs"
import { dirname, join, relative, resolve } from "node:path"
import type { Added } from "../../api/contract/fields.ts"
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
  const local = existsSync(url) ? repositoryAt(resolve(url)) : { url }
  const folder = path === undefined ? {} : { folder: trimmed(path) }
  const added = await send<Added>(options, "add-app", { ...local, branch, tags, app, ...folder })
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

/** The repository that contains a local folder, and the folder's path in it. */
function repositoryAt(path: string): { readonly url: string; readonly folder?: string } {
  const isRoot = (dir: string) => existsSync(join(dir, ".git")) || existsSync(join(dir, "HEAD"))
  for (let dir = path; dirname(dir) !== dir; dir = dirname(dir))
    if (isRoot(dir)) return dir === path ? { url: dir } : { url: dir, folder: relative(dir, path) }
  return { url: path }
}

const trimmed = (folder: string): string => folder.replace(/^\.\//, "").replace(/\/+$/, "")
