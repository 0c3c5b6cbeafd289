import { once } from "node:events"
import { type RequestListener, request, type ServerResponse } from "node:http"
import { expect, it } from "vitest"
import { serveForTest } from "../../src/testing/http-server.ts"
import { chat, forwardTo } from "./sites.ts"

const serve = async (listener: RequestListener) => `http://${await serveForTest(listener)}`

/** Starts a request whose body never ends, and returns the function that gives it up. */
function startRequest(url: string) {
  const sent = request(url, { method: "POST" }).on("error", () => undefined)
  sent.write("{")
  return () => sent.destroy()
}

it("a forwarded request ends when its client leaves before the response", async () => {
  const arrived = Promise.withResolvers<ServerResponse>()
  const origin = await serve((_, response) => arrived.resolve(response))
  const leave = startRequest(await serve(forwardTo(origin)))
  const response = await arrived.promise
  leave()
  await once(response, "close")
  expect(response.writableEnded).toBe(false)
})

it("the chat drops a notification that is cut off, and receives the next one", async () => {
  const messages: string[] = []
  const arrived = Promise.withResolvers<ServerResponse>()
  const url = await serve((request, response) => {
    arrived.resolve(response)
    chat(messages)(request, response)
  })
  const leave = startRequest(url)
  const response = await arrived.promise
  leave()
  await once(response, "close")
  await fetch(url, { method: "POST", body: JSON.stringify({ text: "Rolled back" }) })
  expect(messages).toEqual(["Rolled back"])
})
