import { once } from "node:events"
import { createServer, type Server } from "node:http"
import type { AddressInfo } from "node:net"
import { expect, it, onTestFinished } from "vitest"
import { type Proof, verify } from "../../src/engine/learning/verify.ts"
import { sleep } from "../../src/testing/wait.ts"
import { Cluster } from "../support/cluster.ts"

/**
 * A release that needs a token fails once the service that issues it says that it has expired. Both releases
 * do the same work, because a slower one would already be rolled back during its rollout.
 */
const server = (issuer: Server, needsToken: boolean) => `
import { createServer } from "node:http"
const url = "http://127.0.0.1:${(issuer.address() as AddressInfo).port}/"
let token = "valid"
const refresh = async () => (token = await (await fetch(url)).text())
await refresh()
setInterval(refresh, 1000)
createServer((request, response) => {
  const isValid = !${needsToken} || token === "valid" || request.url === "/healthz"
  response.writeHead(isValid ? 200 : 500).end(isValid ? "ok" : "the token has expired")
}).listen(process.env.PORT, "127.0.0.1")
`

it("rolls back a release whose token expires after its rollout, despite a crash in mid-experiment", async () => {
  let token = "valid"
  const issuer = createServer((_, response) => response.end(token))
  await once(issuer.listen(0, "127.0.0.1"), "listening")
  const cluster = await Cluster.open(
    1,
    ([port]) => `version: 1
app: papi
start: node token.mjs
regions: [{ name: production, listen: ${port}, size: 2, bake: 0s, compare: { for: 5s, warmup: 0s } }]
`,
  )
  const traffic = setInterval(() => {
    fetch(`http://127.0.0.1:${cluster.ports[1]}/`).then(
      (response) => response.text(),
      () => undefined,
    )
  }, 50)
  onTestFinished(async () => {
    clearInterval(traffic)
    await cluster.close()
    issuer.close().closeAllConnections()
  }, 120_000)
  const first = cluster.commit("Open the shop", "none", { "token.mjs": server(issuer, false) })
  cluster.serve()
  await cluster.add()
  await cluster.climb(first, "succeeded")
  // The reference needs a whole minute that was saved before the next rollout.
  await sleep(135_000)
  const second = cluster.commit("Use a token", "none", { "token.mjs": server(issuer, true) })
  await cluster.climb(second, "succeeded")

  token = "expired"
  const started = async () => (await cluster.timeline()).find(({ type }) => type === "experiment-started")
  await cluster.until("an experiment", started, 120_000)
  cluster.kill()
  await cluster.climb(second, "rolled-back")

  const { locks } = await cluster.app()
  expect(locks.map(({ because }) => because)).toEqual([
    expect.stringMatching(/after its rollout: .* requests failed .* did better/),
  ])
  expect((await fetch(`http://127.0.0.1:${cluster.ports[1]}/`)).status).toBe(200)
  const proof = await cluster.call<Proof>("GET", "/v1/apps/papi/rollouts/2/proof")
  expect(proof.looks.at(-1)?.evidence).toMatchObject({ stage: "watching" })
  expect(verify(proof).differences).toEqual([])
}, 600_000)
