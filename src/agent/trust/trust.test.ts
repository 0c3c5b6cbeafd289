import { createHash, X509Certificate } from "node:crypto"
import { once } from "node:events"
import { chmodSync, readFileSync } from "node:fs"
import { request } from "node:https"
import { connect } from "node:net"
import { join } from "node:path"
import { afterEach, beforeEach, expect, it } from "vitest"
import type { Agent } from "../../ports/agent.ts"
import { testFolder } from "../../testing/folders.ts"
import { freePort } from "../../testing/http-server.ts"
import { connectRemoteAgent } from "../client.ts"
import { type RemoteAgentServer, serveRemotely } from "../server.ts"
import {
  type Authority,
  type Credentials,
  controlPlaneName,
  life,
  newKey,
  openAuthority,
  serverHost,
} from "./authority.ts"
import { controlPlaneCredentials, type EnrollmentServer, openEnrollmentServer } from "./enrollment-server.ts"
import { type Identity, joinFleet, keepRenewed, readIdentity, renew } from "./identity.ts"
import { Registry } from "./registry.ts"
import { writeToken } from "./token.ts"

let folder: string
let now: number
let authority: Authority
let registry: Registry
let enrollment: EnrollmentServer
let controlPlane: Credentials
const closing: (() => Promise<void> | void)[] = []
const quiet = { info: () => undefined, warn: () => undefined }

beforeEach(async () => {
  folder = testFolder()
  now = Date.now()
  const clock = { now: () => now }
  authority = await openAuthority(join(folder, "control"), now)
  registry = Registry.open(join(folder, "control"), clock)
  controlPlane = await controlPlaneCredentials(authority, newKey(), now)
  enrollment = await openEnrollmentServer(
    { authority, registry, clock, credentials: () => controlPlane, log: quiet },
    "127.0.0.1",
    0,
  )
  closing.push(
    () => enrollment.close(),
    () => registry.close(),
  )
})

afterEach(async () => {
  for (const close of closing.splice(0)) await close()
})

const enrollmentAddress = () => `https://127.0.0.1:${enrollment.port}`
const invited = (server: string, forMs = 60_000): string =>
  writeToken({
    server,
    secret: registry.invite(server, "ana", forMs).secret,
    fingerprint: authority.fingerprint,
  })
const joined = (server: string, token = invited(server)): Promise<Identity> =>
  joinFleet(join(folder, server), { control: enrollmentAddress(), token, address: "127.0.0.1:7301" })

/** An agent that responds with its name. */
async function serving(
  identity: Credentials,
  server: string,
): Promise<{ address: string; served: RemoteAgentServer }> {
  const agent = { server, observe: async () => ({ server }) } as unknown as Agent
  const port = await freePort()
  const served = await serveRemotely(agent, identity, { host: "127.0.0.1", port })
  closing.push(() => served.close())
  return { address: `127.0.0.1:${port}`, served }
}

const enroll = (server: string, address: string, credentials: Credentials) =>
  connectRemoteAgent({ server, address, credentials: () => credentials }).observe(
    [],
    AbortSignal.timeout(60_000),
  )

it("issues one-day certificates for the requested name", async () => {
  const { cert, expires } = await authority.issue(serverHost("a"), newKey().publicKey, now)
  const read = new X509Certificate(cert)
  const ca = new X509Certificate(authority.certificate)
  expect(read.checkIssued(ca)).toBe(true)
  expect(read.verify(ca.publicKey)).toBe(true)
  expect(ca.ca).toBe(true)
  expect(read.ca).toBe(false)
  expect(read.checkHost(serverHost("a"))).toBe(serverHost("a"))
  expect(read.checkHost(serverHost("b"))).toBeUndefined()
  expect(expires - now).toBe(life)
  expect(Math.abs(Date.parse(read.validTo) - expires)).toBeLessThan(1_000)
})

it("an authority is the same after a restart, and is rejected when others can read its key", async () => {
  expect((await openAuthority(join(folder, "control"), now)).fingerprint).toBe(authority.fingerprint)
  chmodSync(join(folder, "control", "authority.pem"), 0o644)
  await expect(openAuthority(join(folder, "control"), now)).rejects.toThrow("is readable by other users; run")
})

it("a server joins with a one-time token and then accepts control plane requests", async () => {
  const identity = await joined("a")
  expect(await readIdentity(join(folder, "a"))).toEqual(identity)
  expect(registry.joined()).toMatchObject([{ server: "a", address: "127.0.0.1:7301" }])
  const { address } = await serving(identity, "a")
  expect(await enroll("a", address, controlPlane)).toEqual({ server: "a" })
})

it("a token is single-use, bound to one server, expires, and is not stored", async () => {
  const token = invited("a")
  const secret = token.split(".")[2] ?? ""
  const kept = ["servers.db", "servers.db-wal"]
    .map((name) => readFileSync(join(folder, "control", name), "latin1"))
    .join()
  expect(kept).not.toContain(secret)
  expect(kept).toContain(createHash("sha256").update(secret).digest("hex"))
  await expect(joined("b", token.replace("imm1.a.", "imm1.b."))).rejects.toThrow(
    "join token for b is invalid",
  )
  await joined("a", token)
  await expect(joined("a", token)).rejects.toThrow("immunity servers invite a")
  const late = invited("c", 1_000)
  now += 1_001
  await expect(joined("c", late)).rejects.toThrow("join token for c is invalid")
  await expect(joined("d", "imm1.d.half")).rejects.toThrow("incomplete; copy the full token")
})

it("never sends the token to a control plane with the wrong certificate authority", async () => {
  const other = await openAuthority(join(folder, "other"), now)
  const token = writeToken({
    server: "a",
    secret: registry.invite("a", "ana", 60_000).secret,
    fingerprint: other.fingerprint,
  })
  await expect(joined("a", token)).rejects.toThrow("does not match the join token")
  expect(registry.redeem("a", token.split(".")[2] ?? "")).toBe(true)
})

it("an agent rejects other servers, unknown certificates and anonymous clients", async () => {
  const { address } = await serving(await joined("a"), "a")
  const neighbour = await joined("b")
  await expect(enroll("a", address, neighbour)).rejects.toThrow(
    "this agent accepts requests only from its control plane",
  )
  const stranger = await openAuthority(join(folder, "stranger"), now)
  const forged = await controlPlaneCredentials(stranger, newKey(), now)
  await expect(enroll("a", address, { ...forged, ca: authority.certificate })).rejects.toThrow()
  const { key: _key, cert: _cert, ...nothing } = controlPlane
  await expect(enroll("a", address, nothing as Credentials)).rejects.toThrow()
})

it("the control plane rejects a server whose certificate has another name", async () => {
  const { address } = await serving(await joined("b"), "b")
  await expect(enroll("a", address, controlPlane)).rejects.toThrow(/altnames|Hostname/i)
})

it("an expired certificate of the control plane is rejected by agents", async () => {
  const { address } = await serving(await joined("a"), "a")
  const old = await controlPlaneCredentials(authority, newKey(), now - 2 * life)
  await expect(enroll("a", address, old)).rejects.toThrow()
})

it("a certificate is renewed when a third of its life has passed, not before, and the agent serves on with it", async () => {
  const first = await joined("a")
  const third = (life + 300_000) / 3 - 300_000
  const older = await authority.issue(
    serverHost("a"),
    new X509Certificate(first.cert).publicKey,
    now - third + 120_000,
  )
  const { address, served } = await serving(first, "a")
  const ending = new AbortController()
  let waited = 0
  const clock = {
    now: () => now + waited,
    mono: () => waited,
    sleep: async (ms: number) => {
      waited += ms
    },
  }
  const fresh = await new Promise<Identity>((resolve, reject) => {
    void keepRenewed(join(folder, "a"), { ...first, cert: older.cert }, clock, ending.signal, {
      renewed: (identity) => {
        ending.abort()
        resolve(identity)
      },
      failed: (because) => reject(new Error(because)),
    })
  })
  expect(Math.abs(waited - 120_000)).toBeLessThan(2_000)
  expect(fresh.key).toBe(first.key)
  expect(await readIdentity(join(folder, "a"))).toEqual(fresh)
  served.renew(fresh)
  expect(await enroll("a", address, controlPlane)).toEqual({ server: "a" })
})

it("a server renews an expired certificate unless it was removed or its key changed", async () => {
  const identity = await joined("a")
  const key = registry.keyOf("a") ?? ""
  const lapsed = await authority.issue(
    serverHost("a"),
    new X509Certificate(identity.cert).publicKey,
    now - 3 * life,
  )
  const back = await renew({ ...identity, cert: lapsed.cert })
  expect(new X509Certificate(back.cert).checkHost(serverHost("a"))).toBeDefined()
  const ancient = await authority.issue(
    serverHost("a"),
    new X509Certificate(identity.cert).publicKey,
    now - 40 * life,
  )
  await expect(renew({ ...identity, cert: ancient.cert })).rejects.toThrow("invite it again")
  registry.remove("a")
  await expect(renew(identity)).rejects.toThrow("was removed")
  registry.join(
    "a",
    "127.0.0.1:7301",
    newKey().publicKey.export({ type: "spki", format: "pem" }).toString(),
    now,
  )
  await expect(renew(identity)).rejects.toThrow("the key of a differs from the one it joined")
  expect(key).not.toBe(registry.keyOf("a"))
})

it("the enrollment server does nothing else, and hides why a request failed", async () => {
  const send = (path: string, body: string) =>
    new Promise<{ status: number | undefined; text: string }>((resolve, reject) => {
      const outgoing = request(
        {
          host: "127.0.0.1",
          port: enrollment.port,
          path,
          method: "POST",
          servername: controlPlaneName,
          ca: authority.certificate,
        },
        (response) => {
          let text = ""
          response.on("data", (chunk) => {
            text += chunk
          })
          response.on("end", () => resolve({ status: response.statusCode, text }))
        },
      )
      outgoing.on("error", reject)
      outgoing.end(body)
    })
  expect((await send("/v1/run-job", "{}")).status).toBe(403)
  expect((await send("/renew", "{}")).text).toContain("only a server that has joined")
  expect((await send("/join", "x".repeat(20_000))).text).toContain("larger than")
  expect((await send("/join", '{"server":"../x"}')).status).toBe(403)
  const key = "not a key"
  const join = { server: "a", secret: "x".repeat(43), key, address: "127.0.0.1:1" }
  expect((await send("/join", JSON.stringify(join))).text).toContain("P-256")
})

it("stops an agent's server although a connection is still in its TLS handshake", async () => {
  const { address, served } = await serving(await joined("a"), "a")
  const [host = "", port] = address.split(":")
  const handshaking = connect(Number(port), host).on("error", () => undefined)
  closing.unshift(() => void handshaking.destroy())
  await once(handshaking, "connect")
  // The server accepts connections in order, so it has the first one once this call has returned.
  await enroll("a", address, controlPlane)
  let isClosed = false
  void served.close().then(() => {
    isClosed = true
  })
  await expect.poll(() => isClosed, { timeout: 15_000 }).toBe(true)
})
