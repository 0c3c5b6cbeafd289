import { createHash, X509Certificate } from "node:crypto"
import { mkdir, readFile, stat } from "node:fs/promises"
import { request } from "node:https"
import { join } from "node:path"
import { type Static, type TSchema, Type } from "typebox"
import { readJson, writeAtomically } from "../../lib/atomic-file.ts"
import { errorText } from "../../lib/error-text.ts"
import type { Clock } from "../../ports/clock.ts"
import { checked } from "../../protocol/typebox-reader.ts"
import { type Credentials, controlPlaneName, fingerprintOf, newKey } from "./authority.ts"
import { readToken } from "./token.ts"

const Identity = Type.Object({
  server: Type.String(),
  /** `host:port` of the server's agent. */
  address: Type.String(),
  /** `https://host:port` for joining and renewals. */
  control: Type.String(),
  key: Type.String(),
  cert: Type.String(),
  ca: Type.String(),
})

/** A server's credentials and addresses, received when it joined. */
export type Identity = Credentials & {
  readonly server: string
  readonly address: string
  readonly control: string
}

const Signed = Type.Object({ cert: Type.String({ maxLength: 10_000 }) })
const Shown = Type.Object({ certificate: Type.String({ maxLength: 10_000 }) })

/** Joins a control plane: creates a key, presents the token, and stores the identity in the folder. */
export async function joinFleet(
  dir: string,
  enrollment: { readonly control: string; readonly token: string; readonly address: string },
): Promise<Identity> {
  const { server, secret, fingerprint } = readToken(enrollment.token)
  const controlPlane = addressOf(enrollment.control)
  // The authority's certificate is public; the token's fingerprint reports whether it is the right one.
  const { certificate: ca } = parse(
    Shown,
    await send(controlPlane, "GET", "/authority", undefined, undefined),
  )
  if (fingerprintOf(ca) !== fingerprint)
    throw new Error(
      `the certificate authority of ${enrollment.control} does not match the join token. Check --to: this is a different control plane, or the connection is being intercepted`,
    )
  const { publicKey, privateKey } = newKey()
  const key = publicKey.export({ type: "spki", format: "pem" }).toString()
  const { cert } = parse(
    Signed,
    await send(controlPlane, "POST", "/join", { server, secret, key, address: enrollment.address }, { ca }),
  )
  const own = privateKey.export({ type: "pkcs8", format: "pem" }).toString()
  const identity = { server, address: enrollment.address, control: enrollment.control, key: own, cert, ca }
  await keepIdentity(dir, identity)
  return identity
}

/** Joins unless the folder has already joined with this token, for a pod that gets the same arguments at each start. */
export async function joinOnce(dir: string, enrollment: Parameters<typeof joinFleet>[1]): Promise<Identity> {
  const file = join(dir, "joined-with")
  const hash = createHash("sha256").update(enrollment.token.trim()).digest("hex")
  const known = (await readFile(file, "utf8").catch(() => "")) === hash && (await readIdentity(dir))
  if (known) return known
  const identity = await joinFleet(dir, enrollment)
  await writeAtomically(file, hash)
  return identity
}

const fileIn = (dir: string): string => join(dir, "identity.json")

/** The stored identity of this server; undefined when it never joined. */
export async function readIdentity(dir: string): Promise<Identity | undefined> {
  const file = fileIn(dir)
  const found = await readJson(file)
  if (found === undefined) return undefined
  if ((await stat(file)).mode & 0o077)
    throw new Error(
      `${file} contains this server's private key and is readable by other users; run chmod 600 on it`,
    )
  return parse(Identity, found)
}

async function keepIdentity(dir: string, identity: Identity): Promise<void> {
  await mkdir(dir, { recursive: true })
  await writeAtomically(fileIn(dir), JSON.stringify(identity))
}

/** Renews the certificate after a third of its lifetime, until the signal; reports each new one. */
export async function keepRenewed(
  dir: string,
  first: Identity,
  clock: Clock,
  signal: AbortSignal,
  report: { readonly renewed: (identity: Identity) => void; readonly failed: (because: string) => void },
): Promise<void> {
  let identity = first
  while (!signal.aborted) {
    const cert = new X509Certificate(identity.cert)
    const [from, to] = [Date.parse(cert.validFrom), Date.parse(cert.validTo)]
    if (clock.now() < from + (to - from) / 3) {
      await clock.sleep(Math.min(60_000, from + (to - from) / 3 - clock.now()), signal)
      continue
    }
    try {
      identity = await renew(identity)
      await keepIdentity(dir, identity)
      report.renewed(identity)
    } catch (error) {
      report.failed(errorText(error))
      await clock.sleep(30_000, signal)
    }
  }
}

/** Requests a new certificate for the same key. */
export async function renew(identity: Identity): Promise<Identity> {
  const response = await send(addressOf(identity.control), "POST", "/renew", {}, identity)
  return { ...identity, cert: parse(Signed, response).cert }
}

type Address = { readonly host: string; readonly port: number }

function addressOf(controlPlane: string): Address {
  const url = URL.canParse(controlPlane) ? new URL(controlPlane) : undefined
  if (url?.protocol !== "https:" || url.port === "")
    throw new Error(`--to ${controlPlane} is invalid; use a URL such as https://10.0.0.1:7400`)
  return { host: url.hostname.replace(/^\[|\]$/g, ""), port: Number(url.port) }
}

/**
 * `trust`: the authority to verify, and the credentials to show; without it, the caller must verify the
 * response.
 */
function send(
  { host, port }: Address,
  method: string,
  path: string,
  body: unknown,
  trust: Partial<Credentials> | undefined,
): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const { ca, key, cert } = trust ?? {}
    const outgoing = request(
      {
        host,
        port,
        method,
        path,
        servername: controlPlaneName,
        minVersion: "TLSv1.3",
        rejectUnauthorized: trust !== undefined,
        signal: AbortSignal.timeout(15_000),
        agent: false,
        ...(ca === undefined ? {} : { ca }),
        ...(key === undefined || cert === undefined ? {} : { key, cert }),
        headers: { "content-type": "application/json" },
      },
      (response) => {
        let text = ""
        response.setEncoding("utf8")
        response.on("data", (chunk: string) => {
          text += chunk
          if (text.length > 65_536) outgoing.destroy(new Error("the response is too large"))
        })
        response.on("error", reject)
        response.on("end", () => {
          try {
            const value = JSON.parse(text) as { readonly error?: string }
            if (response.statusCode === 200) resolve(value)
            else reject(new Error(`the control plane refused: ${value.error ?? response.statusCode}`))
          } catch {
            reject(new Error(`the control plane returned HTTP ${response.statusCode} with invalid JSON`))
          }
        })
      },
    )
    outgoing.on("error", (error) =>
      reject(
        new Error(
          `cannot reach the control plane at ${host}:${port}: ${error.message}; check the address in --to and the firewall`,
        ),
      ),
    )
    outgoing.end(body === undefined ? undefined : JSON.stringify(body))
  })
}

const parse = <S extends TSchema>(schema: S, value: unknown): Static<S> => checked(schema)(value, "")
