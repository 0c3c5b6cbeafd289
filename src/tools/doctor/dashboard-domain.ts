import { unreachable } from "../../core/model/unreachable.ts"
import type { DomainStatus } from "../../ports/dashboard-domain.ts"
import type { Diagnosis } from "./diagnosis.ts"

const about = "dashboard"

export function domainFinding(status: DomainStatus): Diagnosis {
  const pointDns = `point the DNS record of ${status.domain} at this server`
  const fallback = "notifications do not link there yet"
  switch (status.state) {
    case "served":
      return { about, state: "well", says: `the router serves ${status.url}, which requires a sign-in` }
    case "awaiting-certificate":
      return {
        about,
        state: "problem",
        says: `${status.domain} has no certificate yet, so ${fallback}`,
        next: `${pointDns}, and unless you have already, run: immunity certificate account`,
      }
    case "unavailable":
      return {
        about,
        state: "problem",
        says: `${status.domain} is unavailable, so ${fallback}: ${status.problem}`,
        next: `${pointDns}, and fix the cause; until then, use the SSH tunnel`,
      }
    default:
      return unreachable(status)
  }
}
