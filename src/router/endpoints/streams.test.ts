import type { Socket } from "node:net"
import { setTimeout as sleep } from "node:timers/promises"
import { describe, expect, it } from "vitest"
import { judgeSignals, noSignals, observeSignal } from "../../core/judge/signals/signals.ts"
import type { Stats } from "../../protocol/router.ts"
import { until } from "../../testing/wait.ts"
import { instance, pool, rawClient, rawInstance, routeTo, TestRouter } from "../router.fixture.ts"

type Instance = Parameters<typeof pool>[2]

async function split(baseline: Instance, canary: Instance, patience: number) {
  const router = await TestRouter.open({ patience })
  await router.route(
    routeTo([pool("r1", 50, baseline), pool("r2", 50, canary)], { stable: "r1", inspect: ["content"] }),
  )
  const counts = async () => ((await router.stats()) as unknown as Stats).routes["papi/prod"]?.endpoints ?? {}
  return { address: await router.address(), counts }
}

describe("a WebSocket", () => {
  const upgrade = "Connection: Upgrade\r\nUpgrade: websocket\r\n\r\n"
  const accepted = Buffer.from(`HTTP/1.1 101 Switching Protocols\r\n${upgrade}`)
  const close = (code: number) => Buffer.from([0x88, 2, code >> 8, code & 0xff])
  /** Its payload looks like close frames. */
  const message = (header: readonly number[], bytes: number) =>
    Buffer.concat([Buffer.from([0x82, ...header]), Buffer.alloc(bytes, close(1011))])
  const messages = Buffer.concat([
    message([4], 4),
    message([126, 1, 0], 256),
    message([127, 0, 0, 0, 0, 0, 1, 0, 0], 65_536),
  ])

  type Side = (socket: Socket) => unknown
  const sends =
    (...frames: readonly Buffer[]): Side =>
    (socket) =>
      socket.end(Buffer.concat([accepted, ...frames]))
  const staysOpen: Side = (socket) => socket.on("end", () => socket.end()).write(accepted)

  /** The outcomes of the canary's connections, beside a baseline that closes normally. */
  async function connect(server: Side, client?: Side, patience = 5_000) {
    const serve = (side: Side) => rawInstance((socket) => socket.once("data", () => side(socket)))
    const { address, counts } = await split(await serve(sends(close(1000))), await serve(server), patience)
    const open = async () => {
      const { socket, over } = rawClient(address, `GET /live HTTP/1.1\r\nHost: x\r\n${upgrade}`)
      socket.once("data", () => client?.(socket))
      await over
    }
    for (let i = 0; i < 4; i++) await open()
    await Promise.all(Array.from({ length: 20 }, open))
    const all = await counts()
    const outcomes = Object.keys(all.r2?.["GET /live"] ?? {}).filter(
      (name) => !/^(ms:|prompt|hanging)/.test(name),
    )
    return { all, outcomes: outcomes.sort() }
  }

  it("fails a release that closes it at once with 1011", async () => {
    const { all, outcomes } = await connect(sends(close(1011)))
    expect(outcomes).toEqual(["websocket-error"])
    const settings = { metrics: [], signals: { enabled: ["endpoints"] as const, accept: [] } }
    const data = { kind: "endpoints", weight: 0.5, canary: all.r2 ?? {}, baseline: all.r1 ?? {} } as const
    const state = [data, data, data].reduce((past, one) => observeSignal(past, one, settings), noSignals)
    expect(judgeSignals(state, settings).verdicts).toMatchObject([
      {
        kind: "worse",
        because: expect.stringMatching(/GET \/live: (\d+) of \1 requests opened a WebSocket/),
      },
    ])
  })

  it.each<[string, Side, string, Side?]>([
    ["an error after messages", sends(messages, close(1011)), "websocket-error"],
    [
      "an error in pieces",
      async (socket) => {
        socket.setNoDelay().write(accepted)
        for (const byte of Buffer.concat([message([126, 0, 2], 2), close(1014)]))
          await sleep(2, socket.write(Buffer.of(byte)))
        socket.end()
      },
      "websocket-error",
    ],
    ["an end without a close frame", sends(), "failed"],
    ["a normal close", sends(messages, close(1000)), "status:101"],
    ["a shutdown", sends(close(1001)), "status:101"],
    ["a close without a code", sends(Buffer.of(0x88, 0)), "status:101"],
    ["a client that disconnects", staysOpen, "status:101", (socket) => socket.resetAndDestroy()],
    [
      "the echo of a client's error",
      (socket) => socket.once("data", () => socket.end(close(1011))).write(accepted),
      "status:101",
      (socket) => socket.write(Buffer.of(0x81, 0x81, 1, 2, 3, 4, 9, 0x88, 0x82, 0, 0, 0, 0, 3, 0xf3)),
    ],
  ])("counts %s", async (_, server, feature, client) => {
    expect((await connect(server, client)).outcomes).toEqual([feature])
  })

  it.each<[string, Buffer, readonly string[]]>([
    ["an error", close(1011), ["status:101", "websocket-error"]],
    ["no frame", Buffer.of(), ["status:101"]],
  ])("is a success once it has lasted, and may then end with %s", async (_, last, outcomes) => {
    const server: Side = (socket) => sleep(1_000, socket.write(accepted)).then(() => socket.end(last))
    expect((await connect(server, undefined, 50)).outcomes).toEqual(outcomes)
  })
})

it("examines the start of an event stream that stays open", async () => {
  const sending = (event: string) =>
    instance((_, response) => {
      response.writeHead(200, { "content-type": "text/event-stream" }).write(`event: ${event}\ndata: {}\n\n`)
    })
  const { address, counts } = await split(await sending("price"), await sending("error"), 50)
  await until("the error event", async () => {
    rawClient(address, "GET /live HTTP/1.1\r\nHost: x\r\n\r\n")
    return (await counts()).r2?.["GET /live"]?.["trait:error:body[].error=present"]
  })
})
