import type { RegionName } from "../model/ids.ts"
import { thresholds } from "../model/thresholds.ts"
import type { Duration, Instant } from "../model/time.ts"
import type { Application } from "../state/application.ts"
import type { Limits } from "../state/limits.ts"
import { type Condition, ofKind } from "./condition.ts"

/** A `Draft` is one. */
export type Moment = { readonly state: Application; readonly at: Instant; readonly limits?: Limits }

/** The time that the replacements of lost instances get to start and to warm up. */
const recoveryFromLoss: Duration = 2 * 60_000

/**
 * The fault of a server or a service that explains failures in a region now, as a clause that can follow "because".
 * That includes a fault that has just ended, because the application needs a moment to recover from it.
 */
export function serverFaultIn(
  moment: Moment,
  name: RegionName,
  lossExplainsFor: Duration = recoveryFromLoss,
): string | undefined {
  const { state, at } = moment
  const loss = state.regions.find((region) => region.name === name)?.loss
  const restarted = servicesOf(state, name).find(
    ({ downUntil }) => downUntil !== undefined && at - downUntil < thresholds.crashes.coincidence,
  )
  // A reboot also restarts the services, so the loss names the first cause.
  if (loss && at - loss.at < lossExplainsFor) return `an instance has just been lost (${loss.because})`
  return (
    ongoingServerFaultIn(moment, name) ?? (restarted && `the service ${restarted.name} has only just started`)
  )
}

/** The same, without the faults that have ended. */
export function ongoingServerFaultIn({ state, limits }: Moment, name: RegionName): string | undefined {
  const servers = state.regions.find((region) => region.name === name)?.policy.servers ?? []
  const down = servicesOf(state, name).find(({ report }) => report.state !== "ready")
  return (
    limits?.serverFaults?.find(({ server }) => servers.includes(server))?.because ??
    (down && `the service ${down.name} is down`)
  )
}

/** The faults of servers among the conditions, for `Limits`. */
export const serverFaultsAmong = (conditions: readonly Condition[]): Limits["serverFaults"] =>
  ofKind(conditions, "disk-exhausted", "engine-unreachable", "server-overloaded").map(
    ({ kind, server, message }) => ({
      server,
      because:
        kind === "engine-unreachable" ? `the container engine on server ${server} is not running` : message,
    }),
  )

/** A service without data has never run, so no release has depended on it yet. */
const servicesOf = ({ services = [] }: Application, name: RegionName) =>
  services.flatMap(({ report, ...service }) =>
    service.region === name && !service.isRetired && service.hasData && report
      ? [{ ...service, report }]
      : [],
  )
