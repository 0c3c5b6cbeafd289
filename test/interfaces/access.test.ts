import { readFileSync, rmSync } from "node:fs"
import { request } from "node:https"
import { join } from "node:path"
import { afterAll, describe, expect, it } from "vitest"
import { controlPlaneName, newKey, openAuthority, serverHost } from "../../src/agent/trust/authority.ts"
import { controlPlaneCredentials, openEnrollmentServer } from "../../src/agent/trust/enrollment-server.ts"
import { Registry } from "../../src/agent/trust/registry.ts"
import { pushToken } from "../../src/api/access.ts"
import { type CommandName, commands } from "../../src/api/contract/commands.ts"
import type { Definition, Given } from "../../src/api/contract/definition.ts"
import type { Operation } from "../../src/api/contract/operation.ts"
import { reads } from "../../src/api/contract/reads.ts"
import { type Access, writeAccess } from "../../src/auth/access-file.ts"
import { hashOfToken, userDirectoryIn } from "../../src/auth/users.ts"
import { send } from "../../src/cli/remote/declared.ts"
import { type Role, roles as rights } from "../../src/core/model/permissions.ts"
import { exit, type Stop } from "../../src/lib/exit.ts"
import { analysisSettings } from "../../src/testing/analysis-settings.ts"
import { CoreWorld, papiPolicy } from "../../src/testing/core-world.ts"
import { sharedFolder } from "../../src/testing/folders.ts"
import { servedRoutes } from "../../src/testing/served-routes.ts"
import { pages } from "../../web/pages.tsx"
import { apiAlone, token } from "../support/api-alone.ts"

const page = "docs/reference/http-api.md"
const folder = sharedFolder()

/** A rollout of Ana's commit waits at a gate that she may not open. */
const world = new CoreWorld()
const policy = papiPolicy()
world.push("a", {
  ...policy,
  regions: policy.regions.map((region) => ({ ...region, gate: { expires: 86_400_000, notAuthor: true } })),
})
world.settle()
const file = join(folder, "access.json")
const { api, changed } = await apiAlone(world, { users: userDirectoryIn(file, token), pages })
const url = await api.listen({ host: "127.0.0.1", port: 0 })
afterAll(async () => {
  await api.close()
})

/** A value for each place of a path and each required field of a body. */
const samples: Given = {
  name: "db",
  app: "papi",
  n: "1",
  id: "1",
  region: "prod3",
  server: "local",
  hash: "a",
  reason: "a test",
  url: "https://git.example.com/papi.git",
  yaml: "version: 1",
  minutes: 5,
  version: 0,
  with: "blog",
  action: "halt",
  branch: "main",
  commit: "abcdef0",
  image: `registry.example.com/team/papi@sha256:${"a".repeat(64)}`,
  changes: [{ key: "KEY", value: "1" }],
  paths: ["body.price"],
  sizes: { web: 2 },
  runId: "0123456789abcdef",
  command: "true",
  settings: analysisSettings,
  release: "v2",
  checksum: "abc",
  canary: "v=2",
  baseline: "v=1",
  measurements: [{ instance: "papi-1", release: "abcdef0", metric: "sales", value: 1 }],
}

function sampleOf(name: string, { path, body }: Definition): Given {
  const places = [...path.matchAll(/\{(\w+)\}/g)].map(([, place = ""]) => place)
  return Object.fromEntries(
    [...places, ...(body.required ?? [])].map((field) => {
      if (field in samples) return [field, samples[field]]
      throw new Error(
        `${name} takes ${field}: give it a value among the samples of test/interfaces/access.test.ts`,
      )
    }),
  )
}

const all = Object.entries<Definition>(commands)
const cells = new Map(
  [...readFileSync(page, "utf8").matchAll(/^\| `(\w+ \/\S*)` \|(.+)\|$/gm)].map(
    ([, operation = "", row = ""]) => [operation, row.split("|").map((cell) => cell.trim())],
  ),
)
/** The cells of an operation in the documented table: one for each role, then the form. */
function documented(method: string, path: string): readonly string[] {
  const row = cells.get(`${method.toUpperCase()} ${path}`)
  if (row) return row
  throw new Error(
    `${page} has no row for ${method.toUpperCase()} ${path}: declare it in src/api/contract with the token that it needs, run node scripts/references.ts, and check the new row`,
  )
}

const roles = [
  { role: "no token", shown: undefined },
  { role: "push token", shown: pushToken(token) },
  { role: "server's token", shown: token },
]

/** `refused` where the guard of all changes responded, which must have left everything as it was. */
function outcome(code: string | undefined): string {
  if (!["no-token", "wrong-token", "cross-origin"].includes(code ?? "")) return "allowed"
  expect(changed).toEqual([])
  return "refused"
}

type Headers = Readonly<Record<string, string>>

async function call(method: string, path: string, headers: Headers, body = "{}") {
  changed.length = 0
  const response = await fetch(`${url}${path}`, {
    method: method.toUpperCase(),
    headers: { accept: "application/json", "content-type": "application/json", ...headers },
    redirect: "manual",
    body,
  })
  const text = await response.text()
  const isJson = response.headers.get("content-type")?.includes("json")
  return { status: response.status, code: isJson ? (JSON.parse(text).code as string | undefined) : undefined }
}

const addressOf = (path: string): string =>
  path.replaceAll(/\{(\w+)\}/g, (_, place: string) => String(samples[place]))

const bodyOf = (name: string, definition: Definition): string => {
  const fields = Object.entries(sampleOf(name, definition))
  return JSON.stringify(Object.fromEntries(fields.filter(([field]) => field in definition.body.properties)))
}

describe("the table of docs/reference/http-api.md", () => {
  it("has a row for each route, apart from pages", () => {
    const pages =
      /^get \/($|a\/|e\/|assets\/|docs\/|login(\/|$))|^post (\/login|\/logout|\/a\/\{app\}\/do\/\{verb\})$/
    const routes = servedRoutes(api).filter((route) => !pages.test(route))
    for (const route of routes) {
      const [method = "", path = ""] = route.split(" ")
      expect(documented(method, path)).toHaveLength(roles.length + 2)
    }
    expect(cells.size).toBe(routes.length)
  })

  it("holds on the API", async () => {
    for (const [name, definition] of all) {
      const { method, path } = definition
      const body = bodyOf(name, definition)
      const tried = async (headers: Headers) =>
        outcome((await call(method, addressOf(path), headers, body)).code)
      for (const [at, { role, shown }] of roles.entries()) {
        const headers: Headers = shown === undefined ? {} : { authorization: `Bearer ${shown}` }
        expect([name, role, await tried(headers)]).toEqual([name, role, documented(method, path)[at]])
        if (shown === token && definition.toCommand) expect(changed).toHaveLength(1)
      }
      for (const authorization of ["Bearer", "Bearer nothing", `Basic ${token}`, token, `Bearer ${token}x`])
        expect([name, authorization, await tried({ authorization })]).toEqual([
          name,
          authorization,
          "refused",
        ])
    }
  })

  it("lets everybody read", async () => {
    for (const { method, path, type = "" } of Object.values<Operation>(reads)) {
      if (method !== "get" || type === "text/event-stream") continue
      const response = await fetch(`${url}${addressOf(path)}`)
      expect([path, [401, 403].includes(response.status) ? "refused" : "allowed"]).toEqual([
        path,
        documented(method, path)[0],
      ])
    }
  })

  it("holds on pages, whose forms no other site may send", async () => {
    for (const [name, { method, path, label, body }] of all) {
      const filled = (headers: Headers) =>
        call(
          "post",
          `/a/papi/do/${name}`,
          { "content-type": "application/x-www-form-urlencoded", ...headers },
          `reason=a+test&rollout=1&lock=1&region=prod3&action=halt&minutes=5&sizes.web=2&changes.key=KEY${"paths" in body.properties ? "&path=body.price" : ""}`,
        )
      const cookie = `immunity=${token}`
      const signedIn = await filled({ cookie })
      expect([name, signedIn.code === "not-found" ? "none" : "signed in"]).toEqual([
        name,
        documented(method, path).at(-1),
      ])
      expect([name, changed.length]).toEqual([name, label === undefined ? 0 : 1])
      const strangers: readonly Headers[] = [
        {},
        { cookie: `immunity=${pushToken(token)}` },
        { cookie, origin: "https://elsewhere.example" },
        { cookie, "sec-fetch-site": "cross-site" },
      ]
      for (const headers of strangers)
        expect([name, headers, outcome((await filled(headers)).code)]).toEqual([name, headers, "refused"])
    }
  })

  it("holds on the command line", async () => {
    process.env.IMMUNITY_DIR = folder
    process.env.IMMUNITY_ACTOR = "Mira"
    for (const [name, definition] of all)
      for (const [at, { role, shown }] of roles.entries()) {
        changed.length = 0
        process.env.IMMUNITY_TOKEN = shown ?? ""
        const code = await send({ server: url }, name as CommandName, sampleOf(name, definition)).then(
          () => 0,
          (error: Stop) => error.code,
        )
        // A rule may forbid the command as well, but only after it passed the guard.
        const isRefused = code === exit.forbidden && changed.length === 0
        const wanted = documented(definition.method, definition.path)[at]
        expect([name, role, isRefused ? "refused" : "allowed"]).toEqual([name, role, wanted])
        if (wanted === "refused") expect(changed).toEqual([])
      }
  })

  it("permits no command through a webhook, regardless of its body", async () => {
    for (const [name, definition] of all) {
      const { status } = await call("post", "/webhooks/papi", {}, bodyOf(name, definition))
      expect([name, status, changed]).toEqual([name, 202, []])
      const below = `/webhooks/papi/..${addressOf(definition.path)}`
      expect([name, outcome((await call(definition.method, below, {})).code)]).toEqual([name, "refused"])
    }
  })

  it("permits no command with an agent's certificate", async () => {
    const authority = await openAuthority(folder, Date.now())
    const registry = Registry.open(folder, { now: Date.now })
    const pair = newKey()
    const { cert } = await authority.issue(serverHost("b"), pair.publicKey, Date.now())
    const key = pair.privateKey.export({ type: "pkcs8", format: "pem" })
    const credentials = await controlPlaneCredentials(authority, newKey(), Date.now())
    const log = { info: () => undefined, warn: () => undefined }
    const door = await openEnrollmentServer(
      { authority, registry, clock: { now: Date.now }, credentials: () => credentials, log },
      "127.0.0.1",
      0,
    )
    for (const [name, { method, path }] of all) {
      const status = await new Promise((resolve, reject) => {
        const outgoing = request(
          {
            port: door.port,
            host: "127.0.0.1",
            method,
            path: addressOf(path),
            cert,
            key,
            ca: authority.certificate,
            servername: controlPlaneName,
          },
          (response) => resolve(response.resume().statusCode),
        )
        outgoing.on("error", reject).end()
      })
      expect([name, status]).toEqual([name, 403])
    }
    await door.close()
    registry.close()
  })
})

describe("users with a role", () => {
  const until = Date.now() + 3_600_000
  const shown = (role: string, place: string) => `imm_${role}-${place}`
  const tokens = rights.flatMap((role) => [
    { name: role, role, hash: hashOfToken(shown(role, "everywhere")), until },
    { name: role, apps: { papi: role }, hash: hashOfToken(shown(role, "papi")), until },
    { name: role, role, apps: { papi: "look" as const }, hash: hashOfToken(shown(role, "elsewhere")), until },
    { name: role, role, hash: hashOfToken(shown(role, "past")), until: 1 },
  ])

  it("can run only the commands of their role, and only for their applications", async () => {
    await writeAccess(file, { people: [], tokens })
    for (const [name, definition] of all) {
      const { method, path } = definition
      const needed = documented(method, path).at(-2) ?? ""
      for (const role of rights)
        for (const place of ["everywhere", "papi", "elsewhere", "past"]) {
          const headers = { authorization: `Bearer ${shown(role, place)}` }
          const { status } = await call(method, addressOf(path), headers, bodyOf(name, definition))
          const enough = rights.indexOf(role) >= rights.indexOf(needed as Role)
          const isOfApplication = path.includes("{app}") && name !== "rename-app"
          const here = place === "everywhere" || (place === "papi" && isOfApplication)
          const refused = place === "past" ? 401 : enough && here ? undefined : 403
          const isAccepted = changed.length > 0 || ![401, 403].includes(status)
          expect([name, role, place, isAccepted ? undefined : status]).toEqual([name, role, place, refused])
        }
    }
    rmSync(file)
  })
})

it("when sign-in is required, anonymous clients see nothing and users see only their applications", async () => {
  const until = Date.now() + 3_600_000
  const shown = (apps: object, role?: "look") => {
    const secret = JSON.stringify([apps, role])
    return { secret, entry: { name: "a", ...(role && { role }), apps, hash: hashOfToken(secret), until } }
  }
  const [all, papi, other] = [shown({}, "look"), shown({ papi: "look" }), shown({ web: "look" })]
  const tokens = [all, papi, other].map(({ entry }) => entry) as Access["tokens"]
  await writeAccess(file, { people: [], tokens, private: true })
  const read = async (path: string, secret?: string) => {
    const headers: Headers = secret === undefined ? {} : { authorization: `Bearer ${secret}` }
    const { status } = await fetch(`${url}${addressOf(path)}`, { headers })
    return [401, 403].includes(status) ? status : "seen"
  }
  const pages = ["/", "/a/{app}", "/a/{app}/r/{n}", "/e/{hash}"]
  const paths = Object.values<Operation>(reads).flatMap(({ method, path, type }) =>
    method === "get" && type !== "text/event-stream" ? [path] : [],
  )
  for (const path of [...paths, ...pages]) {
    const isOpen = ["/healthz", "/openapi.json"].includes(path)
    const isList = ["/", "/v1/apps", "/v1/evidence/{hash}", "/e/{hash}"].includes(path)
    expect([path, await read(path)]).toEqual([path, isOpen ? "seen" : 401])
    expect([path, await read(path, token)]).toEqual([path, "seen"])
    expect([path, await read(path, all.secret)]).toEqual([path, "seen"])
    const ofPapi = isOpen || isList || path.includes("{app}") ? "seen" : 403
    expect([path, await read(path, papi.secret)]).toEqual([path, ofPapi])
    expect([path, await read(path, other.secret)]).toEqual([path, isOpen || isList ? "seen" : 403])
  }
  const inBrowser = await fetch(`${url}/a/papi`, { headers: { accept: "text/html" } })
  expect(inBrowser.status).toBe(401)
  expect(await inBrowser.text()).toMatch(/action="\/login".*name="to" value="\/a\/papi"/s)
  const log = "/v1/logs?instance=papi-prod3-r1-1"
  expect([await read(log, papi.secret), await read(log, other.secret), await read(log)]).toEqual([
    "seen",
    403,
    401,
  ])
  const listed = async (secret: string) =>
    (await fetch(`${url}/v1/apps`, { headers: { authorization: `Bearer ${secret}` } })).json()
  expect(await listed(papi.secret)).toMatchObject([{ app: "papi" }])
  expect(await listed(other.secret)).toEqual([])
  rmSync(file)
})

it("a gate with notAuthor rejects the author and anonymous approvers from every client, and accepts others", async () => {
  process.env.IMMUNITY_TOKEN = token
  const onApi = (name: string) =>
    call(
      "post",
      "/v1/apps/papi/rollouts/1/approve",
      { authorization: `Bearer ${token}`, ...(name && { "x-immunity-actor": name }) },
      '{"reason":"a test"}',
    )
  const onPage = (name: string) =>
    call(
      "post",
      "/a/papi/do/approve",
      { cookie: `immunity=${token}`, "content-type": "application/x-www-form-urlencoded" },
      `reason=a+test&rollout=1&by=${name}`,
    )
  for (const name of ["Ana", "ana@example.com", "operator", ""])
    for (const way of [onApi, onPage]) expect([name, (await way(name)).code]).toEqual([name, "not-allowed"])
  process.env.IMMUNITY_ACTOR = "Ana"
  const approval = { app: "papi", n: "1", reason: "a test" }
  await expect(send({ server: url }, "approve", approval)).rejects.toMatchObject({ code: exit.forbidden })
  process.env.IMMUNITY_ACTOR = "Mira"
  await expect(send({ server: url }, "approve", approval)).resolves.toMatchObject({ ok: true })
})
