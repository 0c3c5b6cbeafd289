import type { GitHostEvent } from "../../ports/git-host.ts"
import { githubChecks } from "./checks.ts"
import type { GitHostKind } from "./git-host.ts"
import { hasHmac } from "./signature.ts"

type Payload = {
  readonly comment?: object
  readonly pull_request?: {
    readonly number: number
    readonly state: string
    readonly base: { readonly ref: string }
    readonly head: { readonly sha: string }
  }
}

const states = { pending: "in_progress", success: "success", failure: "failure", error: "inactive" } as const

type Deployment = { readonly id: number }

/** Gitea's messages have the same form. */
function pullRequestIn(payload: unknown): GitHostEvent {
  const { pull_request: request, comment } = payload as Payload
  // Reacting to Immunity's own comment would loop forever.
  if (request?.state !== "open" || comment) return { kind: "news" }
  return { kind: "merge-request", number: request.number, into: request.base.ref, head: request.head.sha }
}

/** The address of a file's path, whose slashes stay. */
export const escaped = (path: string): string => path.split("/").map(encodeURIComponent).join("/")

/** GitHub, at `https://api.github.com/repos/OWNER/NAME`. */
export const github: GitHostKind = {
  headers: (token) => ({ authorization: `Bearer ${token}`, accept: "application/vnd.github+json" }),
  status: ({ state, context, description }, url) => ({ state, context, description, target_url: url }),
  async deploy(api, { commit, state, description, url, deployment }) {
    const { environment, production } = deployment
    const query = new URLSearchParams({ sha: commit, environment })
    const [known] = await api.call<readonly Deployment[]>("GET", `deployments?${query}`)
    const { id } =
      known ??
      (await api.call<Deployment>("POST", "deployments", {
        ref: commit,
        environment,
        production_environment: production,
        // The release has passed Immunity's checks, so GitHub must neither merge nor wait.
        auto_merge: false,
        required_contexts: [],
      }))
    await api.call("POST", `deployments/${id}/statuses`, { state: states[state], description, log_url: url })
  },
  webhook: (url, secret) => ({
    name: "web",
    active: true,
    events: ["push", "pull_request"],
    config: { url, secret, content_type: "json" },
  }),
  change: "PATCH",
  isSigned: (headers, body, secret) =>
    hasHmac(String(headers["x-hub-signature-256"] ?? "").replace(/^sha256=/, ""), body, secret),
  eventOf: pullRequestIn,
  file: (path, commit) => `contents/${escaped(path)}?ref=${commit}`,
  checks: githubChecks,
  comments: (number) => `issues/${number}/comments?per_page=100`,
  ownComment: (_number, comment) => `issues/comments/${comment}`,
}
