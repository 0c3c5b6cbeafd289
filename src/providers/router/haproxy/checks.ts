import type { RouteHealth } from "../../../core/state/effects.ts"
import type { Placement } from "./routing-state.ts"

/**
 * The parameters of a server, in the file and in `add server`: HAProxy checks it, and refused connections
 * disable it.
 */
export function serverOptions(
  { number, address }: Placement,
  health: RouteHealth | undefined,
  inFlight: number,
): string {
  const check = health
    ? `inter ${health.every}ms fall ${health.unhealthy} rise ${health.healthy}`
    : "inter 500 fastinter 100 fall 2 rise 1"
  return `${address} id ${number} maxconn ${inFlight} pool-purge-delay 1s check ${check} observe layer4 error-limit 3 on-error mark-down`
}

/** The health check of a backend; without `health`, servers only have to accept connections. */
export const checkRules = (health: RouteHealth | undefined): readonly string[] =>
  health
    ? [
        "  option httpchk",
        `  http-check send meth GET uri "${health.path.replace(/["\\$]/g, "\\$&")}" ver HTTP/1.1 hdr Host ${health.host ?? "immunity-router"} hdr User-Agent immunity-router`,
        "  http-check expect status 200-399,429",
        `  timeout check ${health.timeout}ms`,
      ]
    : []
