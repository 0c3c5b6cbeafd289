import { mkdtemp } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { describe, expect, it, onTestFinished } from "vitest"
import type { RouteSpec } from "../../src/core/state/effects.ts"
import { totalOf } from "../../src/engine/analysis/counter-sum.ts"
import { certificateNames, issuePodCredentials } from "../../src/installation/chart/pod-credentials.ts"
import type { GroupMembers } from "../../src/protocol/route-table.ts"
import type { RouterSnapshot } from "../../src/protocol/router.ts"
import { systemClock } from "../../src/providers/clock/system.ts"
import { Replicas, remoteRouter, replicatedRouter, routers } from "../../src/providers/router/index.ts"
import { startRouter } from "../../src/router/main.ts"
import { serveReplica } from "../../src/router/replica.ts"
import { instance } from "../../src/router/router.fixture.ts"
import { until } from "../../src/testing/wait.ts"
import { removeFolder } from "../../src/tools/demo/leftovers.ts"

const files = await issuePodCredentials(Date.now())
const foreignFiles = await issuePodCredentials(Date.now())
const credentialsOf = (name: string, from = files) => ({
  key: from[`${name}.key`] ?? "",
  cert: from[`${name}.crt`] ?? "",
  ca: files["ca.crt"] ?? "",
})
const signal = (): AbortSignal => AbortSignal.timeout(10_000)
const fence = (generation: number) => ({ app: "shop", epoch: 1, generation })
const log = (): void => undefined

const routeTo = (id: string, address: string): RouteSpec => ({
  route: "shop/prod",
  listen: "127.0.0.1:0",
  salt: "",
  sticky: { by: "none" },
  stable: undefined,
  mirror: undefined,
  pools: [{ pool: "r1", group: "g", weight: 100, instances: [{ id, address }] }],
})

const backend = async (text: string): Promise<string> =>
  (await instance((_, response) => response.end(text))).address

async function newRouter() {
  const dir = await mkdtemp(join(tmpdir(), "replica-"))
  const router = await startRouter({ dir, log, limits: { tick: 25 } })
  onTestFinished(async () => {
    await router.kill()
    removeFolder(dir)
  })
  return { dir, router }
}

async function newReplica(name: string, stored?: RouterSnapshot) {
  const { dir, router } = await newRouter()
  let report: (members: GroupMembers) => void = () => undefined
  const server = await serveReplica(
    router,
    dir,
    {
      port: 0,
      credentials: credentialsOf("router"),
      agentName: certificateNames.agent,
      storedSnapshot: async () => stored,
      watchMembers: (given) => {
        report = given
      },
    },
    log,
  )
  onTestFinished(server.close)
  const get = async (): Promise<string | undefined> => {
    const address = router.dataPlane.addresses.get("shop/prod")
    return address && (await fetch(`http://${address}/`)).text()
  }
  return { name, address: `127.0.0.1:${server.port}`, isReady: true, get, report, cutOff: server.close }
}

async function newAgent(storage: { snapshot?: RouterSnapshot } = {}) {
  const { dir } = await newRouter()
  const tls = { ...credentialsOf("agent"), servername: certificateNames.router }
  const replicas = new Replicas((address) => remoteRouter(address, tls))
  replicas.update([])
  const router = replicatedRouter({
    primary: routers.embedded({ dir }),
    replicas,
    sum: totalOf,
    clock: systemClock,
    logDir: join(dir, "collected"),
    snapshots: {
      load: async () => storage.snapshot,
      save: async (snapshot) => void Object.assign(storage, { snapshot }),
    },
  })
  onTestFinished(router.close)
  return { router, replicas }
}

describe("routers on other machines", () => {
  it("get each table, also when they start later, and their counters and access logs are combined", async () => {
    const [{ router, replicas }, one, late] = await Promise.all([
      newAgent(),
      newReplica("one"),
      newReplica("late"),
    ])
    replicas.update([one])
    await router.setRoutes(fence(1), [routeTo("a", await backend("first"))], signal())
    expect(await one.get()).toBe("first")

    replicas.update([one, late])
    expect(await until("the table", late.get)).toBe("first")

    const { routes } = await router.counters(signal())
    expect(routes["shop/prod"]?.pools.r1?.a?.requests).toBe(2)
    await until(
      "both lines",
      async () => (await router.accessLog?.("shop", 0, signal()))?.text.match(/\n/g)?.length === 2,
    )
  })

  it("keep an instance from being released while one that receives traffic is unreachable", async () => {
    const [{ router, replicas }, one, lost] = await Promise.all([
      newAgent(),
      newReplica("one"),
      newReplica("lost"),
    ])
    replicas.update([one, lost])
    await router.setRoutes(fence(1), [routeTo("a", await backend("bad"))], signal())
    lost.cutOff()

    const rollback = await router.setRoutes(fence(2), [routeTo("b", await backend("good"))], signal())

    expect([rollback.kind, await one.get()]).toEqual(["applied", "good"])
    expect((await router.state(signal())).degraded).toContain("the router lost does not respond")
    expect((await router.release(fence(3), "a", 0, signal())).kind).toBe("busy")
    replicas.update([one, { ...lost, isReady: false }])
    expect((await router.release(fence(4), "a", 0, signal())).kind).toBe("released")
  })

  it("stay in use after they have refused a stale command", async () => {
    const [{ router, replicas }, one] = await Promise.all([newAgent(), newReplica("one")])
    replicas.update([one])
    await router.setRoutes(fence(2), [routeTo("b", await backend("good"))], signal())

    await expect(router.release(fence(1), "a", 0, signal())).rejects.toThrow("is older than table 1.2")

    expect(replicas.unreachable()).toEqual([])
  })

  it("start from the stored snapshot, as does an agent with an empty disk", async () => {
    const storage: { snapshot?: RouterSnapshot } = {}
    const first = await newAgent(storage)
    await first.router.setRoutes(fence(1), [routeTo("a", await backend("stored"))], signal())
    await first.router.close()

    const replica = await newReplica("new", storage.snapshot)
    expect(await replica.get()).toBe("stored")
    const { apps } = await (await newAgent(storage)).router.state(signal())
    expect(apps.shop?.routes[0]?.pools[0]?.instances[0]?.id).toBe("a")

    const address = await backend("replacement")
    replica.report(() => [{ id: "b", address, isReady: true }])
    await until("the replacement to respond", async () => (await replica.get()) === "replacement")
  })

  it("send requests to a pool's only replacement before their own first health check", async () => {
    const [{ router, replicas }, replica] = await Promise.all([newAgent(), newReplica("one")])
    replicas.update([replica])
    // The replacement's first health check neither gets a response nor times out during this test.
    const health = { path: "/healthz", every: 500, timeout: 300_000, healthy: 1, unhealthy: 2 }
    await router.setRoutes(fence(1), [{ ...routeTo("a", await backend("first")), health }], signal())
    const { address } = await instance(({ url }, response) => url === "/" && response.end("replacement"))

    replica.report(() => [{ id: "b", address, isReady: true }])

    await expect.poll(replica.get).toBe("replacement")
  })

  it("keep a table that is newer than a snapshot", async () => {
    const storage: { snapshot?: RouterSnapshot } = {}
    const [{ router, replicas }, replica] = await Promise.all([newAgent(storage), newReplica("one")])
    replicas.update([replica])
    await router.setRoutes(fence(1), [routeTo("a", await backend("bad"))], signal())
    const old = await until("a snapshot", () => storage.snapshot?.apps.shop && storage.snapshot)
    await router.setRoutes(fence(2), [routeTo("b", await backend("good"))], signal())
    await router.close()

    const direct = remoteRouter(replica.address, {
      ...credentialsOf("agent"),
      servername: certificateNames.router,
    })
    onTestFinished(direct.close)
    const entry = old.apps.shop
    for (const apps of [old.apps, entry ? { shop: { ...entry, epoch: 2, generation: 0 } } : {}])
      await direct.restore({ ...old, apps }, signal())

    expect(await replica.get()).toBe("good")
  })

  it.each([
    ["another router", credentialsOf("router")],
    ["the agent of another installation", credentialsOf("agent", foreignFiles)],
  ])("refuse commands from %s", async (_, credentials) => {
    const { address } = await newReplica("one")
    const stranger = remoteRouter(address, { ...credentials, servername: certificateNames.router })
    onTestFinished(stranger.close)
    await expect(stranger.state(signal())).rejects.toThrow("accepts commands only from its agent")
  })
})
