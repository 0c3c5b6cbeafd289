import type { CheckRun } from "../../core/model/commit-checks.ts"
import type { CommitStatus, DeploymentStatus } from "../../ports/commit-status.ts"
import type { GitHost, GitHostEvent } from "../../ports/git-host.ts"
import { RepositoryApi } from "./repository-api.ts"

/** The ways in which Git hosts differ. Paths are relative to the address of the repository's API. */
export type GitHostKind = {
  readonly headers: (token: string) => Readonly<Record<string, string>>
  /** The body of a commit's status, which all take at `statuses/COMMIT`; `url`: the page of the rollout. */
  readonly status: (status: CommitStatus, url: string) => object
  readonly isKnown?: (status: number, response: string) => boolean
  /** Shows a commit in an environment; absent if the Git host has none. */
  readonly deploy?: ((api: RepositoryApi, status: Deployed) => Promise<unknown>) | undefined
  /** The body that creates a webhook, or changes one. */
  readonly webhook: (url: string, secret: string) => object
  /** The method that changes a webhook or a comment. */
  readonly change: "PATCH" | "PUT"
  readonly isSigned: (headers: Readonly<Record<string, unknown>>, body: Buffer, secret: string) => boolean
  readonly eventOf: (payload: unknown) => GitHostEvent
  readonly file: (path: string, commit: string) => string
  readonly checks: (api: RepositoryApi, commit: string) => Promise<readonly CheckRun[]>
  /** Oldest first. */
  readonly comments: (mergeRequest: number) => string
  readonly ownComment: (mergeRequest: number, comment: number) => string
}

/** `url`: the page of the rollout. */
export type Deployed = CommitStatus & { readonly deployment: DeploymentStatus; readonly url: string }

type Webhook = {
  readonly id: number
  readonly url?: string
  readonly config?: { readonly url?: string }
}
type Comment = { readonly id: number; readonly body?: string }

/** `address`: that of the repository's API, with the token before its host. */
export function gitHostAt(kind: GitHostKind, address: string, secret: string): GitHost {
  const apiFor = (signal: AbortSignal) => new RepositoryApi(address, kind.headers, signal)
  return {
    async connect(url, signal) {
      const api = apiFor(signal)
      const known = await api.call<readonly Webhook[]>("GET", "hooks")
      const own = known.find((webhook) => (webhook.config?.url ?? webhook.url) === url)
      const body = kind.webhook(url, secret)
      if (own) await api.call(kind.change, `hooks/${own.id}`, body)
      else await api.call("POST", "hooks", body)
    },
    read(headers, body) {
      if (!kind.isSigned(headers, body, secret)) return undefined
      try {
        return kind.eventOf(JSON.parse(body.toString()))
      } catch {
        return { kind: "news" }
      }
    },
    file: (path, commit, signal) => apiFor(signal).text(kind.file(path, commit)),
    checks: (commit, signal) => kind.checks(apiFor(signal), commit),
    async comment(mergeRequest, { mark, text, anew }, signal) {
      const api = apiFor(signal)
      const path = kind.comments(mergeRequest)
      const comments = await api.call<readonly Comment[]>("GET", path)
      const own = comments.find(({ body }) => body?.startsWith(mark))
      const body = { body: `${mark}\n${text}` }
      if (own?.body?.trimEnd() === body.body) return
      if (own) await api.call(kind.change, kind.ownComment(mergeRequest, own.id), body)
      else if (anew) await api.call("POST", path.replace(/\?.*/, ""), body)
    },
  }
}
