import { describe, expect, it } from "vitest"
import { until } from "../../testing/wait.ts"
import { inFrontOf, pool, rawClient, rawInstance, routeTo } from "../router.fixture.ts"

const handshake = "GET /ws HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: echo\r\n\r\n"
const agreed = "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: echo\r\n\r\n"

/** Accepts every upgrade with a greeting in the same packet, echoes, and sends a last message at the end. */
const echo = () =>
  rawInstance((socket) => {
    socket.once("data", (head) => {
      const end = head.indexOf("\r\n\r\n") + 4
      socket.write(`${agreed}hello|`)
      socket.write(head.subarray(end))
      socket.on("data", (chunk) => socket.write(chunk))
      socket.on("end", () => socket.end("|bye"))
    })
  })

describe("an upgraded connection", () => {
  it("forwards bytes both ways, including early data, and supports half-close", async () => {
    const { router, address } = await inFrontOf([await echo()])
    const client = rawClient(address, `${handshake}early|`)
    await until("the echo", () => client.text().endsWith("hello|early|"))
    expect(client.text().startsWith(agreed)).toBe(true)
    expect((await router.state()).instances["r1-0"]?.inFlight).toBe(1)
    client.socket.end("last")
    expect(await client.over).toBe("ended")
    expect(client.text().endsWith("hello|early|last|bye")).toBe(true)
    await until("its end", async () => (await router.counted("r1", "r1-0")).inFlight === 0)
    expect(await router.counted("r1", "r1-0")).toMatchObject({ requests: 1, status: { "1xx": 1 } })
  })

  it("holds its instance until the deadline, then it is closed and the instance released", async () => {
    const one = await echo()
    const { router, address } = await inFrontOf([one])
    const client = rawClient(address, handshake)
    await until("the tunnel", () => client.text().includes("hello|"))
    await router.route(routeTo([pool("r2", 100, one), pool("r1", 0, one)]))
    expect((await router.release("r1-0", 60_000)).body).toEqual({ released: false, weight: 0, inFlight: 1 })
    client.socket.write("still here")
    await until("the echo", () => client.text().includes("still here"))
    await until("the release", async () => {
      const { body } = await router.release("r1-0", 200)
      return (body as { released: boolean }).released
    })
    await client.over
  })

  it("that is silent for too long is closed", async () => {
    const { router, address } = await inFrontOf([await echo()], { tunnel: 200 })
    const client = rawClient(address, handshake)
    await client.over
    await until("its end", async () => (await router.counted("r1", "r1-0")).inFlight === 0)
  })
})
