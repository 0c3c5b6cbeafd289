import { execFileSync } from "node:child_process"
import { mkdtempSync } from "node:fs"
import { get } from "node:http"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { afterAll, describe, expect, it } from "vitest"
import { realGateway } from "../../../../test/support/gateway.ts"
import { realCluster } from "../../../../test/support/kubernetes.ts"
import type { RouteSpec } from "../../../core/state/effects.ts"
import { agentLabel } from "../../../ports/cluster-api.ts"
import { allInstances } from "../../../ports/counters.ts"
import type { Router } from "../../../ports/router.ts"
import { type RouterUnderTest, routerContract } from "../../../testing/router-contract.ts"
import { pool, routeTo, TestInstance, Users } from "../../../testing/router-world.ts"
import { until } from "../../../testing/wait.ts"
import { removeFolder } from "../../../tools/demo/leftovers.ts"
import { gatewayCounters } from "../../metrics/index.ts"
import { Gateway } from "./gateway.ts"

const cluster = await realCluster({ nodes: [] })
const gateway = cluster && (await realGateway(cluster))
const isReady = [{ type: "Ready", status: "True" }]
await cluster?.create("/api/v1/nodes", { metadata: { name: "none" }, status: { conditions: isReady } })
if (!gateway) cluster?.close()
const folder = mkdtempSync(join(tmpdir(), "immunity-gateway-"))
const signal = () => AbortSignal.timeout(60_000)
const host = "papi.example.com"
const key = "abcdefabcdef"

/** Addresses of this machine that stand for pods. */
const addresses: string[] = []
const ip = (...args: readonly string[]) => execFileSync("ip", args, { stdio: "ignore" })
afterAll(() => {
  for (const address of addresses) ip("address", "delete", `${address}/32`, "dev", "lo")
  gateway?.close()
  cluster?.close()
  removeFolder(folder)
})

describe.skipIf(!gateway)("with a real gateway", () => {
  if (!cluster || !gateway) return
  const { api } = cluster
  const pods = new Set<string>()

  /** A pod as the API server knows it; its address is that of an instance in this process. */
  const addPod = async (name: string, address: string): Promise<void> => {
    if (pods.has(name)) return
    pods.add(name)
    const containers = [{ name: "app", image: "none" }]
    const body = { metadata: { name, labels: { [agentLabel]: key } }, spec: { nodeName: "none", containers } }
    await api.call({ method: "POST", path: "pods", body, signal: signal() })
    const podIP = address.split(":")[0]
    const status = { phase: "Running", podIP, podIPs: [{ ip: podIP }], conditions: isReady }
    await api.call({ method: "PATCH", path: `pods/${name}/status`, body: { status }, signal: signal() })
  }

  /** Repeats a command that the cluster has not followed yet, as a control plane does. */
  const patient = (router: Gateway): Router => ({
    can: router.can,
    fence: (app, epoch) => router.fence(app, epoch),
    release: (fence, id, drain) => router.release(fence, id, drain, signal()),
    counters: () => router.counters(signal()),
    state: async () => {
      const { apps, ...state } = await router.state()
      const plain = ({ hosts: _, ...route }: RouteSpec): RouteSpec => route
      const known = Object.entries(apps).map(([app, entry]) => [
        app,
        { ...entry, routes: entry.routes.map(plain) },
      ])
      return { ...state, apps: Object.fromEntries(known) }
    },
    setRoutes: async (fence, routes) => {
      for (const { pools } of routes)
        for (const { id, address } of pools.flatMap(({ instances }) => instances)) await addPod(id, address)
      const served = routes.map((route) => ({ ...route, hosts: [host] }))
      return until("the gateway", () => router.setRoutes(fence, served, signal()).catch(() => undefined))
    },
  })

  let count = 0
  const open = async (): Promise<RouterUnderTest & Required<Pick<RouterUnderTest, "users" | "start">>> => {
    const dir = join(folder, String(++count))
    const [namespace = "", name = ""] = gateway.name.split("/")
    const counters = gatewayCounters(gateway.metrics, "default")
    const connect = () => Gateway.open({ dir, api, gateway: { namespace, name }, key, counters })
    let router = await connect()
    return {
      router: patient(router),
      crash: async () => undefined,
      reconnect: async () => {
        await router.close()
        router = await connect()
        return patient(router)
      },
      close: async () => {
        await router.remove(signal())
        const body = { gracePeriodSeconds: 0 }
        for (const pod of pods)
          await api.call({ method: "DELETE", path: `pods/${pod}`, body, signal: signal() })
        pods.clear()
      },
      users: new Users(16, `127.0.0.1:${gateway.port}`),
      start: async (called) => {
        const address = cluster.gateway.replace(/\.1$/, `.${100 + addresses.length}`)
        addresses.push(address)
        ip("address", "add", `${address}/32`, "dev", "lo")
        return TestInstance.start(called, 8_080, address)
      },
    }
  }
  routerContract("the gateway of a cluster", open, { foreign: true })

  it("counts abandoned requests, including those that reached no pod", async () => {
    const { router, users, start, close } = await open()
    const a = await start("a")
    const command = { app: "papi", epoch: 1, generation: 1 }
    await router.setRoutes(command, [routeTo([pool("r1", 100, { a })])], signal())
    const counted = async () => {
      const { pools, all } = (await router.counters(signal())).routes["papi/prod"] ?? {}
      return [pools?.r1?.[allInstances]?.bad, all?.bad]
    }
    a.hang()
    const outgoing = get({ port: gateway.port, headers: { host } }).on("error", () => undefined)
    await new Promise((resolve) => setTimeout(resolve, 5_500))
    outgoing.destroy()
    await until("the user who left", async () => (await counted())[0] === 1)
    const status = { conditions: [{ type: "Ready", status: "False" }] }
    await api.call({ method: "PATCH", path: "pods/a/status", body: { status }, signal: signal() })
    await until("a pool without pods", async () => {
      a.letGo()
      return (await users.get(host)).status === 503
    })
    await until("the refused user", async () => ((await counted())[1] ?? 0) > 0)
    expect((await counted())[0]).toBe(1)
    users.leave()
    await a.stop()
    await close()
  })
})
