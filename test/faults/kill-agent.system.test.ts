import { once } from "node:events"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { join } from "node:path"
import { describe, expect, it } from "vitest"
import type { RouteSpec } from "../../src/core/state/effects.ts"
import { findHaproxy } from "../../src/providers/router/haproxy/program.ts"
import { until } from "../../src/testing/wait.ts"
import { processesOf } from "../../src/tools/demo/leftovers.ts"
import { agentForTests } from "./agent-process.ts"

const signal = AbortSignal.timeout(600_000)
const fence = { app: "papi", epoch: 1, generation: 1 }
const text = async (address: string): Promise<string> => (await fetch(`http://${address}/`)).text()

describe.skipIf(findHaproxy() === undefined)("an agent that is killed", () => {
  const { dir, agent, start, kill } = agentForTests()

  it("leaves HAProxy serving, and the next agent adopts it with the newest table", async () => {
    const servers = ["one", "two"].map((name) => createServer((_request, response) => response.end(name)))
    const addresses = await Promise.all(
      servers.map(async (server) => {
        await once(server.listen(0, "127.0.0.1"), "listening")
        return `127.0.0.1:${(server.address() as AddressInfo).port}`
      }),
    )
    const set = (generation: number, ...names: readonly number[]) => {
      const routes = names.map((name): RouteSpec => {
        const instances = [{ id: `haproxy-${name}`, address: addresses[name] ?? "" }]
        const pools = [{ pool: `r${name}`, weight: 100, instances }]
        const rest = { salt: "", sticky: { by: "none" }, stable: undefined, mirror: undefined } as const
        return { route: "papi/prod", router: "haproxy", listen: "127.0.0.1:0", pools, ...rest }
      })
      return agent.setRoutes({ ...fence, generation }, routes, signal)
    }
    expect(await set(10, 0)).toEqual({ kind: "applied" })
    const listener = async () => (await agent.observe(["papi"], signal)).router?.listeners["papi/prod"]
    const address = await until("HAProxy", listener)
    const haproxies = () => processesOf(join(dir, "router", "haproxy")).map(({ pid }) => pid)
    const before = haproxies()
    expect(await text(address)).toBe("one")
    await kill()
    expect(await text(address)).toBe("one")
    start()
    expect(await until("the next agent", listener)).toBe(address)
    expect(await set(11, 1)).toEqual({ kind: "applied" })
    expect(await text(address)).toBe("two")
    expect(haproxies()).toEqual(before)
    expect(await set(12)).toEqual({ kind: "applied" })
    for (const server of servers) {
      server.closeAllConnections()
      server.close()
    }
  })
})
