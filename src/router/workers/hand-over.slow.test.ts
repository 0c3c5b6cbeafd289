import { type ChildProcess, spawn } from "node:child_process"
import { once } from "node:events"
import { rmSync } from "node:fs"
import { Agent, request } from "node:http"
import { type AddressInfo, createServer, type Server } from "node:net"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import { describe, expect, it, onTestFinished } from "vitest"
import { testFolder } from "../../testing/folders.ts"
import { until } from "../../testing/wait.ts"
import { defaultLimits } from "../proxy/limits.ts"
import { call, fetchFrom, instance, named, pool, routeTo, type SeenState } from "../router.fixture.ts"

/** Restarts the router whenever it ends, and keeps its listening socket meanwhile, as systemd does. */
async function supervised(isShared = false) {
  const dir = testFolder()
  const server = createServer()
  await once(server.listen(0, "127.0.0.1"), "listening")
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`
  const start = 'while :; do sh -c \'LISTEN_PID=$$ LISTEN_FDS=1 exec "$@"\' sh "$@"; done'
  const program = isShared ? ["src/main.ts", "router", "--http", address] : ["src/router/process.ts"]
  const argv = [process.execPath, ...program, "--dir", dir, "--hand-over"]
  const loop: ChildProcess = spawn("sh", ["-c", start, "sh", ...argv], {
    stdio: ["ignore", "ignore", "inherit", descriptorOf(server)],
    detached: true,
  })
  server.close()
  const control = join(dir, "control.sock")
  const state = async () => (await call(control, "GET", "/state")).body as SeenState
  // The whole process group, because workers outlive their router and write to its folder.
  onTestFinished(async () => {
    process.kill(-(loop.pid as number), "SIGKILL")
    await once(loop, "exit")
  })
  const pid = () => until("the router", async () => (await state().catch(() => undefined))?.pid)
  await pid()
  return { address, control, pid, supervisor: loop }
}

const descriptorOf = (server: Server): number =>
  (server as unknown as { readonly _handle: { readonly fd: number } })._handle.fd

describe("a router that hands over", () => {
  it.each([
    ["SIGTERM", "a route"],
    ["SIGKILL", "a route"],
    ["SIGKILL", "host names"],
  ] as const)("loses no request by %s at the address of %s", async (signal, whose) => {
    const isShared = whose === "host names"
    const { address, control, pid } = await supervised(isShared)
    const quick = await named("quick")
    const command = { app: "papi", epoch: 1, generation: 1 }
    const at = isShared ? { hosts: ["127.0.0.1"] } : { listen: address }
    const routes = [routeTo([pool("r1", 100, quick)], at)]
    expect((await call(control, "PUT", "/table", { ...command, routes })).status).toBe(200)
    const keepAlive = new Agent({ keepAlive: true, maxSockets: 4 })
    const failures: string[] = []
    let requests = 0
    let running = true
    const client = async (agent: Agent | false) => {
      while (running) {
        await get(address, agent).catch((error: Error) => failures.push(error.message))
        requests += 1
      }
    }
    const clients = [keepAlive, keepAlive, keepAlive, false, false].map((agent) =>
      client(agent as Agent | false),
    )
    for (let times = 0; times < (isShared ? 1 : 3); times++) {
      const before = await pid()
      process.kill(before, signal)
      await until("the next router", async () => (await pid()) !== before)
      const seen = requests
      await until("more requests", () => requests > seen + 100)
    }
    running = false
    await Promise.all(clients)
    keepAlive.destroy()
    expect(failures).toEqual([])
  })

  it("keeps serving while the socket of its dying main process still accepts connections", async () => {
    const { address, control, pid, supervisor } = await supervised()
    const routes = [routeTo([pool("r1", 100, await named("old"))], { listen: address })]
    await call(control, "PUT", "/table", { app: "papi", epoch: 1, generation: 1, routes })
    const main = await pid()
    supervisor.kill("SIGSTOP")
    rmSync(control)
    let probes = 0
    const dying = createServer((socket) => {
      probes += 1
      socket.destroy()
    })
    await once(dying.listen(control), "listening")
    onTestFinished(() => void dying.close())
    process.kill(main, "SIGKILL")
    await expect.poll(() => probes).toBeGreaterThan(1)
    expect((await fetchFrom(address)).status).toBe(200)
  })

  it("keeps serving while the next router takes longer to start than a drain may last", async () => {
    const { address, control, pid, supervisor } = await supervised()
    const routes = [routeTo([pool("r1", 100, await named("old"))], { listen: address })]
    await call(control, "PUT", "/table", { app: "papi", epoch: 1, generation: 1, routes })
    const main = await pid()
    supervisor.kill("SIGSTOP")
    process.kill(main, "SIGKILL")
    await sleep(defaultLimits.drain + 2_000)
    expect((await fetchFrom(address)).status).toBe(200)
  })

  it("finishes a request that outlives it, and releases no instance meanwhile", async () => {
    const { address, control, pid } = await supervised()
    let finish = () => {}
    const slow = await instance((_, response) => {
      finish = () => response.end("slow")
    })
    const command = { app: "papi", epoch: 1, generation: 1 }
    const routes = [routeTo([pool("r1", 100, slow)], { listen: address })]
    await call(control, "PUT", "/table", { ...command, routes })
    const reply = fetchFrom(address)
    await until("the request", () => slow.seen.length > 0)
    const before = await pid()
    process.kill(before, "SIGTERM")
    await until("the next router", async () => (await pid()) !== before)
    await call(control, "PUT", "/table", { ...command, generation: 2, routes: [] })
    const release = { ...command, generation: 2, instance: "r1-0" }
    expect((await call(control, "POST", "/release", release)).body).toMatchObject({ released: false })
    finish()
    expect((await reply).body).toBe("slow")
  })
})

const get = (address: string, agent: Agent | false): Promise<void> =>
  new Promise((resolve, reject) => {
    const [host, port] = address.split(":")
    const outgoing = request({ host, port, agent }, (response) => {
      response.resume().on("end", resolve).on("error", reject)
      if (response.statusCode !== 200) reject(new Error(String(response.statusCode)))
    })
    outgoing.on("error", reject).end()
  })
