import { setTimeout as sleep } from "node:timers/promises"
import type { CheckContext, Item, PoolSetup } from "../product.ts"
import { Embedded } from "../products/embedded.ts"
import { Backend } from "../support/backend.ts"
import { Client } from "../support/client.ts"
import { Crowd, sendAll, sendTimes, sigmas, Visitor } from "../support/load.ts"
import { isThere, killGroup, start } from "../support/program.ts"
import { fieldOf } from "../support/read-responses.ts"
import { becomes, must, soon } from "../support/waiting.ts"
import { request } from "./plain.ts"

export const poolOf = (name: string, weight: number, ...backends: readonly Backend[]): PoolSetup => ({
  name,
  weight,
  instances: backends.map(({ address }, at) => ({ id: `${name}-${at}`, address })),
})

async function twoPools(context: CheckContext): Promise<{
  readonly stable: Backend
  readonly canary: Backend
  readonly split: (share: number) => readonly PoolSetup[]
}> {
  const stable = await Backend.open(context.cleanup, "stable")
  const canary = await Backend.open(context.cleanup, "canary")
  const split = (share: number) => [poolOf("stable", 100 - share, stable), poolOf("canary", share, canary)]
  return { stable, canary, split }
}

const drainDeadline = 1_500

/** Items on commands of the control plane. */
export const control: readonly Item[] = [
  {
    id: "46",
    title: "a slow request, an event stream and a WebSocket drain or close at the deadline",
    async check(context) {
      const leaving = await Backend.open(context.cleanup, "leaving")
      const staying = await Backend.open(context.cleanup, "staying")
      for (const backend of [leaving, staying]) {
        const usual = backend.onRequest
        backend.onHead = (seen) => {
          if (seen.target !== "/ws") return
          seen.socket.removeAllListeners("data")
          seen.socket.write(
            "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: echo\r\n\r\n",
          )
          seen.socket.on("data", (chunk) => seen.socket.write(chunk))
        }
        backend.onRequest = (seen) => {
          if (seen.target === "/slow") setTimeout(() => usual(seen), 700)
          else if (seen.target === "/events") {
            seen.socket.write(
              "HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nTransfer-Encoding: chunked\r\n\r\n",
            )
            const timer = setInterval(() => seen.socket.write("8\r\ndata: 1\n\r\n"), 50)
            seen.socket.on("close", () => clearInterval(timer))
          } else if (seen.target !== "/ws") usual(seen)
        }
      }
      const site = await context.open({ pools: [poolOf("all", 100, leaving, staying)], drainDeadline })
      const onLeaving = async (target: string, fields: readonly string[] = []) => {
        for (;;) {
          const before = leaving.requests.length
          const client = await Client.connect(site.address, context.cleanup)
          client.send(request("GET", target, fields), "GET")
          const count = leaving.requests.length + staying.requests.length
          await soon("the request", () => leaving.requests.length + staying.requests.length > count)
          if (leaving.requests.length > before) return client
          client.socket.destroy()
        }
      }
      const events = await onLeaving("/events")
      const socket = await onLeaving("/ws", ["Connection: Upgrade", "Upgrade: echo"])
      await soon("both to flow", () => events.text.includes("data: 1") && socket.text.includes(" 101 "))
      const slow = await onLeaving("/slow")
      await site.drain("all-0")
      const drainedAt = performance.now()
      const before = leaving.requests.length
      const after = await sendTimes(site, context.cleanup, 40)
      must(
        after.every((one) => one.status === 200),
        "requests failed after the drain",
      )
      must(leaving.requests.length === before, "the drained instance got a new request after the ack")
      const [response] = await slow.settled(1)
      must(response?.status === 200 && response.isWhole, "the slow request did not finish")
      let eventsEnd = 0
      let socketEnd = 0
      await soon(
        "the end of stream and WebSocket",
        () => {
          if (eventsEnd === 0 && events.state !== "open") eventsEnd = performance.now() - drainedAt
          if (socketEnd === 0 && socket.state !== "open") socketEnd = performance.now() - drainedAt
          return eventsEnd > 0 && socketEnd > 0
        },
        drainDeadline + 5_000,
      )
      for (const [name, end] of [
        ["the event stream", eventsEnd],
        ["the WebSocket", socketEnd],
      ] as const) {
        must(end > drainDeadline - 300, `${name} was cut after ${Math.round(end)} of ${drainDeadline} ms`)
        must(end < drainDeadline + 3_000 * context.patience, `${name} lived on for ${Math.round(end)} ms`)
      }
    },
  },
  {
    id: "47",
    title:
      "traffic switches under load cause no failures or stale responses, and a rollback takes under 50ms",
    async check(context) {
      const { split } = await twoPools(context)
      const site = await context.open({ pools: split(0), workers: 2 })
      const crowd = new Crowd(site, context.cleanup, 8)
      await sleep(100)
      const times: number[] = []
      const acks: { readonly at: number; readonly until: number; readonly wanted: string }[] = []
      for (let turn = 0; turn < 20; turn += 1) {
        const share = turn % 2 === 0 ? 100 : 0
        const before = performance.now()
        await site.apply(split(share))
        const at = performance.now()
        if (share === 0) times.push(at - before)
        await sleep(60)
        acks.push({ at, until: performance.now(), wanted: share === 100 ? "canary" : "stable" })
      }
      await crowd.stop()
      const failed = crowd.requests.filter((one) => one.status !== 200).length
      must(failed === 0, `${failed} of ${crowd.requests.length} requests failed`)
      const stale = acks.flatMap(({ at, until, wanted }) =>
        crowd.requests.filter((one) => one.startedAt > at && one.startedAt < until && one.body !== wanted),
      )
      must(stale.length === 0, `${stale.length} answers of the wrong pool after the ack`)
      // The best of ten: on a busy machine the others measure the machine.
      must(
        Math.min(...times) < 50 * context.patience,
        `the quickest way back took ${Math.round(Math.min(...times))} ms`,
      )
    },
  },
  {
    id: "48",
    title: "stickiness survives workers, restarts and growing weights, and changes with the salt",
    async check(context) {
      const { split } = await twoPools(context)
      const site = await context.open({ pools: split(5), sticky: true, salt: "one", workers: 2 })
      const users = Array.from({ length: 1_000 }, (_, at) => ({ fields: [`Cookie: a=b; user=user-${at}`] }))
      const sides = async () => (await sendAll(site, context.cleanup, users)).map((one) => one.body)
      const few = await sides()
      must(JSON.stringify(await sides()) === JSON.stringify(few), "users change sides on other connections")
      const inCanary = (all: readonly string[]) => all.filter((side) => side === "canary").length
      must(
        few.every((side) => side !== ""),
        "a request failed",
      )
      must(sigmas(inCanary(few), 1_000, 0.05) <= 3, `${inCanary(few)} of 1,000 users at 5 %`)
      await site.apply(split(20))
      const more = await sides()
      must(sigmas(inCanary(more), 1_000, 0.2) <= 3, `${inCanary(more)} of 1,000 users at 20 %`)
      const isSuperset = few.every((side, at) => side !== "canary" || more[at] === "canary")
      must(isSuperset, "a user left the canary when its share grew")
      await site.restart()
      must(JSON.stringify(await sides()) === JSON.stringify(more), "users changed sides over a restart")
      await site.apply(split(20), "two")
      const others = await sides()
      const both = others.filter((side, at) => side === "canary" && more[at] === "canary").length
      must(both < inCanary(more) / 2, "another salt chooses the same users")
      const visitor = new Visitor(site, context.cleanup)
      const anonymous = new Set<string>()
      for (let turn = 0; turn < 20; turn += 1) {
        const { response, body } = await visitor.get()
        const given = response && fieldOf(response, "set-cookie")
        const cookie = given && /^(user=[^;]+)/.exec(given)?.[1]
        if (cookie === undefined || cookie === null) anonymous.add(body)
        else {
          const again = await visitor.get("/", [`Cookie: ${cookie}`])
          must(again.body === body, "a user with a cookie of the router changed sides")
        }
      }
      must(anonymous.size <= 1, "a user without a cookie changes sides and gets no cookie")
    },
  },
  {
    id: "49",
    title: "weights of 1%, 5% and 25% hold within three standard deviations",
    async check(context) {
      const { split } = await twoPools(context)
      const site = await context.open({ pools: split(1), workers: 2 })
      for (const share of [1, 5, 25]) {
        await site.apply(split(share))
        const responses = await sendTimes(site, context.cleanup, 2_000)
        const hits = responses.filter((one) => one.body === "canary").length
        must(
          responses.every((one) => one.status === 200),
          "a request failed",
        )
        must(sigmas(hits, responses.length, share / 100) <= 3, `${hits} of ${responses.length} at ${share} %`)
      }
    },
  },
  {
    id: "55",
    title: "traffic and weights survive a control plane crash, and its successor takes over",
    async check(context) {
      const { split } = await twoPools(context)
      const site = await context.open({ pools: split(0) })
      const plane = start(site.controlBy(split(25)), context.cleanup)
      await soon(
        "the order to be true",
        async () => (await sendTimes(site, context.cleanup, 50)).some((one) => one.body === "canary"),
        20_000,
      )
      // A reload does not reach all workers at the same moment.
      await sleep(500)
      killGroup(plane.pid)
      await plane.over
      const responses = await sendTimes(site, context.cleanup, 1_000)
      must(
        responses.every((one) => one.status === 200),
        "requests failed without a control plane",
      )
      const hits = responses.filter((one) => one.body === "canary").length
      must(sigmas(hits, 1_000, 0.25) <= 4, `${hits} of 1,000 at 25 %`)
      if (site instanceof Embedded) {
        const state = (await site.call("GET", "/state")).body as {
          readonly apps: Readonly<Record<string, { readonly generation: number }>>
        }
        const known = state.apps.conformance?.generation
        must(known === site.generation, `the router remembers generation ${known}, not ${site.generation}`)
      }
      await site.apply(split(100))
      const after = await sendTimes(site, context.cleanup, 50)
      must(
        after.every((one) => one.body === "canary"),
        "the next control plane's order is not true",
      )
    },
  },
  {
    id: "56",
    title: "a killed worker is replaced within a second while another serves",
    async check(context) {
      const { split } = await twoPools(context)
      const times: number[] = []
      for (let turn = 0; turn < 3; turn += 1) {
        const site = await context.open({ pools: split(0), workers: 2 })
        await soon("workers", async () => (await site.workers()).length > 0)
        const before = await site.workers()
        const [victim] = before
        must(victim !== undefined, "there are no workers")
        const at = performance.now()
        process.kill(victim, "SIGKILL")
        // The requests that a worker has when it dies are lost, so the count begins after its end.
        await soon("its end", async () => (await isThere(victim)) === false)
        const responses = await sendTimes(site, context.cleanup, 30)
        const failed = responses.filter((one) => one.status !== 200).length
        must(failed === 0, `${failed} of 30 new requests failed after a worker had gone`)
        const isBack = await becomes(async () => (await site.workers()).length >= before.length, 20_000)
        must(isBack, "no new worker came")
        times.push(performance.now() - at)
      }
      // The best of three: on a busy machine the others measure the machine.
      must(
        Math.min(...times) < 1_000 * context.patience,
        `the quickest new worker took ${Math.round(Math.min(...times))} ms`,
      )
    },
  },
  {
    id: "57",
    title: "a command with a stale generation is rejected",
    async check(context) {
      const { split } = await twoPools(context)
      const site = await context.open({ pools: split(0) })
      must(site instanceof Embedded, "there is nothing to ask")
      await site.apply(split(0))
      await site.apply(split(0))
      for (const generation of [site.generation - 1, site.generation]) {
        const update = await site.setTableWith(generation, split(100))
        must(update.status === 409, `generation ${generation} was answered ${update.status}`)
      }
      const responses = await sendTimes(site, context.cleanup, 50)
      must(
        responses.every((one) => one.body === "stable"),
        "an order that was refused is true",
      )
    },
  },
]
