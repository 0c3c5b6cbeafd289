import { readdir, readFile, stat } from "node:fs/promises"
import { join } from "node:path"
import { errorText } from "../../lib/error-text.ts"
import { wildcardFor } from "../../lib/wildcard-host.ts"
import { type Certificate, readCertificate } from "./certificate.ts"

type Known = { readonly version: string; readonly certificate?: Certificate; readonly problem?: string }

const pollIntervalMs = 1_000
/** Until all workers have read a new file, in ms. */
const spreads = 3 * pollIntervalMs

/** The certificates of a folder: each `*.pem` holds one, with its chain and its key. */
export class CertificateFolder {
  readonly #dir: string
  #known: ReadonlyMap<string, Known> = new Map()
  #byName: ReadonlyMap<string, Certificate> = new Map()
  /** When each name got its first certificate; 0: before this process began. */
  #since: ReadonlyMap<string, number> = new Map()
  #isFirst = true
  #timer: NodeJS.Timeout | undefined

  constructor(dir: string) {
    this.#dir = dir
  }

  get isEmpty(): boolean {
    return this.#byName.size === 0
  }

  /** The certificate for a host name that is valid the longest. */
  find(name: string): Certificate | undefined {
    const exact = this.#byName.get(name)
    const wild = this.#byName.get(wildcardFor(name))
    return exact && wild ? (wild.until > exact.until ? wild : exact) : (exact ?? wild)
  }

  /** Whether each worker has a certificate for this name by now. */
  isEverywhere(name: string): boolean {
    const since = this.#since.get(name) ?? this.#since.get(wildcardFor(name))
    return since !== undefined && Date.now() - since > spreads
  }

  /** The certificate for the SNI name in a ClientHello. */
  findIn(hello: Buffer): Certificate | undefined {
    const names = [...this.#byName.keys()].filter((name) => hello.includes(name))
    return this.#byName.get(names.sort((a, b) => b.length - a.length)[0] ?? "")
  }

  /** Why files cannot be used, each with its fix. */
  get problems(): readonly string[] {
    return [...this.#known].flatMap(([file, { problem }]) =>
      problem === undefined ? [] : [`${join(this.#dir, file)}: ${problem}`],
    )
  }

  /** Reads new and changed files. An unreadable one leaves its former certificate in use. */
  async refresh(): Promise<void> {
    const files = (await readdir(this.#dir).catch(() => [])).filter((file) => file.endsWith(".pem")).sort()
    const before = this.#known
    const isFirst = this.#isFirst
    this.#isFirst = false
    const current = new Map<string, Known>()
    for (const file of files) current.set(file, await this.#read(file, before.get(file)))
    if (current.size === before.size && [...current].every(([file, one]) => one === before.get(file))) return
    this.#known = current
    const byName = new Map<string, Certificate>()
    for (const { certificate } of current.values())
      for (const name of certificate?.names ?? [])
        if (certificate && certificate.until > (byName.get(name)?.until ?? 0)) byName.set(name, certificate)
    this.#byName = byName
    const startedAt = isFirst ? 0 : Date.now()
    this.#since = new Map([...byName.keys()].map((name) => [name, this.#since.get(name) ?? startedAt]))
  }

  /** Refreshes now, and then every second. */
  async watch(): Promise<void> {
    if (this.#timer) return
    let isBusy = false
    this.#timer = setInterval(() => {
      if (isBusy) return
      isBusy = true
      void this.refresh().finally(() => {
        isBusy = false
      })
    }, pollIntervalMs).unref()
    await this.refresh()
  }

  async #read(file: string, before: Known | undefined): Promise<Known> {
    const path = join(this.#dir, file)
    let version = ""
    try {
      const { ino, mtimeMs, size, mode } = await stat(path)
      version = `${ino}.${mtimeMs}.${size}.${mode}`
      if (before?.version === version) return before
      const certificate = readCertificate(await readFile(path, "utf8"))
      return mode & 0o077
        ? {
            version,
            certificate,
            problem: `its private key is readable by other users; run: chmod 600 ${path}`,
          }
        : { version, certificate }
    } catch (error) {
      const problem = errorText(error)
      return { version, ...(before?.certificate ? { certificate: before.certificate } : {}), problem }
    }
  }
}
