import { createHash } from "node:crypto"
import { once } from "node:events"
import { mkdirSync, writeFileSync } from "node:fs"
import { createServer } from "node:http"
import { createServer as createSecureServer } from "node:https"
import type { AddressInfo } from "node:net"
import { dirname, join } from "node:path"
import { expect, it, onTestFinished, vi } from "vitest"
import { unitsFor } from "../../src/cli/local/service/units.ts"
import { readPolicy } from "../../src/config/read-policy.ts"
import { foldersIn } from "../../src/installation/folders.ts"
import { gitToken } from "../../src/installation/git-hosts.ts"
import { writeSecret } from "../../src/installation/secret-files.ts"
import type { GitHost } from "../../src/ports/git-host.ts"
import { pullImage } from "../../src/providers/containers/registry.ts"
import { readFromRegistry } from "../../src/providers/containers/registry-client.ts"
import { gitlab } from "../../src/providers/git-host/gitlab.ts"
import { isApiOf } from "../../src/providers/git-host/index.ts"
import { gitSource } from "../../src/providers/source/git.ts"
import { acmeFiles } from "../../src/router/acme/account.ts"
import { Orders } from "../../src/router/acme/orders.ts"
import { CoreWorld } from "../../src/testing/core-world.ts"
import { testFolder } from "../../src/testing/folders.ts"
import { serveForTest } from "../../src/testing/http-server.ts"
import { until } from "../../src/testing/wait.ts"
import { apiAlone } from "../support/api-alone.ts"
import { localhostIdentity } from "../support/localhost-identity.ts"

const { signal } = new AbortController()

it("reads a private HTTPS repository with the token that is stored for it", async () => {
  const [dir, identity, commit] = [testFolder(), await localhostIdentity(), "a".repeat(40)]
  const server = createSecureServer(identity, ({ headers, url }, response) => {
    if (headers.authorization !== `Basic ${btoa("x-access-token:t0ken")}`)
      return response.writeHead(401, { "www-authenticate": "Basic" }).end()
    return response.end(url?.endsWith("HEAD") ? "ref: refs/heads/main\n" : `${commit}\trefs/heads/main\n`)
  }).listen(0, "127.0.0.1")
  await once(server, "listening")
  onTestFinished(() => {
    server.close()
    vi.unstubAllEnvs()
  })
  writeFileSync(join(dir, "ca.pem"), identity.cert)
  vi.stubEnv("GIT_SSL_CAINFO", join(dir, "ca.pem"))
  vi.stubEnv("no_proxy", "localhost")
  const [host, folders] = [`localhost:${(server.address() as AddressInfo).port}`, foldersIn(dir)]
  writeSecret(folders.webhooks, "repo", `https://t0ken@${host}/api/v4/projects/team%2Fshop`)
  const source = gitSource({ dir, tokenOf: (url) => gitToken(folders, url) })
  const head = (name: string) =>
    source.head({ url: `https://${host}/team/${name}.git`, branch: "main" }, signal)
  expect(await head("shop")).toBe(commit)
  await expect(head("other")).rejects.toThrow("could not read Username")
  expect(
    ["github.com", "example.com"].map((site) =>
      isApiOf("https://t@api.github.com/repos/a/b", `https://${site}/a/b`),
    ),
  ).toEqual([true, false])
})

it("gives GitLab distinct states for a queued, running and halted rollout", () => {
  const status = { commit: "a", context: "c", description: "", state: "pending" } as const
  expect(
    (["queued", undefined, "halted"] as const).map((waiting) => gitlab.status({ ...status, waiting }, "")),
  ).toMatchObject([{ state: "pending" }, { state: "running" }, { state: "failed" }])
})

it("accepts a merge request event although the Git host's token has expired", async () => {
  const world = new CoreWorld()
  const file = vi.fn().mockRejectedValue(new Error("HTTP 401"))
  const host = { read: () => ({ kind: "merge-request", into: world.state.source.branch }), file }
  const { api } = await apiAlone(world, { gitHostOf: () => host as unknown as GitHost })
  expect((await api.inject({ method: "POST", url: "/webhooks/papi", body: {} })).statusCode).toBe(202)
  expect(file).toHaveBeenCalled()
})

it("retries a registry that is rate limited or unavailable, also through the container engine", async () => {
  const statuses = [429, 503]
  const host = await serveForTest((_, response) =>
    response.writeHead(statuses.shift() ?? 200, { "retry-after": "0.01" }).end("{}"),
  )
  const [repository, digest] = [
    `${host}/shop`,
    `sha256:${createHash("sha256").update("{}").digest("hex")}` as const,
  ]
  expect(await readFromRegistry({ repository, kind: "manifests", digest }, undefined, signal)).toEqual({})
  const errors = ["toomanyrequests: pull rate limit", "manifest unknown"]
  const socket = join(testFolder(), "engine")
  const engine = createServer(({ method }, response) =>
    response.end(JSON.stringify(method === "POST" ? { error: errors.shift() } : {})),
  ).listen(socket)
  onTestFinished(() => void engine.close())
  await expect(pullImage(socket, { repository, manifest: digest }, undefined, signal)).rejects.toThrow(
    "manifest unknown",
  )
})

it("gives each systemd unit its own environment file", () => {
  const units = unitsFor({
    program: "immunity",
    dir: "/data",
    port: "1",
    listen: [],
    serveFlags: [],
    agentFlags: [],
    user: false,
    joined: false,
  })
  expect([...units.values()].join().match(/(?<=EnvironmentFile=-.etc.immunity.).*/g)).toEqual([
    "router.env",
    "agent.env",
    "env",
  ])
})

it("reports the rate limit of a certificate authority and waits until it ends", async () => {
  const host = await serveForTest((_, response) =>
    response.writeHead(429, { "retry-after": "86400" }).end("too many certificates"),
  )
  const dir = testFolder()
  const { account } = acmeFiles(dir)
  mkdirSync(dirname(account), { recursive: true })
  writeFileSync(account, JSON.stringify({ directory: `http://${host}`, mail: "team@example.com" }))
  const orders = new Orders(dir, () => undefined)
  await orders.refresh()
  orders.begin(["shop.example.com"], false)
  const { because, nextAt } = await until("the refusal", async () => orders.failureOf("shop.example.com"))
  expect(because).toContain("too many certificates")
  expect(nextAt).toBeGreaterThan(Date.now() + 23 * 3_600_000)
})

it("polls Graphite once per minute, allows New Relic's Metric data, and warns about short steps", () => {
  const text = `version: 1
app: shop
start: node server.js
regions: [{ name: production, listen: 8000, compare: { for: 1m } }]
metrics:
  sources:
    carbon: { type: graphite, url: "http://graphite", delay: 30s, key: carbon, tenant: a }
    nr: { type: newrelic, url: "http://newrelic", account: 1, key: nr }
  list:
    queue: { source: carbon, query: "shop.\${instance}.queue" }
    orders: { source: nr, kind: events, query: "SELECT sum(n) FROM Metric WHERE i IN (\${instance}) FACET i" }
`
  const read = readPolicy(text, { file: "immunity.yaml" })
  if ("problems" in read) throw new Error(JSON.stringify(read.problems))
  expect(read.policy.metrics.find(({ name }) => name === "queue")?.source).toMatchObject({
    every: 60_000,
    delay: 30_000,
    key: "carbon",
    tenant: "a",
  })
  expect(read.warnings.map(({ message }) => message).join()).toContain("queue arrives up to 150s late")
})
