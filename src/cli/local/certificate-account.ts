import { mkdirSync, renameSync, writeFileSync } from "node:fs"
import { resolve } from "node:path"
import { exit, Stop } from "../../lib/exit.ts"
import { httpRequest } from "../../lib/http-client.ts"
import { type Account, acmeFiles } from "../../router/acme/account.ts"
import { type AccountOptions, certificateFolder, contentOf } from "./certificates.ts"

export const letsEncrypt = "https://acme-v02.api.letsencrypt.org/directory"

/** Stores the ACME account, which the router picks up on its next poll. */
export async function openAccount(options: AccountOptions): Promise<void> {
  const { mail, directory = letsEncrypt, directoryCa, binding, acceptTerms } = options
  if (!/^[^\s@]+@[^\s@]+\.[^\s@]+$/.test(mail))
    throw new Stop(exit.usage, `--mail must be an email address such as ops@example.com, not "${mail}"`)
  if (!/^https:\/\/[^\s]+$/.test(directory))
    throw new Stop(exit.usage, `--directory must be an HTTPS URL, not "${directory}"`)
  if (!acceptTerms)
    throw new Stop(
      exit.usage,
      `you must first accept the terms of ${new URL(directory).host}${await termsOf(directory)}: repeat the command with --accept-terms`,
    )
  if (directoryCa !== undefined) contentOf(directoryCa)
  const account: Account = {
    mail,
    termsAcceptedAt: new Date().toISOString(),
    directory,
    ...(directoryCa === undefined ? {} : { directoryCa: resolve(directoryCa) }),
    ...(binding === undefined ? {} : { binding: bindingIn(binding) }),
  }
  const files = acmeFiles(certificateFolder(options))
  mkdirSync(files.dir, { recursive: true, mode: 0o700 })
  writeFileSync(`${files.account}.new`, `${JSON.stringify(account)}\n`, { mode: 0o600 })
  renameSync(`${files.account}.new`, files.account)
  process.stdout.write(
    "The router will now obtain and renew certificates for all host names automatically.\n",
  )
}

/** The URL of the terms; empty if the authority publishes none. */
export async function termsOf(directory: string): Promise<string> {
  try {
    const response = await httpRequest(directory, { signal: AbortSignal.timeout(5_000) })
    const { meta } = JSON.parse(response.body.toString()) as {
      readonly meta?: { readonly termsOfService?: string }
    }
    return meta?.termsOfService ? ` (${meta.termsOfService})` : ""
  } catch {
    return ""
  }
}

function bindingIn(file: string): NonNullable<Account["binding"]> {
  const [kid, hmacKey, ...more] = contentOf(file).trim().split(/\s+/)
  if (!kid || !hmacKey || more.length > 0)
    throw new Stop(exit.usage, `${file} must contain the key ID and the HMAC key, separated by a space`)
  return { kid, hmacKey }
}
