import { randomBytes } from "node:crypto"
import type { ClusterSecrets, SecretData } from "../../providers/cluster/index.ts"
import { chart } from "./names.ts"
import { issuePodCredentials } from "./pod-credentials.ts"

export type Keys = { readonly token: string; readonly "secrets-key": string }

/**
 * Creates the Secrets that the chart's pods mount, unless they exist, and returns the names of the new ones. Helm
 * does not own them, so no upgrade or reinstallation replaces a key.
 */
export async function createSecrets(
  secrets: ClusterSecrets,
  keys: Keys = newKeys(),
): Promise<readonly string[]> {
  const wanted = { [chart.keysSecret]: keys, [chart.tlsSecret]: await issuePodCredentials(Date.now()) }
  const created: string[] = []
  for (const [name, texts] of Object.entries(wanted))
    if (await secrets.create(name, dataOf(texts), AbortSignal.timeout(30_000))) created.push(name)
  return created
}

const newKeys = (): Keys => ({
  token: randomBytes(32).toString("base64url"),
  "secrets-key": randomBytes(32).toString("base64url"),
})

const dataOf = (texts: Readonly<Record<string, string>>): SecretData =>
  Object.fromEntries(Object.entries(texts).map(([key, text]) => [key, Buffer.from(text)]))
