import { readdirSync, readFileSync } from "node:fs"
import { Agent } from "node:http"
import { join } from "node:path"
import { expect, it, onTestFinished } from "vitest"
import { send } from "../../bench/incidents/send.ts"
import { sleep } from "../../src/testing/wait.ts"
import { Cluster } from "../support/cluster.ts"

const cookie = "session=only-in-memory"

/** Takes a port as its lock, so that a second copy would crash. The broken release fails for one order. */
const server = (lock: number, isBroken: boolean) => `
import { createServer } from "node:http"
createServer().listen(${lock}, "127.0.0.1")
createServer(({ url, headers }, response) => {
  const isKnown = url === "/healthz" || headers.cookie?.includes("session=")
  const status = !isKnown ? 401 : ${isBroken} && url === "/orders/13" ? 500 : 200
  response.writeHead(status, { "content-type": "text/html" }).end("<h1>Order</h1>")
}).listen(process.env.PORT, "127.0.0.1")
`

it("rolls a single copy back after one failed page, and writes the user's cookie nowhere", async () => {
  const cluster = await Cluster.open(
    2,
    ([port]) => `version: 1
app: papi
start: exec node orders.mjs
regions: [{ name: production, listen: ${port}, size: 1, strategy: recreate, bake: 0s }]
`,
  )
  onTestFinished(async () => void (await cluster.close()), 120_000)
  const [, port = 0, lock = 0] = cluster.ports
  const headers = {
    "user-agent": "Mozilla/5.0",
    "sec-fetch-site": "same-origin",
    accept: "text/html",
    cookie,
  }
  const open = async (order: number) => {
    const request = { method: "GET", url: `/orders/${order}`, headers, body: "" }
    return (await send(new Agent(), port, request)).status
  }
  const first = cluster.commit("Show orders", "none", { "orders.mjs": server(lock, false) })
  cluster.serve()
  await cluster.add()
  await cluster.climb(first, "succeeded")
  // The router records one request of a client every two seconds, and the control plane reads it every ten.
  for (let order = 1; order <= 15; order++) await Promise.all([open(order), sleep(2_100)])

  const second = cluster.commit("Show the customer", "none", { "orders.mjs": server(lock, true) })
  await cluster.climb(second, "succeeded")
  expect(await open(13)).toBe(500)
  await cluster.climb(second, "rolled-back")

  expect(await open(13)).toBe(200)
  const { locks } = await cluster.app()
  expect(locks.map(({ because }) => because)).toEqual([
    expect.stringContaining("GET /orders/:id failed once, and works on the previous release"),
  ])
  expect((await cluster.timeline()).filter(({ type }) => type === "instance-crashed")).toEqual([])
  const files = readdirSync(cluster.dir, { recursive: true, withFileTypes: true }).filter((one) =>
    one.isFile(),
  )
  expect(files.map(({ name }) => name)).toContain("immunity.db")
  expect(
    files.filter(({ parentPath, name }) => readFileSync(join(parentPath, name)).includes(cookie)),
  ).toEqual([])
}, 600_000)
