import type { HealthPolicy } from "../model/policy.ts"
import type { HealthRequest, PoolSpec, RouteHealth } from "../state/effects.ts"

/** The router's timeout for a health check that is configured without one. */
const longestCheck = 60_000

/**
 * The router checks instances on other machines itself, because the control plane may not notice a broken
 * connection between them. It reacts within about three seconds.
 */
export function routeHealth(
  policy: HealthPolicy,
  servers: readonly string[],
  pools: readonly PoolSpec[],
): RouteHealth | undefined {
  if (policy.runs || (servers.length <= 1 && !pools.some(isOnOtherMachines))) return undefined
  return { ...requestOf(policy), every: Math.min(policy.every, 500), healthy: policy.healthy, unhealthy: 2 }
}

/** A release may change its health check, so a pool carries its own where that differs from the route's. */
export function poolHealth(
  own: HealthPolicy | undefined,
  ofRoute: HealthPolicy | undefined,
): Pick<PoolSpec, "health"> {
  if (!own || !ofRoute || own.runs) return {}
  const health = requestOf(own)
  return JSON.stringify(health) === JSON.stringify(requestOf(ofRoute)) ? {} : { health }
}

/** Pods of one agent run on many nodes, each of which can be lost alone. */
const isOnOtherMachines = ({ instances }: PoolSpec): boolean =>
  instances.some(({ address }) => !/^(127\.|localhost:|\[::1\])/.test(address))

const requestOf = ({ path, host, service, timeout }: HealthPolicy): HealthRequest => ({
  path,
  ...(host === undefined ? {} : { host }),
  ...(service === undefined ? {} : { service }),
  timeout: Math.min(timeout || longestCheck, longestCheck),
})
