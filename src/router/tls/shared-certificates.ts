import { mkdir, readdir, readFile, rm } from "node:fs/promises"
import { basename, join } from "node:path"
import { writeAtomically } from "../../lib/atomic-file.ts"
import type { CertificateBundle } from "../../protocol/router.ts"
import { acmeFiles } from "../acme/account.ts"

type Files = Readonly<Record<string, string>>

/** Tells imported certificates from those that an operator added on this server. */
const importedSuffix = ".shared.pem"

/** The responses to the ACME challenges in progress. */
export async function readChallenges(dir: string): Promise<Pick<CertificateBundle, "alpn" | "tokens">> {
  const { alpn, tokens } = acmeFiles(dir)
  return { alpn: await readFiles(alpn, ".pem"), tokens: await readFiles(tokens, "") }
}

export async function writeBundle(dir: string, bundle: CertificateBundle): Promise<void> {
  const { alpn, tokens } = acmeFiles(dir)
  await replaceFiles(tokens, "", bundle.tokens)
  await replaceFiles(alpn, ".pem", bundle.alpn)
  await replaceFiles(dir, importedSuffix, bundle.certificates)
}

async function readFiles(dir: string, suffix: string): Promise<Files> {
  const files: Record<string, string> = {}
  for (const name of await readdir(dir).catch(() => [])) {
    const content = name.endsWith(suffix) && (await readFile(join(dir, name), "utf8").catch(() => undefined))
    if (content) files[basename(name, suffix)] = content
  }
  return files
}

async function replaceFiles(dir: string, suffix: string, files: Files): Promise<void> {
  await mkdir(dir, { recursive: true, mode: 0o700 })
  const known = await readFiles(dir, suffix)
  for (const [name, content] of Object.entries(files))
    if (known[name] !== content)
      await writeAtomically(join(dir, basename(name) + suffix), content, { concurrent: true })
  for (const name of Object.keys(known))
    if (!(name in files)) await rm(join(dir, name + suffix), { force: true })
}
