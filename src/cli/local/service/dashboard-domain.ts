// The dashboard's domain is stored with its users, so it needs no restart and returns with a backup.
import { setTimeout } from "node:timers/promises"
import { acceptsConnections } from "../../../data/services/probe.ts"
import { conflictOf, dashboardDomainOf } from "../../../installation/dashboard-domain.ts"
import { foldersIn } from "../../../installation/folders.ts"
import { exit, Stop } from "../../../lib/exit.ts"
import { httpRequest } from "../../../lib/http-client.ts"
import { line } from "../../../lib/terminal.ts"
import type { DomainStatus } from "../../../ports/dashboard-domain.ts"
import { routers } from "../../../providers/router/index.ts"
import { readAccount } from "../../../router/acme/account.ts"
import { domainFinding } from "../../../tools/doctor/dashboard-domain.ts"
import { accessIn, change } from "../access/editing.ts"
import { certificateFolder } from "../certificates.ts"

/** Usually enough for the control plane to start, and for an authority to issue or refuse a certificate. */
const patienceMs = 30_000
/** A router that has just started, or has just got the route, needs a moment. */
const settlingMs = 4_000

/** Parses `--dashboard-domain`; null for `none`. */
export const domainOption = (text: string): string | null =>
  text === "none" ? null : dashboardDomainOf(text, "--dashboard-domain")

/** Null removes the domain. Throws if an application has the name. */
export async function setDomain(dir: string, domain: string | null): Promise<void> {
  if (domain === null) {
    if (accessIn({ dir }).domain) await change({ dir }, (access) => ({ ...access, domain }))
    return line("The dashboard has no domain; open it through an SSH tunnel.")
  }
  const router = routers.embedded({ dir: foldersIn(dir).router })
  // If the router is not running, the control plane reports a conflict later.
  const state = await router.state(AbortSignal.timeout(5_000)).catch(() => undefined)
  const conflict = state && conflictOf(domain, state)
  if (conflict !== undefined) throw new Stop(exit.refused, conflict)
  await change({ dir }, (access) => ({ ...access, domain }))
}

/** Prints whether the domain works, if there is one. `isStarted`: systemd has started the control plane. */
export async function reportDomain(dir: string, port: string, isStarted: boolean): Promise<void> {
  const { domain, people, provider } = accessIn({ dir })
  if (!domain) return
  const isRunning = isStarted || (await acceptsConnections(Number(port)))
  const hasAccount = (await readAccount(certificateFolder({ dir }))) !== undefined
  const status = isRunning ? await settledStatus(domain, port, hasAccount) : undefined
  const finding = status && domainFinding(status)
  if (!finding)
    line(
      `! ${domain} is not served until this version of the control plane runs. Then check it with: immunity doctor`,
      "wait",
    )
  else if (finding.next) line(`! ${finding.says}\n  Next, ${finding.next}`, "wait")
  else line(`Dashboard: ${finding.says}. Its DNS record must point at this server.`)
  if (people.length === 0 && !provider)
    line(
      `! Only users can sign in at ${domain}. Add one with: immunity user set NAME --role administer`,
      "wait",
    )
}

async function settledStatus(
  domain: string,
  port: string,
  ordersCertificates: boolean,
): Promise<DomainStatus | undefined> {
  line(`Checking ${domain}…`)
  let deadline = performance.now() + patienceMs
  for (;;) {
    const reported = await reportedStatus(port).catch(() => undefined)
    const status = reported?.domain === domain ? reported : undefined
    if (status?.state === "served" || performance.now() >= deadline) return status
    const isOrdering = status?.state === "awaiting-certificate" && ordersCertificates
    if (status && !isOrdering) deadline = Math.min(deadline, performance.now() + settlingMs)
    await setTimeout(500)
  }
}

async function reportedStatus(port: string): Promise<DomainStatus | undefined> {
  const { body } = await httpRequest(`http://127.0.0.1:${port}/healthz`, {
    signal: AbortSignal.timeout(5_000),
  })
  return (JSON.parse(body.toString()) as { readonly dashboard?: DomainStatus }).dashboard
}
