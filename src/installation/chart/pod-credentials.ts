import { readFileSync } from "node:fs"
import { join } from "node:path"
import { type Credentials, controlPlaneName, newKey, serverHost } from "../../agent/trust/authority.ts"
import { issueCertificate } from "../../agent/trust/certificate.ts"
import { errorText } from "../../lib/error-text.ts"
import { exit, Stop } from "../../lib/exit.ts"

/** The name in each component's certificate. */
export const certificateNames = {
  "control-plane": controlPlaneName,
  agent: serverHost("local"),
  router: "router.immunity.internal",
} as const

type Component = keyof typeof certificateNames

const day = 86_400_000

/** The files with which the chart's pods authenticate each other. The authority's key is discarded. */
export async function issuePodCredentials(now: number): Promise<Readonly<Record<string, string>>> {
  const issuer = { name: "Immunity cluster authority", ...newKey() }
  const validity = { issuer, notBefore: now - day, notAfter: now + 3_650 * day }
  const files: Record<string, string> = {
    "ca.crt": await issueCertificate({ subject: issuer.name, publicKey: issuer.publicKey, ...validity }),
  }
  for (const [component, name] of Object.entries(certificateNames)) {
    const { publicKey, privateKey } = newKey()
    files[`${component}.crt`] = await issueCertificate({
      subject: name,
      publicKey,
      names: [name],
      ...validity,
    })
    files[`${component}.key`] = privateKey.export({ type: "pkcs8", format: "pem" }).toString()
  }
  return files
}

export function readPodCredentials(folder: string, component: Component): Credentials {
  const read = (name: string): string => readFileSync(join(folder, name), "utf8")
  try {
    return { key: read(`${component}.key`), cert: read(`${component}.crt`), ca: read("ca.crt") }
  } catch (error) {
    throw new Stop(
      exit.settings,
      `--in-cluster ${folder}: ${errorText(error)}; mount ca.crt, ${component}.crt and ${component}.key of the Secret immunity-tls there`,
    )
  }
}
