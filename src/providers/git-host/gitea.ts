import { giteaChecks } from "./checks.ts"
import type { GitHostKind } from "./git-host.ts"
import { escaped, github } from "./github.ts"
import { hasHmac } from "./signature.ts"

/** Gitea and Forgejo, at `https://git.example.com/api/v1/repos/OWNER/NAME`. */
export const gitea: GitHostKind = {
  ...github,
  headers: (token) => ({ authorization: `token ${token}` }),
  deploy: undefined,
  webhook: (url, secret) => ({
    type: "gitea",
    active: true,
    events: ["push", "pull_request", "pull_request_sync"],
    config: { url, secret, content_type: "json" },
  }),
  isSigned: (headers, body, secret) => hasHmac(headers["x-gitea-signature"], body, secret),
  file: (path, commit) => `raw/${escaped(path)}?ref=${commit}`,
  checks: giteaChecks,
  comments: (number) => `issues/${number}/comments`,
}
