import { createHash, generateKeyPairSync, type KeyObject, randomBytes } from "node:crypto"

/** The content of a certificate. Times are milliseconds since the epoch; keys are on the curve P-256. */
export type CertificateSpec = {
  readonly subject: string
  readonly publicKey: KeyObject
  readonly notBefore: number
  readonly notAfter: number
  readonly issuer: { readonly name: string; readonly publicKey: KeyObject; readonly privateKey: KeyObject }
  /** The DNS names of the owner; absent for an authority, which only signs others. */
  readonly names?: readonly string[]
}

/** A key and a certificate for a connection whose peer needs no proof. It lasts so long that no server tries to renew it. */
export async function selfSigned(
  names: readonly string[] = ["localhost"],
): Promise<{ readonly key: string; readonly cert: string }> {
  const { publicKey, privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" })
  const [subject, now] = [names[0] ?? "localhost", Date.now()]
  const issuer = { name: subject, publicKey, privateKey }
  const validity = { notBefore: now - 60_000, notAfter: now + 3_650 * 86_400_000 }
  return {
    cert: await issueCertificate({ subject, publicKey, issuer, names, ...validity }),
    key: String(privateKey.export({ type: "pkcs8", format: "pem" })),
  }
}

/** Signs an X.509 v3 certificate (RFC 5280) and returns it as PEM. */
export async function issueCertificate(spec: CertificateSpec): Promise<string> {
  // Loaded on demand, because most processes never sign a certificate.
  const x509 = await import("@peculiar/x509")
  const { issuer, publicKey, names } = spec
  const { keyCertSign, digitalSignature } = x509.KeyUsageFlags
  const purpose = names
    ? [
        new x509.BasicConstraintsExtension(false, undefined, true),
        new x509.KeyUsagesExtension(digitalSignature, true),
        new x509.ExtendedKeyUsageExtension([
          x509.ExtendedKeyUsage.serverAuth,
          x509.ExtendedKeyUsage.clientAuth,
        ]),
        new x509.SubjectAlternativeNameExtension(names.map((value) => ({ type: "dns" as const, value }))),
      ]
    : [new x509.BasicConstraintsExtension(true, 0, true), new x509.KeyUsagesExtension(keyCertSign, true)]
  // Existing authorities have a UTF8String as their name, and some verifiers compare names byte for byte.
  const nameOf = (commonName: string) => new x509.Name([{ CN: [{ utf8String: commonName }] }])
  const pkcs8 = issuer.privateKey.export({ type: "pkcs8", format: "der" })
  const certificate = await x509.X509CertificateGenerator.create({
    // A random serial number cannot be predicted; its first bits keep it positive and of full length.
    serialNumber: `40${randomBytes(15).toString("hex")}`,
    subject: nameOf(spec.subject),
    issuer: nameOf(issuer.name),
    notBefore: wholeSeconds(spec.notBefore),
    notAfter: wholeSeconds(spec.notAfter),
    publicKey: spki(publicKey),
    signingKey: await crypto.subtle.importKey("pkcs8", pkcs8, { name: "ECDSA", namedCurve: "P-256" }, false, [
      "sign",
    ]),
    signingAlgorithm: { name: "ECDSA", hash: "SHA-256" },
    extensions: [
      ...purpose,
      new x509.SubjectKeyIdentifierExtension(keyId(publicKey)),
      new x509.AuthorityKeyIdentifierExtension(keyId(issuer.publicKey)),
    ],
  })
  return `${certificate.toString("pem")}\n`
}

const wholeSeconds = (ms: number): Date => new Date(Math.floor(ms / 1_000) * 1_000)

const spki = (key: KeyObject): Buffer<ArrayBuffer> => key.export({ type: "spki", format: "der" })

/** Must stay as it is: a certificate finds an existing authority by this identifier. */
const keyId = (key: KeyObject): string => createHash("sha256").update(spki(key)).digest("hex").slice(0, 40)
