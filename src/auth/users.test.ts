import { chmodSync, mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { afterEach, beforeEach, expect, it } from "vitest"
import { hasRole } from "../api/access.ts"
import type { ApiParts } from "../api/parts.ts"
import { roles } from "../core/model/permissions.ts"
import { TooManyAttempts } from "../ports/users.ts"
import { type Access, writeAccess } from "./access-file.ts"
import { hashOf } from "./passwords.ts"
import { hashOfToken, userDirectoryIn } from "./users.ts"

const hour = 3_600_000
let dir: string
let file: string
let now: number
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), "immunity-people-"))
  file = join(dir, "access.json")
  now = 1_000_000
})
afterEach(() => rmSync(dir, { recursive: true }))

const password = "correct horse battery"
const miraWith = async (more: object = {}): Promise<Access["people"][number]> => ({
  name: "Mira Okafor",
  addresses: ["mira@example.com"],
  role: "approve",
  password: await hashOf(password),
  sessions: "1",
  ...more,
})
const open = (secret = "the server's token") => userDirectoryIn(file, secret, () => now)

it("a session lasts 12 hours, works across control planes, and expires on a password change", async () => {
  const mira = await miraWith()
  await writeAccess(file, { people: [mira], tokens: [] })
  const session = (await open().signIn("Mira Okafor", password)) ?? ""
  expect(open().ofSession(session)).toMatchObject({ name: "Mira Okafor", role: "approve" })
  expect(open("another secret").ofSession(session)).toBeUndefined()
  const [name, until = "", signature] = session.split(".")
  expect(open().ofSession([name, Number(until) + 1, signature].join("."))).toBeUndefined()
  for (const nonsense of ["", ".", "..", `${name}.${until}.`, `${name}`])
    expect(open().ofSession(nonsense)).toBeUndefined()
  now += 12 * hour
  expect(open().ofSession(session)).toBeUndefined()
  now -= hour
  const users = open()
  expect(users.ofSession(session)).toBeDefined()
  await writeAccess(file, { people: [{ ...mira, role: "look" }], tokens: [] })
  expect(users.ofSession(session)).toMatchObject({ role: "look" })
  await writeAccess(file, { people: [{ ...mira, sessions: "2" }], tokens: [] })
  expect(users.ofSession(session)).toBeUndefined()
})

it("five wrong passwords lock a name for a minute, and no other", async () => {
  await writeAccess(file, { people: [await miraWith(), await miraWith({ name: "Ana" })], tokens: [] })
  const users = open()
  for (let i = 0; i < 5; i++) expect(await users.signIn("Mira Okafor", `wrong ${i}`)).toBeUndefined()
  await expect(users.signIn("Mira Okafor", password)).rejects.toThrow(TooManyAttempts)
  expect(await users.signIn("Ana", password)).toBeDefined()
  expect(await users.signIn("nobody", password)).toBeUndefined()
  now += 60_000
  expect(await users.signIn("Mira Okafor", password)).toBeDefined()
})

it("wrong passwords from one address block that address for every name, and not the user", async () => {
  await writeAccess(file, { people: [await miraWith(), await miraWith({ name: "Ana" })], tokens: [] })
  const users = open()
  const tried = await Promise.allSettled(
    [1, 2, 3, 4, 5, 6].map((n) => users.signIn("Mira Okafor", "wrong", `2001:db8::${n}`)),
  )
  expect(tried.filter(({ status }) => status === "rejected")).toHaveLength(1)
  await expect(users.signIn("Ana", password, "2001:db8::7")).rejects.toThrow(TooManyAttempts)
  expect(await users.signIn("Mira Okafor", password, "192.0.2.1")).toBeDefined()
})

it("a user's token has the lower of both roles and is revoked with the user", async () => {
  const token = (name: string, more: object) => ({
    name,
    hash: hashOfToken(name),
    until: now + hour,
    ...more,
  })
  const tokens = [
    token("mine", { role: "administer", person: "Mira Okafor" }),
    token("less", { role: "approve", apps: { web: "administer" }, person: "Mira Okafor" }),
    token("preview", { role: "approve", apps: { "web-fix": "approve" }, person: "Mira Okafor" }),
    token("reader", { apps: { web: "look" }, person: "Mira Okafor" }),
    token("ci", { apps: { papi: "release" } }),
  ] as Access["tokens"]
  await writeAccess(file, { people: [await miraWith({ apps: { web: "release" } })], tokens })
  const users = open()
  const parts = {
    engine: { state: (app: string) => ({ source: app === "web-fix" ? { preview: { of: "web" } } : {} }) },
  } as unknown as ApiParts
  const highest = (token: string, app: string) => {
    const user = users.ofToken(token)
    return roles.findLast((role) => user && hasRole(parts, user, role, app))
  }
  expect(users.ofToken("mine")?.name).toBe("Mira Okafor")
  for (const name of ["mine", "less", "preview"])
    expect(
      ["papi", "web", "web-fix"].map((app) => highest(name, app)),
      name,
    ).toEqual(["approve", "release", "release"])
  expect(["papi", "web", "web-fix"].map((app) => highest("reader", app))).toEqual([undefined, "look", "look"])
  expect(users.ofToken("ci")).toMatchObject({ name: "ci", program: true, apps: { papi: "release" } })
  expect(users.ofToken("another")).toBeUndefined()
  await writeAccess(file, { people: [], tokens })
  expect(users.ofToken("mine")).toBeUndefined()
  now += hour
  expect(users.ofToken("ci")).toBeUndefined()
})

it("a corrupt or world-readable file denies all access and reports why", async () => {
  expect(open().known()).toBe(false)
  await writeAccess(file, { people: [await miraWith()], tokens: [] })
  chmodSync(file, 0o644)
  expect(() => open().known()).toThrow(`chmod 600 ${file}`)
  rmSync(file)
  writeFileSync(file, '{"people":[{"name":"Mira"}]}', { mode: 0o600 })
  expect(() => open().ofSession("a.b.c")).toThrow("Restore it from a backup")
})
