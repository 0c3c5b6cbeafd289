import { chmodSync, writeFileSync } from "node:fs"
import { createServer, type RequestListener } from "node:http"
import type { AddressInfo } from "node:net"
import { join } from "node:path"
import { Type } from "typebox"
import { expect, it, onTestFinished } from "vitest"
import { testFolder } from "../../../testing/folders.ts"
import { systemClock } from "../../clock/system.ts"
import { openAccess } from "./access.ts"
import { clusterApi } from "./api.ts"
import { ObjectCache } from "./object-cache.ts"
import { type OutputState, PodOutput } from "./pod-output.ts"

const signal = AbortSignal.timeout(120_000)
const pods = { method: "GET", path: "pods", signal } as const

async function apiOver(listener: RequestListener, user: object = {}, folder = testFolder()) {
  const server = createServer(listener)
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve))
  onTestFinished(() => {
    server.closeAllConnections()
    server.close()
  })
  const kubeconfig = join(folder, "kubeconfig")
  const cluster = { server: `http://127.0.0.1:${(server.address() as AddressInfo).port}` }
  const write = (user: object) =>
    writeFileSync(
      kubeconfig,
      JSON.stringify({
        "current-context": "a",
        clusters: [{ name: "a", cluster }],
        users: [{ name: "a", user }],
        contexts: [{ name: "a", context: { cluster: "a", user: "a", namespace: "shop" } }],
      }),
    )
  write(user)
  return { api: clusterApi(await openAccess({ kubeconfig })), write }
}

const accepting =
  (token: string): RequestListener =>
  (request, response) =>
    response.writeHead(request.headers.authorization === `Bearer ${token}` ? 200 : 401).end("{}")

it("sends requests while following the logs of hundreds of pods", async () => {
  const { api } = await apiOver((request, response) => {
    if (request.url?.endsWith("/log")) response.writeHead(200).flushHeaders()
    else response.end("{}")
  })
  const logs = Array.from({ length: 300 }, (_, pod) => api.open({ ...pods, path: `pods/${pod}/log` }))
  for (const log of await Promise.all(logs)) log.on("error", () => undefined)
  expect(await api.call(pods)).toEqual({})
})

it("reports expired credentials, and uses the kubeconfig once it is updated", async () => {
  const { api, write } = await apiOver(accepting("new"), { token: "old" })
  await expect(api.call(pods)).rejects.toThrow("may have expired")
  await expect(api.watch(pods, () => undefined)).rejects.toThrow("may have expired")
  write({ token: "new" })
  await api.watch(pods, () => undefined)
  expect(await api.call(pods)).toEqual({})
})

it("reads a token file again after it was rejected", async () => {
  const folder = testFolder()
  writeFileSync(join(folder, "token"), "old\n")
  const { api } = await apiOver(accepting("new"), { tokenFile: "token" }, folder)
  writeFileSync(join(folder, "token"), "new\n")
  expect(await api.call(pods)).toEqual({})
})

it("runs a credential plugin again when its token is rejected before it expires", async () => {
  const folder = testFolder()
  const plugin = join(folder, "plugin")
  const status = `{"status":{"token":"'$token'","expirationTimestamp":"2999-01-01T00:00:00Z"}}`
  writeFileSync(
    plugin,
    `#!/bin/sh\n[ -e "$0.ran" ] && token=new || token=old\n: >"$0.ran"\necho '${status}'\n`,
  )
  chmodSync(plugin, 0o700)
  const exec = { apiVersion: "client.authentication.k8s.io/v1", command: "./plugin" }
  const { api } = await apiOver(accepting("new"), { exec }, folder)
  expect(await api.call(pods)).toEqual({})
})

it.each([
  ["{", "cannot be read"],
  ["clusters: []\ncontexts: []", "has no current-context"],
  ["current-context: b", 'undefined context "b"'],
])("names the problem of the kubeconfig %j", async (text, problem) => {
  const kubeconfig = join(testFolder(), "kubeconfig")
  writeFileSync(kubeconfig, text)
  await expect(openAccess({ kubeconfig })).rejects.toThrow(problem)
})

it("reopens a log that ends while its pod runs, and writes each line once", async () => {
  const line = (n: number) => `2026-01-01T00:00:00.00000000${n}Z línea ${n}\n`
  const since: (string | null)[] = []
  let state: OutputState = "running"
  const { api } = await apiOver((request, response) => {
    since.push(new URL(request.url ?? "", "http://api").searchParams.get("sinceTime"))
    if (since.length === 3) state = "over"
    if (since.length === 2) return void response.writeHead(500).end("the node is busy")
    response.end([1, 2, 3, 4].slice(0, since.length).map(line).join(""))
  })
  const chunks: Uint8Array[] = []
  await new PodOutput(api, systemClock, () => state).output("a", (chunk) => chunks.push(chunk), signal)
  expect(Buffer.concat(chunks).toString()).toBe("línea 1\nlínea 2\nlínea 3\nlínea 4\n")
  expect(since.slice(0, 2)).toEqual([null, "2026-01-01T00:00:00.000000001Z"])
})

it("reports a watch that keeps failing, keeps its objects, and recovers", async () => {
  const pod = { metadata: { name: "web", resourceVersion: "1" } }
  let isDown = false
  const { api } = await apiOver((request, response) => {
    if (isDown) request.socket.destroy()
    else if (request.url?.includes("watch=true")) setTimeout(() => response.end(), 20)
    else response.end(JSON.stringify({ metadata: { resourceVersion: "1" }, items: [pod] }))
  })
  const ending = new AbortController()
  onTestFinished(() => ending.abort())
  const cache = ObjectCache.of(
    { api, clock: systemClock, ending: ending.signal },
    "pods",
    "a",
    Type.Unknown(),
  )
  await cache.all(signal)
  isDown = true
  await expect.poll(() => cache.problem, { timeout: 60_000 }).toContain("cannot reach the Kubernetes API")
  expect(await cache.all(signal)).toEqual([pod])
  isDown = false
  await expect.poll(() => cache.problem, { timeout: 60_000 }).toBeUndefined()
})
