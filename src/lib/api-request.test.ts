import { once } from "node:events"
import { text } from "node:stream/consumers"
import { expect, it } from "vitest"
import { serveForTest } from "../testing/http-server.ts"
import { apiRequest } from "./api-request.ts"

const get = { method: "GET", headers: {} }
const impatient = { connectMs: 60_000, silenceMs: 50 }

const echo = (): Promise<string> =>
  serveForTest(async (request, response) => {
    const { method, url, headers } = request
    if (url === "/moved") return response.writeHead(308, { location: "/here" }).end()
    return response.writeHead(409).end(`${method} ${url} ${headers.authorization} ${await text(request)}`)
  })

it.each(["POST", "DELETE"])("sends the body of a %s, and resolves for any status", async (method) => {
  const request = { method, headers: { authorization: "token" }, body: "größer" }
  const { status, body } = await apiRequest(`http://${await echo()}/here?a=1`, request)
  expect([status, await text(body)]).toEqual([409, `${method} /here?a=1 token größer`])
})

it("follows a redirect with the same method, token and body", async () => {
  const request = { method: "POST", headers: { authorization: "token" }, body: "{}" }
  const { body } = await apiRequest(`http://${await echo()}/moved`, request)
  expect(await text(body)).toBe("POST /here token {}")
})

it("does not send the token to another origin", async () => {
  const location = `http://${await echo()}/here`
  const address = await serveForTest((_, response) => response.writeHead(307, { location }).end())
  const { body } = await apiRequest(`http://${address}/`, { ...get, headers: { authorization: "token" } })
  expect(await text(body)).toBe("GET /here undefined ")
})

it("fails when the server sends no response", async () => {
  const address = await serveForTest(() => undefined)
  await expect(apiRequest(`http://${address}/`, get, impatient)).rejects.toThrow("timed out after 0.05s")
})

it("fails when the server stops in the middle of a body", async () => {
  const address = await serveForTest((_, response) => response.write("["))
  const read = apiRequest(`http://${address}/`, get, impatient).then(({ body }) => text(body))
  await expect(read).rejects.toThrow("timed out after 0.05s")
})

it("waits for a slow reader", async () => {
  const hasWaited = Promise.withResolvers<void>()
  const address = await serveForTest((_, response) => {
    response.write("[")
    void hasWaited.promise.then(() => response.end("]"))
  })
  const { body } = await apiRequest(`http://${address}/`, get, { ...impatient, silenceMs: 2_000 })
  await once(body, "timeout")
  hasWaited.resolve()
  expect(await text(body)).toBe("[]")
})

it("can be cancelled", async () => {
  const cancel = new AbortController()
  const address = await serveForTest(() => cancel.abort())
  await expect(apiRequest(`http://${address}/`, { ...get, signal: cancel.signal })).rejects.toThrow("aborted")
})
