import { mkdtemp, rm, writeFile } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import type { Item } from "../product.ts"
import { Backend, respond, type Seen } from "../support/backend.ts"
import { Client } from "../support/client.ts"
import { Crowd, sendAll, sendTimes } from "../support/load.ts"
import { clockEnv } from "../support/program.ts"
import { fieldOf } from "../support/read-responses.ts"
import { becomes, must, soon } from "../support/waiting.ts"
import { poolOf } from "./control.ts"
import { request } from "./plain.ts"

const isAlive = (pid: number): boolean => {
  try {
    process.kill(pid, 0)
    return true
  } catch {
    return false
  }
}

/** Items on limits. */
export const limits: readonly Item[] = [
  {
    id: "54",
    title: "overloaded instances cause a 503 with Retry-After instead of an unbounded queue",
    async check(context) {
      const backend = await Backend.open(context.cleanup, "ok")
      const held: Seen[] = []
      backend.onRequest = (seen) => held.push(seen)
      const site = await context.open({ pools: [poolOf("all", 100, backend)], maxInFlight: 2 })
      const clients: Client[] = []
      for (let at = 0; at < 12; at += 1) {
        const client = await Client.connect(site.address, context.cleanup)
        client.send(request("GET", `/${at}`), "GET")
        clients.push(client)
      }
      const refused = () => clients.filter((client) => client.finals[0]?.status === 503)
      await soon("10 refusals", () => refused().length >= 10, 5_000)
      await soon("two requests at the instance", () => held.length >= 2)
      must(held.length === 2, `${held.length} requests at the instance instead of 2`)
      must(
        refused().every((client) => fieldOf(client.finals[0] ?? { fields: [] }, "retry-after") !== undefined),
        "Retry-After is missing",
      )
      backend.onRequest = (seen) => respond(seen, "ok")
      for (const seen of held) respond(seen, "ok")
      await soon("the two answers", () => clients.filter((one) => one.finals[0]?.status === 200).length === 2)
      await sleep(50)
      must(backend.requests.length === 2, "what had been refused reached the instance later")
      const after = await sendTimes(site, context.cleanup, 1)
      must(after[0]?.status === 200, "it does not answer when there is room again")
    },
  },
  {
    id: "58",
    title: "a crash-looping backend causes at most 1.2 attempts per request",
    async check(context) {
      const backend = await Backend.open(context.cleanup, "ok")
      const site = await context.open({ pools: [poolOf("all", 100, backend)] })
      let isDown = false
      let turnedAway = 0
      backend.onConnection = (socket) => {
        if (!isDown) return false
        turnedAway += 1
        socket.resetAndDestroy()
        return true
      }
      const crowd = new Crowd(site, context.cleanup, 10, 5)
      for (let turn = 0; turn < 6; turn += 1) {
        await sleep(200)
        isDown = true
        for (const socket of backend.sockets) socket.resetAndDestroy()
        await sleep(100)
        isDown = false
      }
      await sleep(300)
      await crowd.stop()
      const attempts = backend.requests.length + turnedAway
      const ratio = attempts / crowd.requests.length
      must(ratio <= 1.2, `${attempts} attempts for ${crowd.requests.length} requests`)
      must(crowd.requests.at(-1)?.status === 200, "it does not recover")
    },
  },
  {
    id: "59",
    title: "the wall clock jumps by a day: no timeout fires early or late",
    async check(context) {
      const folder = await mkdtemp(join(tmpdir(), "clock-"))
      context.cleanup.add(() => rm(folder, { recursive: true, force: true }))
      const clockFile = join(folder, "clock")
      must((await clockEnv(clockFile)) !== undefined, "libfaketime is not installed: scripts/setup.sh tests")
      await writeFile(clockFile, "+0")
      const backend = await Backend.open(context.cleanup, "ok")
      const site = await context.open({
        pools: [poolOf("all", 100, backend)],
        clockFile,
        headerTimeout: 2_000,
        responseTimeout: 2_000,
        idleTimeout: 30_000,
      })
      const resting = await Client.connect(site.address, context.cleanup)
      resting.send(request("GET", "/1"), "GET")
      await resting.settled(1)
      for (const [turn, jump] of ["+86400", "-86400"].entries()) {
        backend.onRequest = (seen) => {
          if (seen.target === "/late") setTimeout(() => respond(seen, "late"), 800)
          else if (seen.target !== "/never") respond(seen, "ok")
        }
        const late = await Client.connect(site.address, context.cleanup)
        late.send(request("GET", "/late"), "GET")
        const never = await Client.connect(site.address, context.cleanup)
        never.send(request("GET", "/never"), "GET")
        const half = await Client.connect(site.address, context.cleanup)
        half.send("GET / HT")
        await soon("both at the backend", () => backend.requests.length >= 2)
        await writeFile(clockFile, jump)
        const at = performance.now()
        const [first] = await late.settled(1)
        must(first?.status === 200, `${jump}: a request under way was answered ${first?.status ?? "nothing"}`)
        must(resting.state === "open", `${jump}: a resting connection was closed`)
        must(half.state === "open" && half.text === "", `${jump}: a head under way was cut at once`)
        const [timeout] = await never.settled(1, 8_000)
        must(
          timeout?.status === 504,
          `${jump}: a request without an answer got ${timeout?.status ?? "nothing"}`,
        )
        must(performance.now() - at > 1_000, `${jump}: the timeout came early`)
        must(
          await becomes(() => half.state !== "open" || half.text !== "", 8_000),
          `${jump}: half a head is never cut`,
        )
        resting.send(request("GET", "/again"), "GET")
        const again = (await resting.settled(turn + 2))[turn + 1]
        must(again?.status === 200, `${jump}: the resting connection is of no use`)
        backend.requests.length = 0
      }
    },
  },
  {
    id: "60",
    title: "the router recovers from file descriptor exhaustion",
    async check(context) {
      const backend = await Backend.open(context.cleanup, "ok")
      const site = await context.open({ pools: [poolOf("all", 100, backend)], maxFiles: 256 })
      const { pid } = site
      must(
        (await sendTimes(site, context.cleanup, 4)).every((one) => one.status === 200),
        "it does not serve",
      )
      const clients = await Promise.all(
        Array.from({ length: 500 }, () =>
          Client.connect(site.address, context.cleanup).catch(() => undefined),
        ),
      )
      for (const client of clients) client?.send("G")
      await sleep(500)
      must(isAlive(pid), `it ended: ${site.output().slice(-200)}`)
      for (const client of clients) client?.socket.destroy()
      await soon(
        "answers again",
        async () => (await sendTimes(site, context.cleanup, 10)).every((one) => one.status === 200),
        20_000,
      )
      must(isAlive(pid) && site.pid === pid, "it was started anew")
    },
  },
  {
    id: "61",
    title: "slow connections are limited per address, and other addresses are served",
    async check(context) {
      const backend = await Backend.open(context.cleanup, "ok")
      const max = 40
      const site = await context.open({
        pools: [poolOf("all", 100, backend)],
        maxConnectionsPerAddress: max,
        headerTimeout: 4_000,
      })
      // The router may refuse a client at once or close its connection a moment later.
      const clients = await Promise.all(
        Array.from({ length: 200 }, () =>
          Client.connect(site.address, context.cleanup).catch(() => undefined),
        ),
      )
      for (const client of clients) client?.send("G")
      const open = () => clients.filter((client) => client?.state === "open").length
      await soon(
        `at most ${max} of them open`,
        () => open() <= max,
        // Before the timeout for heads closes all of them.
        2_500,
      )
      must(open() > max / 2, `only ${open()} of ${max} are allowed`)
      const other = await Client.connect(site.address, context.cleanup, "127.0.0.2")
      other.send(request("GET", "/"), "GET")
      const [first] = await other.settled(1)
      must(first?.status === 200, `another address got ${first?.status ?? "nothing"}`)
      await soon("the end of the slow ones", () => open() === 0, 15_000)
      const isServed = await becomes(
        async () => (await sendTimes(site, context.cleanup, 1))[0]?.status === 200,
        5_000,
      )
      must(isServed, "the first address is not served when they are gone")
    },
  },
  {
    id: "62",
    title: "metric cardinality does not grow with paths, hosts or users",
    async check(context) {
      const backend = await Backend.open(context.cleanup, "ok")
      const site = await context.open({ pools: [poolOf("all", 100, backend)] })
      const requests = (name: string) =>
        Array.from({ length: 500 }, (_, at) => ({
          path: `/${name}-${at}?${name}=${at}`,
          fields: [`X-${name}-${at}: ${name}`, `Cookie: user=${name}-${at}`],
        }))
      const metrics = async () => (await site.metrics()).replace(/\d+/g, "0")
      await sendAll(site, context.cleanup, requests("warm"))
      const before = await metrics()
      await sendAll(site, context.cleanup, requests("labels"))
      const after = await metrics()
      must(before.length > 0, "it tells nothing")
      must(!/labels|warm/.test(await site.metrics()), "paths or users are told apart")
      // A histogram may fill a few more buckets.
      must(after.length < before.length + 1_000, `from ${before.length} to ${after.length} characters`)
    },
  },
]
