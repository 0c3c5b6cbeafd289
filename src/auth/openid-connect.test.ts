import { join } from "node:path"
import { expect, it } from "vitest"
import type { Identity } from "../ports/users.ts"
import { testFolder } from "../testing/folders.ts"
import { serveForTest } from "../testing/http-server.ts"
import { type Access, type GroupRole, writeAccess } from "./access-file.ts"
import { providerOf } from "./openid-connect.ts"
import { userDirectoryIn } from "./users.ts"

const client = { clientId: "immunity", clientSecret: "secret" }
const email = "user@example.com"
const encoded = (part: object): string => Buffer.from(JSON.stringify(part)).toString("base64url")

async function signIn(
  claims: object,
  info: object,
  settings: Partial<Access["provider"]> = {},
): Promise<Identity> {
  const address = await serveForTest(({ url, headers }, response) => {
    const json = (body: object) =>
      response.setHeader("content-type", "application/json").end(JSON.stringify(body))
    if (url === "/info") return json({ sub: "1", ...info })
    if (url !== "/token")
      return json({
        issuer,
        authorization_endpoint: issuer,
        token_endpoint: `${issuer}/token`,
        userinfo_endpoint: `${issuer}/info`,
      })
    if ((settings.clientAuth === "basic") !== (headers.authorization === `Basic ${btoa("immunity:secret")}`))
      return response.writeHead(401).end()
    const iat = Math.floor(Date.now() / 1_000)
    const token = {
      iss: issuer,
      aud: "immunity",
      sub: "1",
      iat,
      exp: iat + 600,
      nonce: query.get("nonce"),
      ...claims,
    }
    return json({
      access_token: "a",
      token_type: "Bearer",
      id_token: `${encoded({ alg: "RS256" })}.${encoded(token)}.x`,
    })
  })
  const issuer: string = `http://${address}`
  const provider = providerOf({ issuer, ...client, ...settings })
  const { url, memory } = await provider.begin(`${issuer}/back`)
  const query: URLSearchParams = new URL(url).searchParams
  return provider.finish(`${issuer}/back?code=c&state=${query.get("state")}`, memory)
}

it("reads the claims that Okta serves only as user info, with Basic client authentication", async () => {
  const info = { email, email_verified: true, groups: ["sre"] }
  expect(await signIn({ email }, info, { clientAuth: "basic" })).toEqual({ email, groups: ["sre"] })
  await expect(signIn({ email }, { email_verified: true })).rejects.toThrow("no verified email")
})

it("accepts only members of the configured Entra ID tenant, and ignores their email claim", async () => {
  const claims = { tid: "a", preferred_username: email, email: "other@example.com" }
  expect(await signIn(claims, {}, { tenant: "a" })).toEqual({ email, groups: [] })
  await expect(signIn(claims, {})).rejects.toThrow("set --tenant")
  await expect(signIn(claims, {}, { tenant: "b" })).rejects.toThrow("no verified email")
  await expect(signIn({ ...claims, idp: "guest" }, {}, { tenant: "a" })).rejects.toThrow("no verified email")
})

it("grants the roles of mapped groups until the session expires, the mapping changes or an account exists", async () => {
  const file = join(testFolder(), "access.json")
  const write = (groups: GroupRole[], users: Access["people"] = []) =>
    writeAccess(file, {
      people: users,
      tokens: [],
      provider: { issuer: "https://id.example.com", ...client, groups },
    })
  const groups: GroupRole[] = [
    { name: "dev", role: "release" },
    { name: "sre", role: "approve", app: "shop" },
  ]
  await write(groups)
  const users = userDirectoryIn(file, "key")
  expect(users.sessionOf({ email, groups: ["sales"] })).toBeUndefined()
  const session = users.sessionOf({ email, groups: ["dev", "sre"] }) ?? ""
  expect(users.ofSession(session)).toMatchObject({ name: email, role: "release", apps: { shop: "approve" } })
  expect(userDirectoryIn(file, "other key").ofSession(session)).toBeUndefined()
  expect(userDirectoryIn(file, "key", () => Date.now() + 13 * 3_600_000).ofSession(session)).toBeUndefined()
  await write([])
  expect(users.ofSession(session)).toBeUndefined()
  await write(groups, [{ name: "user", addresses: [email], role: "look", sessions: "s" }])
  expect(users.ofSession(session)).toBeUndefined()
  expect(users.ofSession(users.sessionOf({ email, groups: ["dev"] }) ?? "")?.role).toBe("look")
})
