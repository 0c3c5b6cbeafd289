import { describe, expect, it } from "vitest"
import type { RouteTable } from "../../protocol/route-table.ts"
import { losableServer } from "../../testing/stoppable-server.ts"
import { until } from "../../testing/wait.ts"
import { fetchFrom, instance, named, pool, routeTo, TestRouter } from "../router.fixture.ts"

const health = { path: "/health", intervalMs: 50, timeoutMs: 300, rise: 1, fall: 2 }

/** An instance that responds with its name until it is cut off, and then accepts requests but hangs. */
async function cuttable(name: string) {
  const cable = { isCut: false, hanging: 0, refuses: false }
  const copy = await instance((request, response) => {
    if (cable.refuses && request.url === "/health") return void response.writeHead(503).end()
    if (!cable.isCut) return void response.end(name)
    if (request.url !== "/health") cable.hanging += 1
    return undefined
  })
  return { ...copy, cable }
}

describe("an instance that does not respond to connection attempts", () => {
  const rarely = { ...health, intervalMs: 3_600_000, timeoutMs: 60_000 }

  async function requestAfterLoss(
    others: readonly { address: string }[],
    settings: Pick<RouteTable, "health">,
  ) {
    const far = await losableServer()
    const router = await TestRouter.open({ connect: 300 })
    await router.route(
      routeTo([pool("r2", 100, far), pool("r1", 0, ...others)], { stable: "r1", ...settings }),
    )
    const address = await router.address()
    await until(
      "all checks",
      () =>
        !settings.health || router.log.filter((line) => line.includes("is healthy")).length > others.length,
    )
    far.lose()
    const { status } = await fetchFrom(address, { method: "POST", body: "x" })
    return { ...(await router.counted("r2", "r2-0")), status }
  }

  it("has no error counted if it is on another machine and the request succeeds elsewhere", async () => {
    const seen = await requestAfterLoss([await named("near")], { health: rarely })
    expect(seen).toMatchObject({ status: 200, requests: 0, replayed: 1, errors: { connect: 0 } })
  })

  it("has an error counted if the request fails", async () => {
    const seen = await requestAfterLoss([], { health: rarely })
    expect(seen).toMatchObject({ status: 502, replayed: 0, errors: { connect: 1 } })
  })

  it("has an error counted if it is on the router's machine", async () => {
    const seen = await requestAfterLoss([await named("near")], {})
    expect(seen).toMatchObject({ status: 200, errors: { connect: 1 } })
  })
})

describe("an instance that falls silent", () => {
  it("has pending reads retried elsewhere, while writes wait and are never repeated", async () => {
    const [near, far] = [await cuttable("near"), await cuttable("far")]
    const router = await TestRouter.open()
    await router.route(routeTo([pool("r1", 100, near, far)], { health }))
    const address = await router.address()
    await until("both to be let in", async () => {
      const bodies = await Promise.all(
        Array.from({ length: 20 }, async () => (await fetchFrom(address)).body),
      )
      return new Set(bodies).size === 2
    })
    far.cable.isCut = true
    const writes = Array.from({ length: 12 }, () =>
      fetchFrom(address, { method: "POST", path: "/order", body: "x" }),
    )
    const reads = Array.from({ length: 12 }, () => fetchFrom(address, { path: "/item" }))
    const responses: string[] = []
    for (const write of writes) void write.then(({ body }) => responses.push(body)).catch(() => undefined)
    const bodies = await Promise.all(reads)
    expect(bodies.map(({ status }) => status)).toEqual(reads.map(() => 200))
    expect(bodies.every(({ body }) => body === "near")).toBe(true)
    const orders = far.seen.filter(({ url }) => url === "/order").length
    expect(orders).toBeGreaterThan(0)
    await until("the other orders", () => responses.length === writes.length - orders)
    expect(near.seen.filter(({ url }) => url === "/order").length).toBe(writes.length - orders)
  })

  it("differs from an unhealthy one, which keeps its pending requests", async () => {
    const [near, far] = [await cuttable("near"), await cuttable("far")]
    const router = await TestRouter.open()
    await router.route(routeTo([pool("r1", 100, near, far)], { health: { ...health, timeoutMs: 5_000 } }))
    const address = await router.address()
    await until("both to be let in", async () => {
      const bodies = await Promise.all(
        Array.from({ length: 20 }, async () => (await fetchFrom(address)).body),
      )
      return new Set(bodies).size === 2
    })
    far.cable.refuses = true
    far.cable.isCut = true
    const reads = Array.from({ length: 12 }, () => fetchFrom(address, { path: "/item" }))
    let responses = 0
    for (const read of reads) void read.then(() => responses++).catch(() => undefined)
    await until("some to hang", () => far.cable.hanging > 0)
    await until("it to be left", async () => (await fetchFrom(address)).body === "near")
    await until("all others to be answered", () => responses === reads.length - far.cable.hanging)
    await new Promise((resolve) => setTimeout(resolve, 500))
    expect(responses).toBe(reads.length - far.cable.hanging)
  })
})
