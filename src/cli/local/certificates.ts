import { existsSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs"
import { join, resolve } from "node:path"
import { foldersIn, makeFolder } from "../../installation/folders.ts"
import { errorText } from "../../lib/error-text.ts"
import { exit, Stop } from "../../lib/exit.ts"
import { type Certificate, readCertificate } from "../../router/tls/certificate.ts"
import { CertificateFolder } from "../../router/tls/certificate-folder.ts"

export type CertificateOptions = { readonly dir: string; readonly routerDir?: string }

export type AccountOptions = CertificateOptions & {
  readonly mail: string
  readonly acceptTerms?: boolean
  readonly directory?: string
  readonly directoryCa?: string
  readonly binding?: string
}

/** Where the router looks for certificates every second. */
export function certificateFolder({ dir, routerDir }: CertificateOptions): string {
  const router = routerDir === undefined ? foldersIn(dir).router : resolve(routerDir)
  if (!existsSync(router))
    throw new Stop(
      exit.usage,
      `there is no router in ${router}: start immunity serve first, or name its data folder with --dir`,
    )
  const folder = join(router, "certificates")
  makeFolder(folder, 0o700)
  return folder
}

export async function addCertificate(
  chain: string,
  key: string | undefined,
  options: CertificateOptions,
): Promise<void> {
  const files = key === undefined ? [chain] : [chain, key]
  const pem = files.map((file) => `${contentOf(file).trim()}\n`).join("")
  const certificate = read(pem, files)
  const name = certificate.names[0]?.replace("*", "_") ?? ""
  const folder = certificateFolder(options)
  const file = join(folder, `${name}.pem`)
  const unfinished = `${file}.new`
  rmSync(unfinished, { force: true })
  writeFileSync(unfinished, pem, { mode: 0o600 })
  renameSync(unfinished, file)
  const installed = new CertificateFolder(folder)
  await installed.refresh()
  const outranked = certificate.names.filter((one) => (installed.find(one)?.until ?? 0) > certificate.until)
  const use =
    outranked.length === 0
      ? "the router will serve it within a second"
      : `it is not served for ${outranked.join(", ")} while another certificate is valid longer. To use it now, find that one with immunity certificate list, and run: immunity certificate remove NAME`
  process.stdout.write(`${describe(certificate)}; ${use}\n`)
}

export function listCertificates(options: CertificateOptions): void {
  const folder = certificateFolder(options)
  const files = readdirSync(folder).filter((file) => file.endsWith(".pem"))
  for (const file of files) {
    process.stdout.write(`${file.slice(0, -4).padEnd(30)} ${stateOf(join(folder, file))}\n`)
  }
  if (files.length === 0) process.stdout.write("No certificates are installed.\n")
}

export function removeCertificate(name: string, options: CertificateOptions): void {
  const folder = certificateFolder(options)
  if (!readdirSync(folder).includes(`${name}.pem`))
    throw new Stop(exit.usage, `certificate "${name}" was not found; see: immunity certificate list`)
  rmSync(join(folder, `${name}.pem`))
}

const describe = ({ names, until }: Certificate): string =>
  `${names.join(", ")} until ${new Date(until).toISOString().slice(0, 10)}`

function stateOf(path: string): string {
  try {
    return describe(read(contentOf(path), [path]))
  } catch (error) {
    return errorText(error)
  }
}

export function contentOf(file: string): string {
  try {
    return readFileSync(file, "utf8")
  } catch (error) {
    throw new Stop(exit.usage, errorText(error))
  }
}

function read(pem: string, files: readonly string[]): Certificate {
  try {
    return readCertificate(pem)
  } catch (error) {
    const because = errorText(error)
    throw new Stop(exit.usage, `${files.join(" and ")} cannot be used: ${because}`)
  }
}
