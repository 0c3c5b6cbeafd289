import { createServer, type IncomingHttpHeaders } from "node:http"
import type { AddressInfo } from "node:net"
import { afterAll, beforeAll, describe, expect, it } from "vitest"
import type { HookRequest } from "../../core/state/effects.ts"
import { slowMinute } from "../../testing/wait.ts"
import { webhookHooks } from "./hook.ts"

const question: HookRequest = {
  id: "papi-hook-board-r7-1",
  app: "papi",
  hook: "board",
  stage: "before-traffic",
  commit: "c".repeat(40),
  subject: "faster",
  author: "Ana",
  region: "prod",
  rollout: 7,
}

let reply: readonly [status: number, text: string] = [204, ""]
const got: { readonly headers: IncomingHttpHeaders; readonly body: string }[] = []
const server = createServer(async (request, response) => {
  let body = ""
  for await (const part of request) body += String(part)
  got.push({ headers: request.headers, body })
  response.writeHead(reply[0]).end(reply[1])
})
beforeAll(() => new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve)))
afterAll(() => {
  server.close()
})

const hooks = webhookHooks({
  now: () => 1_700_000_000_000,
  publicUrl: () => "https://immunity.example",
  addressOf: () => `http://127.0.0.1:${(server.address() as AddressInfo).port}/secret`,
  keysOf: () => ["whsec_a2V5"],
})
const send = (status: number, text = "") => {
  reply = [status, text]
  return hooks.call("board", question, AbortSignal.timeout(slowMinute))
}

describe("a webhook hook", () => {
  it("is signed like a notification, reports what it is about, and links to the rollout", async () => {
    expect(await send(204)).toBeUndefined()
    expect(got[0]?.headers).toMatchObject({
      "webhook-id": question.id,
      "webhook-timestamp": "1700000000",
      "webhook-signature": expect.stringMatching(/^v1,[\w+/]{43}=$/),
    })
    expect(JSON.parse(got[0]?.body ?? "")).toEqual({
      type: "hook",
      ...question,
      url: "https://immunity.example/a/papi/r/7",
    })
  })

  it.each([
    [409, "freeze until Monday\nsee the calendar", "freeze until Monday"],
    [503, "", "the webhook board returned HTTP 503"],
    [502, "<html><body>Bad gateway", "the webhook board returned HTTP 502"],
    [302, "", "the webhook board returned HTTP 302"],
    [409, "x".repeat(70_000), "x".repeat(300)],
  ])("blocks on any non-2xx response: %i %s", async (status, text, because) => {
    expect(await send(status, text)).toBe(because)
  })
})
