import { connectRemoteAgent } from "../agent/client.ts"
import { type ControlPlaneIdentity, openControlPlaneIdentity } from "../agent/trust/control-plane-identity.ts"
import { type EnrollmentServer, openEnrollmentServer } from "../agent/trust/enrollment-server.ts"
import { Registry } from "../agent/trust/registry.ts"
import { writeToken } from "../agent/trust/token.ts"
import { type Address, parseAddress } from "../lib/address.ts"
import { errorText } from "../lib/error-text.ts"
import { SerialQueue } from "../lib/serial-queue.ts"
import type { Agent } from "../ports/agent.ts"
import type { Clock } from "../ports/clock.ts"
import type { Fleet } from "../ports/fleet.ts"

export type ServersParts = {
  /** Contains the authority and the list of servers. */
  readonly folder: string
  /** `host:port` where servers join; absent: no new ones can, and the existing ones stay. */
  readonly listen: string | undefined
  /** The URL at which servers reach `listen`, if a load balancer is in between. */
  readonly url?: string | undefined
  /** Exchanges changes with the other control planes. */
  readonly synchronize?: (() => Promise<void>) | undefined
  readonly clock: Clock
  readonly log: { info(fields: object, message: string): void; warn(fields: object, message: string): void }
  /** The agents of all other servers, updated as servers join and are removed. */
  readonly agents: Map<string, Agent>
}

export type Servers = { readonly fleet: Fleet; readonly close: () => Promise<void> }

/**
 * Manages the other servers: lets them join, proves the control plane's identity to them, and removes them.
 */
export async function openServers(parts: ServersParts): Promise<Servers> {
  const { clock, agents, log, synchronize } = parts
  const registry = Registry.open(parts.folder, clock)
  const at = parts.listen === undefined ? undefined : addressOf(parts.listen)
  // Opened on demand, so that a control plane with a single server never loads the certificate library.
  let identity: ControlPlaneIdentity | undefined
  let enrollment: EnrollmentServer | undefined
  if (at) {
    identity = await openControlPlaneIdentity(parts.folder, clock)
    const { authority, credentials } = identity
    enrollment = await openEnrollmentServer(
      { authority, registry, clock, log, synchronize, credentials },
      at.host,
      at.port,
    )
  }
  const known = new Map<string, string>()

  // Another control plane on this machine may have added or removed a server.
  const follow = (): void => {
    const joined = registry.joined()
    for (const { server, address } of joined) {
      if (!identity || known.get(server) === address) continue
      known.set(server, address)
      agents.set(server, connectRemoteAgent({ server, address, credentials: identity.credentials }))
    }
    for (const server of known.keys()) {
      if (joined.some((one) => one.server === server)) continue
      known.delete(server)
      agents.delete(server)
      log.info({ part: "servers", server }, "removed")
    }
  }
  const refresh = async (): Promise<void> => {
    if (!identity && registry.joined().length > 0)
      identity = await openControlPlaneIdentity(parts.folder, clock)
    if (await identity?.renewIfDue()) enrollment?.renew()
    follow()
  }
  await refresh()
  const refreshes = new SerialQueue()
  const timer = setInterval(() => {
    refreshes.run(refresh).catch((error: unknown) => log.warn({ part: "servers" }, errorText(error)))
  }, 1_000)

  return {
    fleet: {
      joined: () => registry.joined(),
      drained: (server) => registry.drained(server),
      invite(server, by, forMs) {
        if (!enrollment || !at || !identity)
          throw new Error(
            "server enrollment is disabled; start the control plane with --agents HOST:PORT, using an address that the servers can reach",
          )
        const { secret, expiresAt } = registry.invite(server, by, forMs)
        log.info({ part: "servers", server, by }, "invited")
        void synchronize?.()
        const token = writeToken({ server, secret, fingerprint: identity.authority.fingerprint })
        return {
          token,
          expiresAt,
          to: parts.url ?? `https://${at.host.includes(":") ? `[${at.host}]` : at.host}:${enrollment.port}`,
        }
      },
      drain(server, by, because) {
        registry.drain(server, by, because)
        log.info({ part: "servers", server, by, because }, "drained")
      },
      undrain(server) {
        registry.undrain(server)
        log.info({ part: "servers", server }, "back in service")
      },
      remove(server) {
        const was = registry.remove(server)
        follow()
        return was
      },
    },
    async close() {
      clearInterval(timer)
      await refreshes.idle()
      await enrollment?.close()
      registry.close()
    },
  }
}

function addressOf(text: string): Address {
  const address = parseAddress(text)
  if (!address) throw new Error(`--agents ${text} is not an address such as 10.0.0.1:7400`)
  return address
}
