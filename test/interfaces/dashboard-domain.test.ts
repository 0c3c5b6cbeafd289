// The API's side of the dashboard's domain, with the headers that the router adds.
import { createHmac } from "node:crypto"
import { join } from "node:path"
import type { InjectOptions } from "fastify"
import { expect, it, onTestFinished } from "vitest"
import { imageKey, pushToken } from "../../src/api/access.ts"
import { writeAccess } from "../../src/auth/access-file.ts"
import { hashOf } from "../../src/auth/passwords.ts"
import { userDirectoryIn } from "../../src/auth/users.ts"
import type { GitHost } from "../../src/ports/git-host.ts"
import { served } from "../../src/testing/core-scenarios.ts"
import { papiPolicy } from "../../src/testing/core-world.ts"
import { testFolder } from "../../src/testing/folders.ts"
import { apiAlone, token } from "../support/api-alone.ts"

const [host, password] = ["ops.shop.test", "a password of this test"]
const forwarded = { host, via: "2.0 immunity", "x-forwarded-for": "192.0.2.1", "x-forwarded-proto": "https" }

/** Reading is open to everybody through the tunnel, which must not apply to the domain. */
async function open(gitHost?: Pick<GitHost, "read">) {
  const file = join(testFolder(), "access.json")
  const ana = { name: "ana", addresses: [], password: await hashOf(password), sessions: "1" }
  const people = [
    { ...ana, role: "administer" as const },
    { ...ana, name: "guest", apps: { other: "look" as const } },
  ]
  await writeAccess(file, { people, tokens: [], private: false })
  const [users, ofDomain] = [userDirectoryIn(file, token), userDirectoryIn(file, host)]
  const alone = await apiAlone(served(papiPolicy()), {
    users,
    domain: { name: () => host, isRouted: () => true, status: () => undefined, users: () => ofDomain },
    pages: { render: (name) => name, asset: () => ({ type: "text/css", body: "" }) },
    gitHostOf: () => gitHost as GitHost | undefined,
  })
  onTestFinished(() => alone.api.close())
  const send = (method: string, url: string, headers: object = {}, payload?: object | string) =>
    alone.api.inject({ method, url, headers: { ...forwarded, ...headers }, payload } as InjectOptions)
  const signIn = (name = "ana", given = password, headers: object = {}) =>
    send("POST", "/login", headers, { name, password: given })
  const cookieOf = async (name: string) =>
    String((await signIn(name)).headers["set-cookie"]).split(";")[0] ?? ""
  return { ...alone, send, signIn, cookieOf }
}

it("refuses every route without a session, except those of the sign-in", async () => {
  const { routes, send, changed } = await open()
  expect(routes.map(({ url }) => url)).toEqual(expect.arrayContaining(["/healthz", "/metrics", "/a/:app"]))
  const admitted = new Set<string>()
  for (const { method, url } of [...routes, { method: "GET", url: "/unknown" }]) {
    const { statusCode } = await send(method, url.replace(":app", "papi").replaceAll(/:\w+/g, "1"))
    if (statusCode !== 401) admitted.add(url)
  }
  expect([...admitted].sort()).toEqual(["/login", "/login/provider"])
  expect(changed).toEqual([])
  expect((await send("GET", "/assets/style.css")).statusCode).toBe(200)
})

it("accepts a webhook only with its signature", async () => {
  const { send } = await open({ read: (headers) => (headers["x-signed"] ? { kind: "news" } : undefined) })
  expect((await send("POST", "/webhooks/papi")).statusCode).toBe(401)
  expect((await send("POST", "/webhooks/papi", { "x-signed": "yes" })).statusCode).toBe(202)
  const body = JSON.stringify({ events: [] })
  const image = (key: string) => {
    const signature = `sha256=${createHmac("sha256", key).update(body).digest("hex")}`
    const headers = { "content-type": "application/json", "x-hub-signature-256": signature }
    return send("POST", "/webhooks/papi/images?repository=a.test/b", headers, body)
  }
  expect((await image("another key")).statusCode).toBe(401)
  expect((await image(imageKey(token, "papi"))).statusCode).toBe(202)
})

it("applies roles, and accepts tokens for what they permit", async () => {
  const { send, cookieOf } = await open()
  const statusWith = async (headers: object) =>
    (await send("GET", "/v1/apps/papi/routes", headers)).statusCode
  expect(await statusWith({ cookie: await cookieOf("guest") })).toBe(403)
  expect(await statusWith({ authorization: `Bearer ${pushToken(token)}` })).toBe(401)
  expect((await send("GET", "/openapi.json", { authorization: `Bearer ${token}` })).statusCode).toBe(200)
})

it("keeps its session in a cookie that no other host can set, and that the tunnel does not accept", async () => {
  const { api, send, signIn } = await open()
  const line = String((await signIn()).headers["set-cookie"])
  expect(line).toMatch(/^__Host-immunity=[^;]+; Path=\/; HttpOnly; SameSite=Lax; Max-Age=43200; Secure$/)
  const cookie = line.split(";")[0] ?? ""
  const plain = cookie.replace("__Host-", "")
  const statusWith = async (sent: string) => (await send("GET", "/openapi.json", { cookie: sent })).statusCode
  expect(await statusWith(`immunity=tossed; ${cookie}`)).toBe(200)
  expect([await statusWith(plain), await statusWith(`a=b; \u00a0${cookie}`)]).toEqual([401, 401])
  const local = await api.inject({ method: "POST", url: "/v1/apps/papi/pause", headers: { cookie: plain } })
  expect(local.statusCode).toBe(401)
  expect((await send("POST", "/login", {}, { token })).statusCode).toBe(401)
})

it("refuses changes and sign-ins from a sibling, another port, plain HTTP and a hidden origin", async () => {
  const { send, signIn, cookieOf, changed } = await open()
  const cookie = await cookieOf("ana")
  const pause = (origin: string) =>
    send("POST", "/v1/apps/papi/pause", { cookie, origin }, { reason: "a test" })
  for (const origin of ["https://shop.test", `https://${host}:8443`, `http://${host}`, "null"]) {
    expect((await pause(origin)).json().code, origin).toBe("cross-origin")
    expect((await signIn("ana", password, { origin })).json().code, origin).toBe("cross-origin")
  }
  expect(changed).toEqual([])
  await pause(`https://${host}`)
  expect(changed).toEqual(["pause"])
})

it("offers no sign-in over plain HTTP or under another name", async () => {
  const { send } = await open()
  expect((await send("GET", "/login", { "x-forwarded-proto": "http" })).statusCode).toBe(403)
  expect((await send("GET", "/v1/apps", { host: "127.0.0.1:7300" })).statusCode).toBe(404)
})

it("limits wrong passwords by the address that the router saw, and leaves the owner and the tunnel alone", async () => {
  const { api, signIn } = await open()
  const from = async (hops: string, given: string) =>
    (await signIn("ana", given, { "x-forwarded-for": hops })).statusCode
  for (let n = 0; n < 5; n++) expect(await from(`198.51.100.${n}, 192.0.2.9`, "wrong")).toBe(401)
  expect([await from("192.0.2.9", password), await from("192.0.2.1", password)]).toEqual([429, 303])
  const local = await api.inject({ method: "POST", url: "/login", payload: { name: "ana", password } })
  expect(local.statusCode).toBe(303)
})
