import { spawn } from "node:child_process"
import { once } from "node:events"
import { type AddressInfo, connect, createServer } from "node:net"
import { join } from "node:path"
import { expect, it, onTestFinished } from "vitest"
import { testFolder } from "../../testing/folders.ts"
import { type DescriptorCounts, DescriptorMeter } from "./descriptor-meter.ts"

/** Evaluates each line of its input, and prints the result. */
const program = `
const net = require("net"), fs = require("fs")
const dial = (to) => new Promise((done) => net.connect({ ...to, allowHalfOpen: true }, done))
const server = net.createServer((socket) => socket.write("hello"))
require("readline").createInterface(process.stdin).on("line", async (line) => console.log(await eval(line)))
`

it.runIf(process.platform === "linux")(
  "counts files and outgoing connections, but no accepted ones",
  async () => {
    const child = spawn(process.execPath, ["-e", program])
    const path = join(testFolder(), "db.sock")
    const database = createServer((socket) => socket.end()).listen(0, "127.0.0.1")
    const local = createServer().listen(path)
    onTestFinished(() => {
      child.kill("SIGKILL")
      database.close()
      local.close()
    })
    const run = async (code: string): Promise<string> => {
      child.stdin.write(`${code}\n`)
      return String((await once(child.stdout, "data"))[0])
    }
    let now = 0
    const meter = new DescriptorMeter({ mono: () => now })
    const sample = async (afterMs: number, cpuSeconds: number): Promise<DescriptorCounts | undefined> => {
      now += afterMs
      await meter.refresh(() => [{ id: "a", pids: [child.pid ?? 0], cpuSeconds }])
      return meter.countsOf("a")
    }
    const port = await run(
      `new Promise((done) => server.listen(0, "127.0.0.1", () => done(String(server.address().port))))`,
    )
    const before = await sample(0, 1)

    const clients = [1, 2, 3, 4].map(() => connect(Number(port), "127.0.0.1").on("error", () => undefined))
    await Promise.all(clients.map((client) => once(client, "data")))
    const tcp = JSON.stringify({ host: "127.0.0.1", port: (database.address() as AddressInfo).port })
    await run(`Promise.all([dial(${tcp}), dial(${tcp}), dial(${JSON.stringify({ path })})]).then(() => 0)`)
    await run("server.close(), [1, 2, 3, 4, 5].map(() => fs.openSync(process.execPath)).length")

    expect(await sample(9_000, 2), "too early").toEqual(before)
    expect(await sample(1_000, 1), "idle").toEqual(before)
    expect(await sample(10_000, 2)).toEqual({
      openFiles: (before?.openFiles ?? Number.NaN) + 5,
      connections: (before?.connections ?? Number.NaN) + 3,
    })

    child.kill("SIGKILL")
    await once(child, "exit")
    expect(await sample(10_000, 3)).toBeUndefined()
  },
)
