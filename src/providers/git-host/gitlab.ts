import { gitlabChecks } from "./checks.ts"
import type { GitHostKind } from "./git-host.ts"
import { isSame } from "./signature.ts"

const states = { pending: "running", success: "success", failure: "failed", error: "canceled" } as const
const waitingStates = { queued: "pending", halted: "failed" } as const

type Deployment = { readonly id: number; readonly sha: string }

type Payload = {
  readonly object_kind?: string
  readonly object_attributes?: {
    readonly iid: number
    readonly state: string
    readonly target_branch: string
    readonly last_commit: { readonly id: string }
  }
}

/** GitLab, at `https://gitlab.example.com/api/v4/projects/GROUP%2FNAME`. */
export const gitlab: GitHostKind = {
  headers: (token) => ({ "private-token": token }),
  status: ({ state, waiting, context, description }, url) => ({
    state: waiting ? waitingStates[waiting] : states[state],
    name: context,
    description,
    target_url: url,
  }),
  // A status cannot change to the state that it has.
  isKnown: (status, response) => status === 400 && response.includes("Cannot transition status"),
  async deploy(api, { commit, state, deployment }) {
    const { environment, branch: ref } = deployment
    // The name of the tag is not known here.
    if (ref.startsWith("refs/tags/")) return
    const query = new URLSearchParams({ environment, order_by: "id", sort: "desc" })
    const all = await api.call<readonly Deployment[]>("GET", `deployments?${query}`)
    const known = all.find(({ sha }) => sha === commit)
    const status = states[state]
    if (known) await api.call("PUT", `deployments/${known.id}`, { status })
    else await api.call("POST", "deployments", { environment, sha: commit, ref, tag: false, status })
  },
  webhook: (url, secret) => ({
    url,
    token: secret,
    push_events: true,
    merge_requests_events: true,
    enable_ssl_verification: true,
  }),
  change: "PUT",
  isSigned: (headers, _body, secret) => isSame(headers["x-gitlab-token"], secret),
  eventOf(payload) {
    const { object_kind, object_attributes: request } = payload as Payload
    if (object_kind !== "merge_request" || request?.state !== "opened") return { kind: "news" }
    const { iid: number, target_branch: into, last_commit } = request
    return { kind: "merge-request", number, into, head: last_commit.id }
  },
  file: (path, commit) => `repository/files/${encodeURIComponent(path)}/raw?ref=${commit}`,
  checks: gitlabChecks,
  comments: (number) => `merge_requests/${number}/notes?sort=asc&per_page=100`,
  ownComment: (number, comment) => `merge_requests/${number}/notes/${comment}`,
}
