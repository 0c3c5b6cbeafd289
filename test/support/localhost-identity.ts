import { generateKeyPairSync } from "node:crypto"
import { issueCertificate } from "../../src/agent/trust/certificate.ts"

/** A key, and a certificate for localhost that signs itself, as PEM. */
export async function localhostIdentity(): Promise<{ readonly key: string; readonly cert: string }> {
  const { publicKey, privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" })
  const times = { notBefore: Date.now() - 60_000, notAfter: Date.now() + 3_600_000 }
  const issuer = { name: "localhost", publicKey, privateKey }
  const cert = await issueCertificate({
    subject: "localhost",
    publicKey,
    issuer,
    names: ["localhost"],
    ...times,
  })
  return { key: String(privateKey.export({ type: "pkcs8", format: "pem" })), cert }
}
