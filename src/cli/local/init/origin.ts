// The repository that the working folder was cloned from: the server's access to it, and the commit of init's files.
import { spawnSync } from "node:child_process"
import { hostname } from "node:os"
import { foldersIn } from "../../../installation/folders.ts"
import { gitToken } from "../../../installation/git-hosts.ts"
import { secretNames, writeSecret } from "../../../installation/secret-files.ts"
import { exit, Stop } from "../../../lib/exit.ts"
import { apiUrlOf, hostedKindOf } from "../../../lib/git-host-api.ts"
import { line } from "../../../lib/terminal.ts"
import { httpsUrlOf } from "../../../providers/git-host/index.ts"
import { type Address, readAddress } from "../../../providers/source/git-address.ts"
import { credentialHelper, type GitResult, runGit } from "../../../providers/source/git-process.ts"
import { git } from "../../../tools/init/project.ts"
import { askChoice, askSecret, untilAccepted } from "../../prompts.ts"

/** `folder`: the working folder's path in the repository. */
export type Origin = { readonly url: string; readonly branch: string; readonly folder: string | undefined }

/** Undefined unless a branch of a clone is checked out. The URL has no credentials. */
export function originHere(): Origin | undefined {
  const url = git("remote", "get-url", "origin")?.replace(/^(https?:\/\/)[^/]*@/, "$1")
  const branch = git("branch", "--show-current")
  const folder = git("rev-parse", "--show-prefix")?.slice(0, -1) || undefined
  return url && branch ? { url, branch, folder } : undefined
}

/** An address at which the server can read the repository. It asks for a token if necessary, and stores it. */
export async function readableAddress({ url }: Origin, dir: string, app: string): Promise<Address> {
  const [folders, https] = [foldersIn(dir), httpsUrlOf(url)]
  const stored = gitToken(folders, https)
  const own = { ...readAddress(url), token: url === https ? stored?.token : undefined }
  const { code, said } = await tryReading(own)
  if (code === 0) return own
  const overHttps = { ...readAddress(https), token: stored?.token }
  if (url !== https && (await tryReading(overHttps)).code === 0) return overHttps
  const problem = `cannot read ${url} (${said})`
  if (own.protocols === "file") throw new Stop(exit.broken, `the server ${problem}`)
  line(`To deploy each push, the server needs its own access to the repository. It ${problem}.`)
  const token = await untilAccepted(async () => {
    const given = await askSecret("An access token that may read the repository (empty: stop)")
    const result = given && (await tryReading({ ...overHttps, token: given }))
    if (result && result.code !== 0) throw new Error(`that token did not work: ${result.said}`)
    return given
  })
  if (!token)
    throw new Stop(
      exit.refused,
      "the server needs a token, or an SSH key that is a deploy key of the repository",
    )
  const kind =
    hostedKindOf(https) ??
    (await askChoice(`Which software runs ${new URL(https).host}?`, {
      gitea: "Gitea or Forgejo",
      gitlab: "GitLab",
      github: "GitHub Enterprise Server",
    }))
  const name = stored?.name ?? unusedName(`${app.slice(0, 30)}-repo`, secretNames(folders.webhooks))
  writeSecret(folders.webhooks, name, apiUrlOf(https, kind, token))
  line(`The token is stored as ${name}.`)
  return { ...overHttps, token }
}

/** Like the server, it uses neither the user's Git settings nor an SSH agent, which ends with the login. */
const tryReading = (address: Address): Promise<GitResult> =>
  runGit({
    args: ["ls-remote", "--", address.url, "HEAD"],
    address,
    env: { SSH_AUTH_SOCK: undefined },
    timeoutMs: 60_000,
    limit: 2 ** 20,
    signal: new AbortController().signal,
  })

function unusedName(wanted: string, taken: readonly string[]): string {
  let name = wanted
  for (let count = 2; taken.includes(name); count++) name = `${wanted}-${count}`
  return name
}

/** Commits only these files, and pushes without force. Returns the commit. */
export function commitAndPush(files: readonly string[], { branch }: Origin, address: Address): string {
  const run = (...args: readonly string[]): boolean =>
    spawnSync("git", args, { stdio: "inherit" }).status === 0
  const author = git("config", "user.email")
    ? []
    : ["-c", "user.name=Immunity", "-c", `user.email=immunity@${hostname()}`]
  const isCommitted =
    run("add", "--force", "--", ...files) &&
    (git("status", "--porcelain", "--", ...files) === "" ||
      run(...author, "commit", "--message", "Deploy with Immunity", "--", ...files))
  if (!isCommitted) throw new Stop(exit.broken, `git could not commit ${files.join(" and ")}, as shown above`)
  const commit = git("rev-parse", "HEAD") ?? ""
  const push = ["push", "--no-follow-tags", "origin", `HEAD:refs/heads/${branch}`]
  // The server's token may be read-only. Git then asks for the user's own credentials.
  const pushWithToken = (): boolean =>
    address.token !== undefined &&
    spawnSync("git", ["-c", "credential.helper=", ...credentialHelper(address), ...push], {
      env: { ...process.env, IMMUNITY_GIT_TOKEN: address.token, GIT_TERMINAL_PROMPT: "0" },
    }).status === 0
  if (pushWithToken() || run(...push)) return commit
  throw new Stop(
    exit.broken,
    `git could not push to ${branch}. The application is added, and is deployed as soon as that branch has this commit: pull and push again, or merge it through a pull request`,
  )
}
