import type { GitHost } from "../../ports/git-host.ts"
import { gitHostAt } from "./git-host.ts"
import { gitea } from "./gitea.ts"
import { github } from "./github.ts"
import { gitlab } from "./gitlab.ts"

/** The Git hosts by the path of their API: one file and one line each. */
const gitHosts = [
  { path: /^\/api\/v4\/projects\/[^/]+\/?$/, name: "gitlab", kind: gitlab },
  { path: /^\/api\/v1\/repos\/[^/]+\/[^/]+\/?$/, name: "gitea", kind: gitea },
  { path: /^(\/api\/v3)?\/repos\/[^/]+\/[^/]+\/?$/, name: "github", kind: github },
] as const

/** The kind of Git host behind the address of a repository's API; undefined: none that is known. */
export const gitHostName = (address: string): string | undefined => found(address)?.name

/** `secret`: what the Git host signs its messages with. */
export function gitHost(address: string, secret: string): GitHost {
  const known = found(address)
  if (known) return gitHostAt(known.kind, address, secret)
  throw new Error("the URL is not a GitHub, GitLab, Gitea or Forgejo repository API URL")
}

/** Whether an API URL belongs to the repository with this clone URL. */
export function isApiOf(address: string, cloneUrl: string): boolean {
  if (!found(address)) return false
  const { origin, pathname } = new URL(address)
  const path = pathname.replace(/^.*?\/(repos|projects)\//, "").replaceAll(/%2F/gi, "/")
  const normalized = (url: string): string => url.replace(/(\.git)?\/?$/, "").toLowerCase()
  return (
    normalized(`${origin === "https://api.github.com" ? "https://github.com" : origin}/${path}`) ===
    normalized(cloneUrl)
  )
}

/** The HTTPS URL that a repository with this SSH URL usually has; any other URL is unchanged. */
export const httpsUrlOf = (cloneUrl: string): string =>
  cloneUrl
    .replace(/^ssh:\/\/(?:[^@/]+@)?([^:/]+)(?::\d+)?\//, "https://$1/")
    .replace(/^(?:[^@/:]+@)?([^:/]+):(?!\/\/)\/?/, "https://$1/")

const found = (address: string) => {
  const { pathname = "" } = URL.parse(address) ?? {}
  return gitHosts.find(({ path }) => path.test(pathname))
}
