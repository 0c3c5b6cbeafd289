import { exit, Stop } from "../lib/exit.ts"
import type { GitHost } from "../ports/git-host.ts"
import { gitHost, gitHostName, httpsUrlOf, isApiOf } from "../providers/git-host/index.ts"
import { identifyApp } from "./app-names.ts"
import { type Folders, foldersIn, webhookSecretIn } from "./folders.ts"
import { publicUrlOf } from "./public-url.ts"
import { isSecretName, readSecret, secretFromInput, secretNames, writeSecret } from "./secret-files.ts"
import { webhookAddress, webhookKey } from "./webhooks.ts"

/** The Git host that was connected for an application, until its address is removed. */
export function gitHostOf(folders: Folders, app: string): GitHost | undefined {
  const name = readSecret(folders.gitHosts, app)
  const isKnown = name !== undefined && readSecret(folders.webhooks, name) !== undefined
  return isKnown ? gitHostBehind(folders, app, name) : undefined
}

/** The stored API URL of this repository comes first, because a connection may predate a move of the repository. */
export function checksHostOf(folders: Folders, app: string, cloneUrl: string): GitHost | undefined {
  const stored = gitToken(folders, httpsUrlOf(cloneUrl))
  return stored ? gitHostBehind(folders, app, stored.name) : gitHostOf(folders, app)
}

/** The token of the stored API URL for exactly this repository, and that webhook's name. */
export function gitToken(
  { webhooks }: Folders,
  cloneUrl: string,
): { readonly name: string; readonly token: string } | undefined {
  for (const name of secretNames(webhooks)) {
    try {
      const address = readSecret(webhooks, name) ?? ""
      if (isApiOf(address, cloneUrl)) return { name, token: decodeURIComponent(new URL(address).username) }
    } catch {
      // An unreadable webhook is reported when it is used, and must not stop the polling of repositories.
    }
  }
  return undefined
}

const gitHostBehind = (folders: Folders, app: string, name: string): GitHost =>
  gitHost(webhookAddress(folders, name), webhookKey(webhookSecretIn(folders), `forge ${app}`))

export async function connectGitHost(
  app: string,
  name: string,
  { dir, url }: { readonly dir: string; readonly url: string },
): Promise<void> {
  if (!isSecretName(app))
    throw new Stop(
      exit.usage,
      `"${app}" is not a valid application name; list applications with: immunity ls`,
    )
  const folders = foldersIn(dir)
  const identifier = identifyApp(dir, app)
  const here = `${publicUrlOf(url, "--url")}/webhooks/${identifier}`
  const known = readSecret(folders.webhooks, name)
  const address =
    known ??
    secretFromInput(name, "the repository's API URL", `immunity webhook connect ${app} ${name} --url ${url}`)
  const kind = gitHostName(address)
  if (kind === undefined)
    throw new Stop(
      exit.usage,
      `${known === undefined ? "standard input" : `the webhook ${name}`} must contain a repository's API URL, such as https://TOKEN@api.github.com/repos/OWNER/NAME; see docs/deploy/git-hosts.md`,
    )
  if (known === undefined) writeSecret(folders.webhooks, name, address)
  await gitHostBehind(folders, identifier, name)
    .connect(here, AbortSignal.timeout(20_000))
    .catch((error: Error) => {
      throw new Stop(exit.broken, error.message)
    })
  writeSecret(folders.gitHosts, identifier, name)
  process.stdout.write(
    `${kind} now sends push and merge request events to ${here}. To report commit statuses, add to immunity.yaml: notify: [{ ${kind}: ${name} }]\n`,
  )
}
