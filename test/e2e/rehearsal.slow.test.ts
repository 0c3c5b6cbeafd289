import { expect, it, onTestFinished } from "vitest"
import { type Proof, verify } from "../../src/engine/learning/verify.ts"
import { Cluster } from "../support/cluster.ts"

const server = (item: string) => `
import { createServer } from "node:http"
createServer((request, response) => {
  const [type, body] = request.url === "/api/item" ? ["application/json", '${item}'] : ["text/html", "<title>Shop</title><p>Hello"]
  response.writeHead(body === "fail" ? 500 : 200, { "content-type": type }).end(body)
}).listen(process.env.PORT, "127.0.0.1")
`

it("stops releases before their first user, and promotes an accepted one without waiting for traffic", async () => {
  const cluster = await Cluster.open(
    1,
    ([port]) => `version: 1
app: papi
start: node shop.mjs
responses: { rehearse: true }
regions: [{ name: production, listen: ${port}, size: 2 }]
`,
  )
  onTestFinished(async () => void (await cluster.close()), 120_000)
  const release = (subject: string, item: string) =>
    cluster.commit(subject, "none", { "shop.mjs": server(item) })
  const first = release("Open the shop", '{"name":"Chair","price":20}')
  cluster.serve()
  await cluster.add()
  await cluster.climb(first, "succeeded")
  // No page links to the API, so only its clients can make it known.
  for (const client of ["a", "b", "c"])
    await (
      await fetch(`http://127.0.0.1:${cluster.ports[1]}/api/item`, { headers: { "user-agent": client } })
    ).text()

  await cluster.climb(release("Break the API", "fail"), "failed")
  expect((await cluster.rollout(2)).summary.sentence).toMatch(
    /before it received traffic: rehearsal: GET \/api\/item: .* returned 500/,
  )

  const third = release("Drop the price", '{"name":"Chair"}')
  await cluster.climb(third, "verifying")
  cluster.kill()
  await cluster.climb(third, "holding")
  expect((await cluster.app()).todo).toContain("immunity accept papi#3 'GET /api/item body.price=missing'")
  const steps = (await cluster.timeline()).filter(({ type }) => type === "step-started")
  expect(steps.map(({ rollout }) => rollout)).toEqual([1])

  await cluster.call("POST", "/v1/apps/papi/rollouts/3/accept-answers", {
    paths: ["GET /api/item body.price"],
    reason: "It is free",
  })
  await cluster.climb(third, "succeeded")
  expect((await cluster.rollout(3)).summary.sentence).toMatch(/on \d+ rehearsed requests; no user traffic\.$/)
  expect(verify(await cluster.call<Proof>("GET", "/v1/apps/papi/rollouts/3/proof")).differences).toEqual([])
}, 600_000)
