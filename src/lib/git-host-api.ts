type GitHostKind = "github" | "gitlab" | "gitea"

const hosted = new Map<string, GitHostKind>([
  ["github.com", "github"],
  ["gitlab.com", "gitlab"],
])

/** Undefined for a self-hosted server, whose URL does not reveal its software. */
export const hostedKindOf = (httpsUrl: string): GitHostKind | undefined => hosted.get(new URL(httpsUrl).host)

/** The API URL of the repository with this clone URL, which is the form in which its token is stored. */
export function apiUrlOf(httpsUrl: string, kind: GitHostKind, token: string): string {
  const { host, pathname } = new URL(httpsUrl)
  const path = pathname.replace(/^\/|(\.git)?\/?$/g, "")
  const locations = {
    github: host === "github.com" ? `api.github.com/repos/${path}` : `${host}/api/v3/repos/${path}`,
    gitlab: `${host}/api/v4/projects/${encodeURIComponent(path)}`,
    gitea: `${host}/api/v1/repos/${path}`,
  }
  return `https://${encodeURIComponent(token)}@${locations[kind]}`
}
