import { spawn } from "node:child_process"
import { Agent, request } from "node:http"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import { describe, expect, it, onTestFinished } from "vitest"
import { testFolder } from "../../testing/folders.ts"
import { until } from "../../testing/wait.ts"
import {
  call,
  fetchFrom,
  inFrontOf,
  instance,
  named,
  pool,
  rawClient,
  routeTo,
  type SeenState,
  type TestRouter,
} from "../router.fixture.ts"

/** Clients that keep their connections open, as browsers do. */
function underLoad(address: string, clients: number) {
  const [host, port] = address.split(":")
  const agent = new Agent({ keepAlive: true, maxSockets: clients })
  let running = true
  let requests = 0
  const failures: string[] = []
  const one = () =>
    new Promise<void>((resolve) => {
      const outgoing = request({ host, port, agent }, (response) => {
        response.resume()
        response.on("error", (error) => failures.push(error.message))
        if (response.statusCode !== 200) failures.push(String(response.statusCode))
        response.on("close", resolve)
      })
      outgoing.on("error", (error) => {
        failures.push(error.message)
        resolve()
      })
      outgoing.end()
    })
  const client = async () => {
    while (running) {
      await one()
      requests += 1
    }
  }
  const all = Array.from({ length: clients }, client)
  return {
    stop: async () => {
      running = false
      await Promise.all(all)
      agent.destroy()
      return { requests, failures }
    },
  }
}

const workersOf = async (router: TestRouter) => {
  const result = (await router.control("GET", "/state")).body as SeenState & {
    readonly workers: readonly number[]
  }
  return result.workers
}

describe("several workers", () => {
  it("are replaced one at a time under load without failed requests or lost counts", async () => {
    const one = await named("one")
    const { router, address } = await inFrontOf([one], { retireIdle: 2_000 }, { workers: 2 })
    const before = await workersOf(router)
    const load = underLoad(address, 8)
    const idle = rawClient(address)
    expect(await router.control("POST", "/workers")).toMatchObject({ body: { replaced: 2 } })
    const after = await until("the old ones to end", async () => {
      const now = await workersOf(router)
      return now.length === 2 && !now.some((pid) => before.includes(pid)) ? now : undefined
    })
    expect(after).toHaveLength(2)
    expect(await idle.over).toBe("ended")
    const { requests, failures } = await load.stop()
    expect(failures).toEqual([])
    expect(await router.counted("r1", "r1-0")).toMatchObject({ requests, inFlight: 0 })
  })

  it("replace a killed worker and give it the current table", async () => {
    const one = await named("one")
    const { router, address } = await inFrontOf([one], {}, { workers: 2 })
    const [victim = 0, other = 0] = await workersOf(router)
    process.kill(victim, "SIGKILL")
    await until("the replacement", async () => {
      const now = await workersOf(router)
      expect((await fetchFrom(address)).body).toBe("one")
      return now.length === 2 && !now.includes(victim) && now.includes(other) ? true : undefined
    })
    for (let n = 0; n < 10; n++) expect((await fetchFrom(address)).body).toBe("one")
    expect(router.log.some((line) => line.startsWith("a router worker exited unexpectedly"))).toBe(true)
  })

  it("aggregate their counters, including in-flight requests", async () => {
    const slow = await instance(() => undefined)
    const { router, address } = await inFrontOf([slow], {}, { workers: 2 })
    const clients = Array.from({ length: 4 }, () => rawClient(address, "GET / HTTP/1.1\r\nHost: a\r\n\r\n"))
    await until("all four", () => slow.seen.length === 4)
    expect((await router.state()).instances["r1-0"]?.inFlight).toBe(4)
    expect((await router.counted("r1", "r1-0")).inFlight).toBe(4)
    await router.route(routeTo([pool("r1", 0, slow), pool("r2", 100, slow)]))
    expect(await router.release("r1-0")).toMatchObject({ body: { released: false, inFlight: 4 } })
    for (const client of clients) client.socket.resetAndDestroy()
    await until("the release", async () => {
      const { body } = await router.release("r1-0")
      return (body as { released: boolean }).released
    })
  })

  it("all reject an address in use and keep the previous table", async () => {
    const [one, busy] = [await named("one"), await named("busy")]
    const { router } = await inFrontOf([one], {}, { workers: 2 })
    await expect(router.route(routeTo([pool("r1", 100, one)], { listen: busy.address }))).rejects.toThrow(
      "address-in-use",
    )
    expect((await fetchFrom(await router.address())).body).toBe("one")
  })

  it("exit with a killed router, whose replacement serves from the state file", async () => {
    const dir = testFolder()
    const run = () => {
      const program = fileURLToPath(new URL("../../main.ts", import.meta.url))
      const child = spawn(process.execPath, [program, "router", "--dir", dir, "--workers", "2"], {
        stdio: "ignore",
      })
      onTestFinished(() => void child.kill("SIGKILL"))
      return { child, exit: new Promise((resolve) => child.on("exit", resolve)) }
    }
    const control = (method: string, path: string, body?: unknown) =>
      call(join(dir, "control.sock"), method, path, body)
    const state = () =>
      until("the router", async () => {
        const result = await control("GET", "/state").catch(() => undefined)
        return result?.body as (SeenState & { readonly workers: readonly number[] }) | undefined
      })
    const first = run()
    const before = await state()
    const one = await named("one")
    const routes = [routeTo([pool("r1", 100, one)])]
    expect(await control("PUT", "/table", { app: "papi", epoch: 1, generation: 1, routes })).toMatchObject({
      status: 200,
    })
    const address = (await state()).listeners["papi/prod"] ?? ""
    expect((await fetchFrom(address)).body).toBe("one")
    first.child.kill("SIGKILL")
    await first.exit
    await until("the workers' end", () => before.workers.every((pid) => !isAlive(pid)))
    run()
    await state()
    expect((await fetchFrom(address)).body).toBe("one")
  })
})

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0)
    return true
  } catch {
    return false
  }
}
