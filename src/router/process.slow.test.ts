import { type ChildProcess, execFileSync, spawn } from "node:child_process"
import { existsSync, readdirSync } from "node:fs"
import { rename, writeFile } from "node:fs/promises"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import { describe, expect, it, onTestFinished } from "vitest"
import { testFolder } from "../testing/folders.ts"
import { until } from "../testing/wait.ts"
import {
  call,
  fetchFrom,
  instance,
  named,
  pool,
  rawClient,
  routeTo,
  type SeenState,
  type SeenStats,
} from "./router.fixture.ts"

const program = fileURLToPath(new URL("process.ts", import.meta.url))

type Program = {
  readonly child: ChildProcess
  readonly output: () => string
  readonly exit: Promise<number | null>
}

function run(dir: string): Program {
  const child = spawn(process.execPath, [program, "--dir", dir], { stdio: ["ignore", "pipe", "pipe"] })
  let output = ""
  child.stdout?.on("data", (chunk) => {
    output += chunk
  })
  child.stderr?.on("data", (chunk) => {
    output += chunk
  })
  onTestFinished(() => void child.kill("SIGKILL"))
  return { child, output: () => output, exit: new Promise((resolve) => child.on("exit", resolve)) }
}

const serving = (one: Program) => until("the router", () => one.output().includes('"serving"'))
const state = async (dir: string) =>
  (await call(join(dir, "control.sock"), "GET", "/state")).body as SeenState

async function routed(dir: string, to: { readonly address: string }): Promise<string> {
  const command = { app: "papi", epoch: 1, generation: 1, routes: [routeTo([pool("r1", 100, to)])] }
  expect((await call(join(dir, "control.sock"), "PUT", "/table", command)).status).toBe(200)
  return (await state(dir)).listeners["papi/prod"] ?? ""
}

describe("the router's process", () => {
  it("serves from its state file after a kill, without a control plane", async () => {
    const dir = testFolder()
    const first = run(dir)
    await serving(first)
    const address = await routed(dir, await named("one"))
    expect((await fetchFrom(address)).body).toBe("one")
    first.child.kill("SIGKILL")
    await first.exit
    await serving(run(dir))
    expect((await fetchFrom(address)).body).toBe("one")
  })

  it("serves from the state before when the last one is damaged, and reports it", async () => {
    const dir = testFolder()
    const first = run(dir)
    await serving(first)
    const address = await routed(dir, await named("one"))
    await call(join(dir, "control.sock"), "POST", "/fence", { app: "papi", epoch: 2 })
    first.child.kill("SIGKILL")
    await first.exit
    await writeFile(join(dir, "state.json"), "torn")
    const second = run(dir)
    await serving(second)
    expect((await fetchFrom(address)).body).toBe("one")
    expect((await state(dir)).degraded).toMatch(/damaged/)
    expect(second.output()).toMatch(/"level":"error".*damaged/)
  })

  it.runIf(process.platform === "linux")(
    "does not count file descriptor exhaustion against an instance",
    async () => {
      const dir = testFolder()
      const router = run(dir)
      await serving(router)
      const address = await routed(dir, await named("one"))
      const client = rawClient(address, "GET / HTTP/1.1\r\nHost: a\r\n\r\n")
      await until("a first answer", () => /one$/.test(client.text()))
      const { pid } = router.child
      const allow = (files: number) => execFileSync("prlimit", [`--pid=${pid}`, `--nofile=${files}:`])
      const open = new Set(readdirSync(`/proc/${pid}/fd`))
      allow([...Array(open.size + 1).keys()].findIndex((file) => !open.has(String(file))))
      client.socket.write("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 0\r\n\r\n")
      await until("an answer", () => /exhausted/.test(client.text()))
      allow(1024)
      expect((await fetchFrom(address)).body).toBe("one")
      const stats = (await call(join(dir, "stats.sock"), "GET", "/stats")).body as SeenStats
      expect(stats.routes["papi/prod"]?.pools.r1?.["r1-0"]).toMatchObject({
        aborted: 1,
        errors: { connect: 0 },
      })
    },
  )

  it("refuses to start beside another one", async () => {
    const dir = testFolder()
    await serving(run(dir))
    const second = run(dir)
    expect(await second.exit).toBe(1)
    expect(second.output()).toMatch(/another router is already listening on .*control\.sock/)
  })

  it("drains in-flight requests on shutdown, accepts no new ones, and exits with 0", async () => {
    const dir = testFolder()
    const one = run(dir)
    await serving(one)
    const slow = await instance((_, response) => {
      setTimeout(() => response.end("done"), 300)
    })
    const address = await routed(dir, slow)
    const idle = rawClient(address)
    const reply = fetchFrom(address)
    await until("the request", () => slow.seen[0])
    one.child.kill("SIGTERM")
    const { body, headers } = await reply
    expect(body).toBe("done")
    expect(headers.connection).toBe("close")
    await idle.over
    expect(await one.exit).toBe(0)
    expect(existsSync(join(dir, "router.pid"))).toBe(false)
    await expect(fetchFrom(address)).rejects.toThrow()
  })

  it("keeps serving when it can no longer be monitored", async () => {
    const dir = testFolder()
    await serving(run(dir))
    const address = await routed(dir, await named("one"))
    await rename(join(dir, "stats.sock"), join(dir, "stats.sock.gone"))
    await expect(call(join(dir, "stats.sock"), "GET", "/stats")).rejects.toThrow(/ENOENT/)
    expect((await fetchFrom(address)).body).toBe("one")
    expect((await state(dir)).listeners["papi/prod"]).toBe(address)
    await rename(join(dir, "stats.sock.gone"), join(dir, "stats.sock"))
    expect((await call(join(dir, "stats.sock"), "GET", "/stats")).status).toBe(200)
  })
})
