import { createServer, type IncomingHttpHeaders } from "node:http"
import type { AddressInfo } from "node:net"
import { text } from "node:stream/consumers"
import { afterAll, beforeAll, beforeEach, describe, expect, it } from "vitest"
import type { CommitStatus } from "../../ports/commit-status.ts"
import { DeliveryRejected, type OutboundNotification } from "../../ports/notifier.ts"
import { channels } from "./index.ts"

type ReceivedRequest = {
  readonly method: string | undefined
  readonly path: string
  readonly headers: IncomingHttpHeaders
  readonly body: Readonly<Record<string, string>>
}
type Reply = readonly [status: number, body?: object]

const commit = "7be2d4e".padEnd(40, "0")
const token = "s3cret/token"

/** The responses that the documentation of each Git host names. A mock of a repository with one commit. */
const gitHosts: Readonly<Record<string, (request: ReceivedRequest) => Reply>> = {
  /** https://docs.github.com/rest/commits/statuses#create-a-commit-status */
  github({ path, headers, body }) {
    if (headers.authorization !== `Bearer ${token}`) return [401]
    if (!path.startsWith("/repos/ana/papi/statuses/")) return [404]
    const isValid = ["error", "failure", "pending", "success"].includes(body.state ?? "")
    return path.endsWith(commit) && isValid && (body.description?.length ?? 0) <= 140 ? [201] : [422]
  },
  /** https://docs.gitlab.com/api/commits/#set-commit-pipeline-status */
  gitlab({ path, headers, body }) {
    if (headers["private-token"] !== token) return [401]
    if (path !== `/api/v4/projects/ana%2Fpapi/statuses/${commit}`) return [404]
    if (!["pending", "running", "success", "failed", "canceled"].includes(body.state ?? "")) return [400]
    const before = shown.get(body.name ?? "")
    return before === "running" && body.state === "running"
      ? [400, { message: 'Cannot transition status via :run from :running (Reason(s): Status "run")' }]
      : [201]
  },
  /** https://docs.gitea.com/development/api-usage, and CreateStatusOption in the API's description. */
  gitea({ path, headers, body }) {
    if (headers.authorization !== `token ${token}`) return [401]
    if (path !== `/api/v1/repos/ana/papi/statuses/${commit}`) return [404]
    return ["pending", "success", "error", "failure", "warning"].includes(body.state ?? "") ? [201] : [400]
  },
}
const addresses: Readonly<Record<string, string>> = {
  github: "/repos/ana/papi",
  gitlab: "/api/v4/projects/ana%2Fpapi",
  gitea: "/api/v1/repos/ana/papi/",
}

/** The states in the repository, by context. */
const shown = new Map<string, string>()
const requests: ReceivedRequest[] = []
let gitHost = "github"

/**
 * https://docs.github.com/rest/deployments and https://docs.gitlab.com/api/deployments: found by commit and
 * environment, created once, then changed.
 */
function deployments({ method, path, body }: ReceivedRequest): Reply {
  if (!deployed) return [403, {}]
  const { environment = "", state = "", status = "" } = body
  const wanted = new URL(path, "http://localhost").searchParams.get("environment") ?? ""
  if (method === "GET") return [200, deployed.has(wanted) ? [{ id: 7, sha: commit }] : []]
  if (/deployments$/.test(path)) {
    if (deployed.has(environment)) return [400, {}]
    deployed.set(environment, status ? [status] : [])
    return [201, { id: 7 }]
  }
  for (const states of deployed.values()) states.push(state || status)
  return [path.endsWith("/deployments/7/statuses") || method === "PUT" ? 201 : 404, {}]
}
/** Deployments by environment, with their states; none: the token has no right to them. */
let deployed: Map<string, string[]> | undefined
const server = createServer(async (request, response) => {
  const written = await text(request)
  const body = JSON.parse(written || "{}") as ReceivedRequest["body"]
  const one = { method: request.method, path: request.url ?? "", headers: request.headers, body }
  const json = { "content-type": "application/json" }
  if (one.path.includes("/deployments")) {
    const [code, result] = deployments(one)
    response.writeHead(code, json).end(JSON.stringify(result))
    return
  }
  requests.push(one)
  const [status, reply = {}] = request.method === "POST" ? (gitHosts[gitHost]?.(one) ?? [500]) : [405]
  if (status === 201) shown.set(body.name ?? body.context ?? "", body.state ?? "")
  response.writeHead(status, json).end(JSON.stringify(reply))
})
beforeAll(() => new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve)))
afterAll(() => server.close())
beforeEach(() => {
  shown.clear()
  deployed = undefined
  requests.length = 0
})

function send(state: CommitStatus["state"], more: Partial<CommitStatus> = {}, key = token): Promise<void> {
  const { port } = server.address() as AddressInfo
  const address = `http://${encodeURIComponent(key)}@127.0.0.1:${port}${addresses[gitHost]}`
  const data = { commit, context: "immunity/papi/prod4", state, description: "in progress", ...more }
  const notice: OutboundNotification = {
    to: "my-forge",
    channel: gitHost,
    id: "1",
    at: 0,
    app: "papi",
    type: "rollout-started",
    text: "",
    page: "/a/papi/r/7",
    data,
  }
  const options = { addressOf: () => address, publicUrl: () => "https://immunity.example" }
  return channels(options).send(notice, new AbortController().signal)
}

const failure = (sent: Promise<void>): Promise<unknown> => sent.then(() => undefined).catch((error) => error)

describe.each(Object.keys(gitHosts))("a commit status for %s", (name) => {
  beforeEach(() => {
    gitHost = name
  })

  it("has each state, a link to the rollout, and a description of a length that the Git host takes", async () => {
    for (const state of ["pending", "success", "failure", "error"] as const)
      await send(state, { context: `immunity/papi/${state}`, description: "x".repeat(500) })
    const words = name === "gitlab" ? ["running", "success", "failed", "canceled"] : undefined
    expect([...shown.values()]).toEqual(words ?? ["pending", "success", "failure", "error"])
    expect(requests[0]?.body).toMatchObject({
      target_url: "https://immunity.example/a/papi/r/7",
      description: `${"x".repeat(139)}…`,
    })
  })

  it("may come twice, after a lost response", async () => {
    await send("pending")
    await send("pending")
    await send("success")
    expect([...shown.values()]).toEqual(["success"])
  })

  it("is dropped for an unknown commit and retried for an invalid token", async () => {
    const unknown = await failure(send("pending", { commit: "0".repeat(40) }))
    expect(unknown).toBeInstanceOf(DeliveryRejected)
    expect(unknown).toMatchObject({ again: "never" })
    const refused = await failure(send("pending", {}, "wrong"))
    expect(refused).not.toBeInstanceOf(DeliveryRejected)
    expect(refused).toMatchObject({ message: "the webhook my-forge returned HTTP 401" })
  })
})

describe.each(["github", "gitlab"])("a deployment at %s", (name) => {
  const deployment = { environment: "papi/prod4", branch: "main", production: true }

  it("follows the rollout in its environment", async () => {
    gitHost = name
    deployed = new Map()
    await send("pending", { deployment })
    await send("success", { deployment })
    await send("failure", { deployment })
    const words = name === "github" ? ["in_progress", "success", "failure"] : ["running", "success", "failed"]
    expect([...deployed]).toEqual([["papi/prod4", words]])
  })

  it("is left out where the token may only write statuses", async () => {
    gitHost = name
    await send("success", { deployment })
    expect([...shown.values()]).toEqual(["success"])
  })
})
