import { createHash } from "node:crypto"
import { isDeepStrictEqual } from "node:util"
import { dashboardApp } from "../../lib/dashboard-route.ts"
import { RpcError } from "../../protocol/errors.ts"
import type { Fence, RouteTable, TableUpdate } from "../../protocol/route-table.ts"
import type { AppEntry } from "../../protocol/router.ts"
import { ownHosts } from "./table.ts"

/** The router's complete durable state. */
export type RoutingState = {
  readonly apps: Readonly<Record<string, AppEntry>>
  /** The ports of routes that asked for any free one. */
  readonly ports: Readonly<Record<string, number>>
  /** Instances that are rejected for ever, by application, oldest first. */
  readonly tombstones: Readonly<Record<string, readonly string[]>>
}

export const emptyRoutingState: RoutingState = { apps: {}, ports: {}, tombstones: {} }

const maxTombstones = 10_000

/** All routes of all applications. */
export const allRoutes = (routingState: RoutingState): readonly RouteTable[] =>
  Object.values(routingState.apps).flatMap((entry) => entry.routes)

/** Returns the state with the new epoch. Throws `stale` for an older one. */
export function raiseFence(routingState: RoutingState, app: string, epoch: number): RoutingState {
  const known = routingState.apps[app]
  if (known && epoch < known.epoch)
    throw stale(`epoch ${epoch} of ${app} is stale; the current epoch is ${known.epoch}`)
  if (known?.epoch === epoch) return routingState
  const entry: AppEntry = { epoch, generation: 0, digest: "", routes: known?.routes ?? [] }
  return { ...routingState, apps: { ...routingState.apps, [app]: entry } }
}

/**
 * Returns the state with a new table for one application. Throws when the table is older or names
 * another application's routes or instances.
 */
export function replaceTable(routingState: RoutingState, command: TableUpdate): RoutingState {
  const digest = createHash("sha256").update(JSON.stringify(command.routes)).digest("hex")
  refuseReleased(routingState, command.routes)
  refuseForeign(routingState, command)
  const known = routingState.apps[command.app]
  if (known && compare(command, known) <= 0) {
    // A digest that another version of the router stored may cover the same fields in another order.
    const isSame = known.digest === digest || isDeepStrictEqual(known.routes, command.routes)
    if (compare(command, known) === 0 && isSame) return routingState
    throw stale(
      `table ${command.epoch}.${command.generation} of ${command.app} is not newer than ${known.epoch}.${known.generation}; send a newer generation`,
    )
  }
  const { app, epoch, generation, routes } = command
  return { ...routingState, apps: { ...routingState.apps, [app]: { epoch, generation, digest, routes } } }
}

/** Throws `stale` if the command is older than the last table. */
export function checkFence(routingState: RoutingState, command: Fence): void {
  const known = routingState.apps[command.app]
  if (known && compare(command, known) < 0)
    throw stale(
      `request ${command.epoch}.${command.generation} of ${command.app} is older than table ${known.epoch}.${known.generation}`,
    )
}

export const isReleased = (routingState: RoutingState, instance: string): boolean =>
  Object.values(routingState.tombstones).some((ids) => ids.includes(instance))

/** Returns the state without the instance in any table, and with the instance refused for ever. */
export function addTombstone(routingState: RoutingState, app: string, instance: string): RoutingState {
  const before = routingState.tombstones[app] ?? []
  const apps = Object.entries(routingState.apps).map(([name, entry]) => [
    name,
    { ...entry, routes: entry.routes.map((route) => without(route, instance)) },
  ])
  return {
    ...routingState,
    apps: Object.fromEntries(apps),
    tombstones: { ...routingState.tombstones, [app]: [...before, instance].slice(-maxTombstones) },
  }
}

/** Returns the state with the ports that its routes were given. */
export function withPorts(routingState: RoutingState, addresses: ReadonlyMap<string, string>): RoutingState {
  const ports: Record<string, number> = {}
  for (const { route, listen } of allRoutes(routingState)) {
    const port = Number(addresses.get(route)?.split(":").at(-1))
    if (listen.endsWith(":0") && port > 0) ports[route] = port
  }
  return { ...routingState, ports }
}

function without(route: RouteTable, instance: string): RouteTable {
  if (!route.pools.some((pool) => pool.instances.some((one) => one.id === instance))) return route
  const pools = route.pools.map((pool) => ({
    ...pool,
    instances: pool.instances.filter((one) => one.id !== instance),
  }))
  return { ...route, pools }
}

function refuseReleased(routingState: RoutingState, routes: readonly RouteTable[]): void {
  const released = new Set(Object.values(routingState.tombstones).flat())
  if (released.size === 0) return
  for (const route of routes)
    for (const pool of route.pools)
      for (const { id } of pool.instances)
        if (released.has(id))
          throw new RpcError("released", `instance ${id} was released and may never be routed to again`)
}

/** Throws if a route or an instance belongs to another application. */
function refuseForeign(routingState: RoutingState, command: TableUpdate): void {
  const mine = new Set(command.routes.map((route) => route.route))
  const hosts = new Set(command.routes.flatMap(ownHosts))
  const ids = new Set(
    command.routes.flatMap((route) => route.pools.flatMap((pool) => pool.instances.map((one) => one.id))),
  )
  for (const [app, entry] of Object.entries(routingState.apps)) {
    if (app === command.app) continue
    for (const route of entry.routes) {
      if (mine.has(route.route)) throw new RpcError("invalid", `route ${route.route} belongs to ${app}`)
      const host = ownHosts(route).find((one) => hosts.has(one))
      if (host !== undefined)
        throw new RpcError(
          "address-in-use",
          app === dashboardApp
            ? `host ${host} is the dashboard's domain; choose another host name in immunity.yaml`
            : `host ${host} is already routed to ${route.route}; remove it there first, or choose another host name`,
        )
      const foreign = route.pools.flatMap((pool) => pool.instances).find((one) => ids.has(one.id))
      if (foreign) throw new RpcError("invalid", `instance ${foreign.id} belongs to ${app}`)
    }
  }
}

const compare = (a: { readonly epoch: number; readonly generation: number }, b: AppEntry): number =>
  a.epoch - b.epoch || a.generation - b.generation

export const isNewer = (one: AppEntry, other: AppEntry): boolean => compare(one, other) > 0

const stale = (message: string): RpcError => new RpcError("stale", message)
