import { execFile } from "node:child_process"
import { readFile } from "node:fs/promises"
import { fileURLToPath } from "node:url"
import { promisify } from "node:util"
import { writeAtomically } from "../../lib/atomic-file.ts"
import { backoffMs } from "../../lib/backoff.ts"
import type { Log } from "../log.ts"
import { type Account, acmeFiles, readAccount } from "./account.ts"

const program = fileURLToPath(
  new URL(import.meta.url.endsWith(".ts") ? "./order.ts" : "./order.js", import.meta.url),
)
const longest = 300_000
/** Covers the first start of a replica and several rounds of copying, in milliseconds. */
const replicationDelay = 10_000
const minute = 60_000
/** Authorities refuse an account after about five failures of a name in an hour. */
const pauseAfter = (failures: number): number =>
  backoffMs(failures, { firstMs: 5 * minute, maxMs: 24 * 60 * minute })

type Failure = { readonly count: number; readonly because: string; readonly nextAt: number }
type Failures = { readonly account: string; readonly hosts: Readonly<Record<string, Failure>> }

/** Orders certificates, one at a time, and again after a failure with growing pauses. */
export class Orders {
  readonly #dir: string
  readonly #log: Log
  #account: Account | undefined
  #failures: Failures | undefined
  #isBusy = false

  constructor(dir: string, log: Log) {
    this.#dir = dir
    this.#log = log
  }

  /** Whether the operator has an account. */
  get isOpen(): boolean {
    return this.#account !== undefined
  }

  failureOf(host: string): Failure | undefined {
    return this.#failures?.hosts[host]
  }

  /** Reads the account again. Throws when its file is damaged. */
  async refresh(): Promise<void> {
    this.#account = await readAccount(this.#dir)
    const account = JSON.stringify(this.#account ?? {})
    if (!this.#account || this.#failures?.account === account) return
    const stored = await readFile(acmeFiles(this.#dir).failures, "utf8").then(
      (text) => JSON.parse(text) as Failures,
      () => undefined,
    )
    // Failures of another account say nothing about this one.
    this.#failures = stored?.account === account ? stored : { account, hosts: {} }
  }

  /** Starts an ACME order for the first of these hosts that may be tried now, unless one is in flight. */
  begin(hosts: readonly string[], hasReplicas: boolean): void {
    const host = hosts.find((one) => (this.failureOf(one)?.nextAt ?? 0) <= Date.now())
    if (this.#isBusy || !this.#account || host === undefined) return
    this.#isBusy = true
    void this.#order(host, hasReplicas ? replicationDelay : 0).finally(() => {
      this.#isBusy = false
    })
  }

  async #order(host: string, delay: number): Promise<void> {
    const { account, hosts } = this.#failures ?? { account: "", hosts: {} }
    const { [host]: before, ...others } = hosts
    const count = (before?.count ?? 0) + 1
    // A server may be reachable at one of the two ports only.
    const { because, retryAt = 0 } = await run(
      this.#dir,
      host,
      count % 2 === 1 ? "http-01" : "tls-alpn-01",
      delay,
      this.#account,
    )
    if (because === undefined) this.#log("info", "a certificate was issued", { host })
    else this.#log("warn", "a certificate request failed", { host, because })
    const failure = because && { count, because, nextAt: Math.max(retryAt, Date.now() + pauseAfter(count)) }
    this.#failures = { account, hosts: failure ? { ...others, [host]: failure } : others }
    const { failures } = acmeFiles(this.#dir)
    await writeAtomically(failures, JSON.stringify(this.#failures), { sync: "none" }).catch(() => undefined)
  }
}

/** `because` is absent on success. `retryAt` is the end of a rate limit. */
async function run(
  dir: string,
  host: string,
  challenge: string,
  delay: number,
  account: Account | undefined,
): Promise<{ readonly because?: string; readonly retryAt?: number }> {
  const ca = account?.directoryCa
  const env = ca === undefined ? process.env : { ...process.env, NODE_EXTRA_CA_CERTS: ca }
  try {
    const { stdout } = await promisify(execFile)(
      process.execPath,
      [program, dir, host, challenge, String(delay)],
      {
        env,
        timeout: longest,
      },
    )
    const outcome = stdout.trim().split("\n").at(-1)
    if (outcome === "done") return {}
    return {
      because: outcome || "the ACME client exited without reporting an error",
      retryAt: Number(/^retry-at (\d+)$/m.exec(stdout)?.[1] ?? 0),
    }
  } catch (error) {
    return { because: error instanceof Error ? error.message.slice(0, 500) : String(error) }
  }
}
