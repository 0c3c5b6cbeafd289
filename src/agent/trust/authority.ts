import {
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  type KeyObject,
  X509Certificate,
} from "node:crypto"
import { existsSync, linkSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { issueCertificate } from "./certificate.ts"

const day = 86_400_000
/** The lifetime of a certificate, which is renewed after a third of it. */
export const life = day
const authorityLife = 3_650 * day
/** Allows for clocks that are behind, in ms. */
const backdated = 300_000
const subject = "Immunity authority"

/** The name in the control plane's certificate; agents never get one with it. */
export const controlPlaneName = "control.immunity.internal"
export const serverHost = (server: string): string => `${server}.server.immunity.internal`

/** The certificate and key of one side, and the authority that it trusts, as PEM. */
export type Credentials = { readonly key: string; readonly cert: string; readonly ca: string }

/** Signs the certificates of servers and of the control plane. Its key never leaves its folder. */
export type Authority = {
  /** PEM. */
  readonly certificate: string
  /** Hex sha256 of the certificate, with which a joining server recognises the right authority. */
  readonly fingerprint: string
  readonly issue: (
    name: string,
    publicKey: KeyObject,
    now: number,
  ) => Promise<{ readonly cert: string; readonly expires: number }>
}

/**
 * Opens the authority of a folder, or creates one at the first start. Throws when others can read its key.
 */
export async function openAuthority(folder: string, now: number): Promise<Authority> {
  mkdirSync(folder, { recursive: true, mode: 0o700 })
  const file = join(folder, "authority.pem")
  if (!existsSync(file)) await create(file, now)
  if (statSync(file).mode & 0o077)
    throw new Error(
      `${file} contains the certificate authority's key and is readable by other users; run chmod 600 on it`,
    )
  const text = readFileSync(file, "utf8")
  const privateKey = createPrivateKey(text)
  const certificate = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----\n/.exec(text)?.[0]
  if (!certificate) throw new Error(`${file} contains no certificate; restore it from a backup`)
  const publicKey = createPublicKey(privateKey)
  return {
    certificate,
    fingerprint: fingerprintOf(certificate),
    async issue(name, key, at) {
      const expires = at + life
      const issuer = { name: subject, publicKey, privateKey }
      const times = { notBefore: at - backdated, notAfter: expires }
      return {
        cert: await issueCertificate({ subject: name, publicKey: key, issuer, names: [name], ...times }),
        expires,
      }
    },
  }
}

export const fingerprintOf = (certificate: string): string =>
  new X509Certificate(certificate).fingerprint256.replaceAll(":", "").toLowerCase()

export const newKey = (): { readonly publicKey: KeyObject; readonly privateKey: KeyObject } =>
  generateKeyPairSync("ec", { namedCurve: "P-256" })

/** If two processes start at once, both use the file of the first. */
async function create(file: string, now: number): Promise<void> {
  const { publicKey, privateKey } = newKey()
  const certificate = await issueCertificate({
    subject,
    publicKey,
    issuer: { name: subject, publicKey, privateKey },
    notBefore: now - backdated,
    notAfter: now + authorityLife,
  })
  const fresh = `${file}.${process.pid}`
  const key = privateKey.export({ type: "pkcs8", format: "pem" }).toString()
  writeFileSync(fresh, key + certificate, { mode: 0o600 })
  try {
    linkSync(fresh, file)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "EEXIST") throw error
  } finally {
    rmSync(fresh)
  }
}
