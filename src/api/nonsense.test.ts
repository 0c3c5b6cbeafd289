import { afterAll, expect, it, vi } from "vitest"
import { StoreFull } from "../ports/store-full.ts"
import type { ApiParts } from "./parts.ts"
import { createApi } from "./server.ts"

const by: string[] = []
const killSwitch = {
  because: () => [],
  set: async (name: string) => {
    by.push(name)
  },
}
const clock = { mono: () => 0, now: () => 0 }
const parts = { clock, ready: Promise.resolve(), token: "t", killSwitch, log: { warn: () => undefined } }
const api = await createApi(parts as unknown as ApiParts)
afterAll(() => api.close())

const post = (headers: Readonly<Record<string, string>>, body = '{"reason":"x"}') =>
  api.inject({
    method: "POST",
    url: "/v1/kill-switch/set",
    headers: { authorization: "Bearer t", "content-type": "application/json", host: "here", ...headers },
    payload: body,
  })

it("an address that is none is refused as any other mistake is, and with every guard", async () => {
  for (const url of ["/%ff", "/v1/apps/%E0%A4%A"]) {
    const response = await api.inject({ method: "GET", url })
    expect([response.statusCode, response.headers["content-type"], response.json()]).toEqual([
      400,
      "application/problem+json; charset=utf-8",
      expect.objectContaining({ code: "bad-request", detail: expect.stringContaining("not a valid url") }),
    ])
    expect(response.headers["content-security-policy"]).toContain("default-src 'none'")
  }
})

it("an origin that is no address is another one", async () => {
  for (const origin of ["garbage", "http://", "https://elsewhere"])
    expect([origin, (await post({ origin })).json()]).toEqual([
      origin,
      expect.objectContaining({ code: "cross-origin", status: 403 }),
    ])
  expect((await post({ origin: "http://here" })).statusCode).toBe(200)
})

it("a command that cannot be stored names the full disk", async () => {
  vi.spyOn(killSwitch, "set").mockRejectedValueOnce(new StoreFull("/data/immunity.db"))
  expect((await post({})).json()).toMatchObject({
    code: "no-room",
    detail: expect.stringContaining("/data/immunity.db is full"),
  })
})

it("a body may have a byte order mark and CRLF line endings", async () => {
  expect((await post({}, '\uFEFF{\r\n"reason": "x"\r\n}\r\n')).statusCode).toBe(200)
})

it("an unsupported content type is reported as such", async () => {
  expect((await post({ "content-type": "text/plain" })).json()).toMatchObject({ code: "wrong-type" })
})

it("records commands under the exact actor name, in any script", async () => {
  by.length = 0
  const names = [
    "Mira",
    "Jörg Müller",
    "李明",
    "CORP\\mira",
    "mira@example.com",
    "علی\u200cرضا",
    "शरद\u200cचन्द्र",
    "लक्\u200dष्मी",
  ]
  for (const name of names) await post({ "x-immunity-actor": encodeURIComponent(name) })
  await post({})
  expect(by).toEqual([...names, "operator"])
  for (const name of [
    "",
    "  ",
    "a\nb",
    "a\u202eb",
    "a\u2028b",
    "x".repeat(81),
    "Mi\u200dra",
    "Mi\u200cra",
    "علی\u200c",
    "\u200cعلی",
    "علی\u200c\u200cرضا",
    "\u200b",
    "ع\u200bل",
  ])
    expect([name, (await post({ "x-immunity-actor": encodeURIComponent(name) })).json()]).toEqual([
      name,
      expect.objectContaining({
        code: "bad-request",
        detail: expect.stringContaining("x-immunity-actor is invalid"),
      }),
    ])
  expect((await post({ "x-immunity-actor": "100%" })).statusCode).toBe(400)
  expect(by).toHaveLength(9)
})
