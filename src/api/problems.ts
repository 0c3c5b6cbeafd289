import type { Refusal } from "../core/evolve/draft.ts"

/** The documentation of one problem code. */
type ProblemDescription = {
  /** The HTTP status. */
  readonly status: number
  /** The meaning of the problem. */
  readonly means: string
  /** The remedy. */
  readonly next: string
}

/** All API error codes; `/docs/problems` is generated from this table. */
export const problems = {
  "bad-request": {
    status: 400,
    means: "The request is invalid: a field is missing, unknown or malformed.",
    next: "Correct the field named in the error detail. See /openapi.json for the request schema.",
  },
  "bad-name": {
    status: 400,
    means: "The application name is invalid.",
    next: "Use up to 40 lowercase letters, digits and hyphens, starting with a letter.",
  },
  "reason-missing": {
    status: 400,
    means: "The command requires a reason for the audit log, and sometimes a preventive action.",
    next: "Set reason (--reason), and also preventive if the error detail requires it.",
  },
  "no-token": {
    status: 401,
    means: "Authentication is required for every change, and also for reads if the server is private.",
    next: "Sign in at /login, or send Authorization: Bearer TOKEN. Get a token from immunity token create, or from the file named token in the server's data directory.",
  },
  "wrong-token": {
    status: 401,
    means: "The username or password is incorrect, or the token is invalid or has expired.",
    next: "Sign in again, create a new token, or reread the token file in the server's data directory.",
  },
  "cross-origin": {
    status: 403,
    means: "The request came from a page on another site.",
    next: "Use Immunity's web UI, the CLI, or an API client with a token.",
  },
  "not-allowed": {
    status: 403,
    means:
      "A rule forbids this command. For example, authors cannot approve their own releases, and irreversible changes cannot be rolled back.",
    next: "See the error detail for the rule and the alternatives.",
  },
  "not-found": {
    status: 404,
    means: "This URL does not exist.",
    next: "See /openapi.json for all endpoints.",
  },
  unknown: {
    status: 404,
    means: "The application, commit, rollout, region, lock or instance does not exist.",
    next: "Check the name with immunity status or GET /v1/apps.",
  },
  "unknown-app": {
    status: 404,
    means: "No application has this name.",
    next: "Add it with immunity app add URL, or check its name with immunity status.",
  },
  "unknown-rollout": {
    status: 404,
    means: "The application has no rollout with this number.",
    next: "List its rollouts in the web UI or with immunity status NAME.",
  },
  "unknown-evidence": {
    status: 404,
    means: "No evidence is stored under this hash.",
    next: "Use the hash shown in a decision. Evidence is deleted after its retention period.",
  },
  "unknown-log": {
    status: 404,
    means: "No reachable server has this log.",
    next: "Check the servers with immunity servers. Logs of stopped instances and jobs are deleted a week after their last line.",
  },
  "unknown-server": {
    status: 404,
    means: "This control plane has no server with this name.",
    next: "List servers with immunity servers, or add one with immunity servers invite.",
  },
  "wrong-phase": {
    status: 409,
    means:
      "The command conflicts with the current state: its target has finished, or another operation must finish first.",
    next: "See the error detail for the conflict, and check immunity status before you retry.",
  },
  locked: {
    status: 409,
    means: "A lock is blocking new rollouts.",
    next: "Investigate the cause, then run immunity lock release NAME --reason WHY. In an emergency, use immunity override.",
  },
  frozen: {
    status: 409,
    means: "A freeze window is blocking new rollouts.",
    next: "Wait until the window named in the error detail ends. In an emergency, use immunity override.",
  },
  "key-reused": {
    status: 422,
    means:
      "The Idempotency-Key was already used for a different request to this application. This request was not executed.",
    next: "Retry with a new Idempotency-Key. Reuse a key only to repeat the same request.",
  },
  behind: {
    status: 409,
    means:
      "The servers are running releases that are missing from the journal: the store was restored from an older backup, or the database lost writes.",
    next: "Running instances are unaffected. Restore a newer backup, or return to the journal's state with immunity resume NAME --reason WHY.",
  },
  paused: {
    status: 409,
    means: "An operator has paused the application.",
    next: "Run immunity resume NAME --reason WHY.",
  },
  quarantined: {
    status: 409,
    means: "The release is quarantined because it failed earlier.",
    next: "Push a fix, or deploy it anyway with immunity retry ROLLOUT --reason WHY.",
  },
  "no-room": {
    status: 409,
    means:
      "The control plane's disk is nearly full, so new builds and rollouts are blocked. Rollbacks work until the disk reserve is used up.",
    next: "Free disk space. Deployments resume automatically.",
  },
  "too-large": {
    status: 413,
    means: "The request body is too large.",
    next: "Send a smaller request. Measurements can be split into batches or aggregated.",
  },
  "wrong-type": {
    status: 415,
    means: "The request's content type is not supported.",
    next: "Send JSON with Content-Type: application/json. See /openapi.json for the request schema.",
  },
  "set-aside": {
    status: 409,
    means:
      "The application's journal contains an event that this version cannot read, so changes to the application are suspended.",
    next: "Start the version that wrote the event, or restore the last good backup.",
  },
  "name-taken": {
    status: 409,
    means: "The name belongs to the control plane's own server.",
    next: "Choose another name for the new server.",
  },
  "no-door": {
    status: 409,
    means: "This control plane is not configured to accept other servers.",
    next: "Restart it with --agents HOST:PORT, using an address that the servers can reach.",
  },
  removed: {
    status: 410,
    means: "The application was removed. Its instances have stopped or are stopping.",
    next: "Its history is at /a/NAME/timeline. To reuse the name, wait for the removal with immunity app remove NAME, then run immunity app add URL --name NAME.",
  },
  stale: {
    status: 412,
    means: "The artifact or the evidence has changed since you reviewed it.",
    next: "Review the rollout again, then retry.",
  },
  changed: {
    status: 412,
    means: "The application has changed since the version in If-Match.",
    next: "Fetch the application again, and retry with its new ETag.",
  },
  "invalid-policy": {
    status: 422,
    means: "The policy to pin is invalid.",
    next: "Correct the key named in the error detail. You can pin gates, autonomy, decisions and locks.",
  },
  "other-name": {
    status: 422,
    means: "The application name does not match the one in immunity.yaml.",
    next: "Pass the name from the file with --name, or change app: in the file.",
  },
  "unknown-instance": {
    status: 422,
    means: "The measurement is from an unknown instance.",
    next: "Set instance to the value of IMMUNITY_INSTANCE.",
  },
  "wrong-release": {
    status: 422,
    means: "The measurement's release is not the one that its instance runs.",
    next: "Set release to the value of IMMUNITY_RELEASE.",
  },
  "unknown-metric": {
    status: 422,
    means: "There is no push metric with this name.",
    next: "Set source: push for the metric in immunity.yaml. The error detail lists the existing push metrics.",
  },
  "wrong-shape": {
    status: 422,
    means: "The measurement's fields do not match the metric's kind.",
    next: "Send the fields named in the error detail. See docs/analysis/metrics.md for all kinds.",
  },
  "wrong-time": {
    status: 422,
    means: "The measurement's timestamp is more than 5 minutes old or in the future.",
    next: "Correct the sender's clock, or omit the timestamp.",
  },
  "too-many": {
    status: 429,
    means: "The buffer for pushed measurements is full.",
    next: "Aggregate over a few seconds instead of pushing every event.",
  },
  "too-many-tries": {
    status: 429,
    means:
      "Sign-in is rate limited after five wrong passwords within a minute for a name, or on the dashboard's domain from an address, or too many concurrent attempts.",
    next: "Wait a minute, then sign in again.",
  },
  internal: {
    status: 500,
    means: "Immunity had an internal error.",
    next: "Check the control plane's log, and run immunity doctor.",
  },
  "too-many-listeners": {
    status: 503,
    means: "The event stream has reached its connection limit.",
    next: "Close unused connections, and retry in a few seconds.",
  },
  "not-leader": {
    status: 503,
    means: "Another control plane manages this application.",
    next: "Retry in a few seconds, or send the request to that control plane.",
  },
} as const satisfies Readonly<Record<Refusal["code"], ProblemDescription>> &
  Readonly<Record<string, ProblemDescription>>

export type ProblemCode = keyof typeof problems

/** The address of a problem's documentation. */
export const problemUrl = (code: ProblemCode): string => `/docs/problems#${code}`
