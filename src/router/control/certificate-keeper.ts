import { errorText } from "../../lib/error-text.ts"
import { isWildcard } from "../../lib/wildcard-host.ts"
import type { RouteTable } from "../../protocol/route-table.ts"
import type { CertificateBundle } from "../../protocol/router.ts"
import { Orders } from "../acme/orders.ts"
import type { Log } from "../log.ts"
import type { Certificate } from "../tls/certificate.ts"
import { CertificateFolder } from "../tls/certificate-folder.ts"
import { readChallenges, writeBundle } from "../tls/shared-certificates.ts"

const day = 86_400_000
/** Failed renewals in a row that are reported; the first ones may be a short fault of the authority. */
const reportedFrom = 3

/** The certificate of a host name that users can ask for; times in milliseconds since 1970. */
export type ServedCertificate = { readonly host: string; readonly from: number; readonly until: number }

/**
 * A host name that soon has no valid certificate, or has none: then `from` and `until` are absent. `problem`:
 * the host, the reason, the end and the fix.
 */
export type CertificateProblem = {
  readonly host: string
  readonly from?: number
  readonly until?: number
  readonly problem: string
}

/** Watches over the certificates of all host names, and orders them where the operator has an account. */
export class CertificateKeeper {
  readonly #dir: string
  #primaryOrders = false
  #isCopied = false
  readonly #folder: CertificateFolder
  readonly #orders: Orders
  #problems: readonly string[] = []
  #certificateProblems: readonly CertificateProblem[] = []
  #served: readonly ServedCertificate[] = []

  constructor(dir: string, log: Log) {
    this.#dir = dir
    this.#folder = new CertificateFolder(dir)
    this.#orders = new Orders(dir, log)
  }

  /** Files that cannot be used, as of the last poll. */
  get problems(): readonly string[] {
    return this.#problems
  }

  get certificateProblems(): readonly CertificateProblem[] {
    return this.#certificateProblems
  }

  get served(): readonly ServedCertificate[] {
    return this.#served
  }

  /** Whether any of these hosts is served over TLS, or will be. */
  covers(hosts: readonly string[]): boolean {
    return (
      hosts.length > 0 &&
      (this.#orders.isOpen || this.#primaryOrders || hosts.some((host) => this.#folder.find(host)))
    )
  }

  /** By server. Each gets only the keys of the host names that it serves. */
  async export(routes: readonly RouteTable[]): Promise<Readonly<Record<string, CertificateBundle>>> {
    const served = routes.flatMap(({ routers = [], hosts = [] }) =>
      routers.flatMap((server) => hosts.map((host) => ({ server, host }))),
    )
    if (served.length === 0) return {}
    const bundles: Record<string, CertificateBundle> = {}
    for (const [server, own] of Map.groupBy(served, (one) => one.server))
      bundles[server] = await this.#bundle(own.map(({ host }) => host))
    return bundles
  }

  /** For replicas that serve every route. */
  exportAll(routes: readonly RouteTable[]): Promise<CertificateBundle> {
    this.#isCopied = true
    return this.#bundle(routes.flatMap(({ hosts = [] }) => hosts))
  }

  async #bundle(hosts: readonly string[]): Promise<CertificateBundle> {
    // The keys become file names.
    const found = hosts
      .map((host) => [host.replace("*", "_"), this.#folder.find(host)?.pem])
      .filter(([, pem]) => pem)
    return {
      ordersCertificates: this.#orders.isOpen || this.#primaryOrders,
      ...(await readChallenges(this.#dir)),
      certificates: Object.fromEntries(found),
    }
  }

  async import(bundle: CertificateBundle): Promise<void> {
    this.#primaryOrders = bundle.ordersCertificates
    await writeBundle(this.#dir, bundle)
  }

  /** `hasReplicas`: challenges must reach other routers before they are validated. */
  async refresh(hosts: readonly string[], hasReplicas = false): Promise<void> {
    if (hosts.length === 0) {
      this.#problems = []
      this.#certificateProblems = []
      this.#served = []
      return
    }
    await this.#folder.refresh()
    const damaged = await this.#orders.refresh().then(
      () => [],
      (error: unknown) => [errorText(error)],
    )
    this.#orders.begin(
      hosts.filter((host) => this.#isOrdered(host) && this.#isDue(host)),
      hasReplicas || this.#isCopied,
    )
    this.#served = hosts.flatMap((host) => {
      const known = this.#folder.find(host)
      return known ? [{ host, from: known.from, until: known.until }] : []
    })
    this.#problems = [...this.#folder.problems, ...damaged]
    this.#certificateProblems = hosts.flatMap((host) => {
      const problem = this.#problemOf(host)
      const known = this.#folder.find(host)
      return problem === undefined
        ? []
        : [{ host, ...(known && { from: known.from, until: known.until }), problem }]
    })
  }

  /** Authorities issue a wildcard certificate only after a DNS challenge, which the router cannot complete. */
  #isOrdered(host: string): boolean {
    return this.#orders.isOpen && !isWildcard(host)
  }

  /** Renewed in the last third of its time, whatever that is. */
  #isDue(host: string): boolean {
    const known = this.#folder.find(host)
    return !known || leftOf(known) <= (known.until - known.from) / 3
  }

  #problemOf(host: string): string | undefined {
    const known = this.#folder.find(host)
    const failure = this.#isOrdered(host) ? this.#orders.failureOf(host) : undefined
    if (failure) {
      const again = `${failure.because}; next attempt at ${new Date(failure.nextAt).toISOString().slice(11, 16)} UTC`
      const remedy = `Fix the cause, or add your own certificate: ${add}`
      if (!known) return `${host} has no certificate yet: ${again}. ${remedy}`
      return failure.count < reportedFrom
        ? undefined
        : `${endOf(host, known)} and renewal failed: ${again}. ${remedy}`
    }
    if (!known && this.#orders.isOpen && isWildcard(host))
      return `${host} has no certificate, and a wildcard certificate cannot be ordered automatically. Obtain one with a DNS challenge, then add it: ${add}`
    if (!known || this.#isOrdered(host)) return undefined
    const isEnding = leftOf(known) <= Math.min(14 * day, (known.until - known.from) / 3)
    return isEnding
      ? `${endOf(host, known)} and is not renewed automatically. Add a new one: ${add}`
      : undefined
  }
}

const add = "immunity certificate add"

const leftOf = ({ until }: Certificate): number => until - Date.now()

const endOf = (host: string, certificate: Certificate): string =>
  `The certificate of ${host} ${leftOf(certificate) > 0 ? "expires" : "expired"} on ${new Date(certificate.until).toISOString().slice(0, 10)}`
