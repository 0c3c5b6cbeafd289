import { join } from "node:path"
import type { RouteSpec } from "../../../core/state/effects.ts"
import { allRoutes } from "../routing-tables.ts"
import { type Hold, heldUntil } from "./holding.ts"
import { allFrontends, backendOf, type Frontend, type RoutingState } from "./routing-state.ts"

/** The length of a route's line; points lie between 0 and this. */
const line = 2 ** 32

export const rowsFile = (dir: string): string => join(dir, "rows.map")
export const poolsFile = (dir: string): string => join(dir, "pools.map")

/** The index of the first field after the pools' parts. */
export const firstField = ({ slots }: Frontend): number => 4 + 2 * slots.length
export const holdField = (frontend: Frontend): number => firstField(frontend) + 1

/** One row for each frontend; a held route keeps its old row, with the end of the hold. */
export function rowsOf(routing: RoutingState, holds: readonly Hold[] = [], now = 0): string {
  const routed = allRoutes(routing).flatMap((route) => {
    const frontend = routing.doors[route.route]
    const hold = holds.find((one) => one.route.route === route.route)
    if (!frontend) return []
    const row = hold ? rowOf(hold.route, frontend, heldUntil(hold, now)) : rowOf(route, frontend)
    return [[frontend.number, row] as const]
  })
  const idle = routing.spares.map((frontend) => [frontend.number, rowOf(undefined, frontend)] as const)
  return [...routed, ...idle].map(([frontend, row]) => `d${frontend} ${row}\n`).join("")
}

/** The pool in each backend. */
export const poolRowsOf = (routing: RoutingState): string =>
  allFrontends(routing)
    .flatMap((frontend) =>
      frontend.slots.map(
        (pool, slot) => `${backendOf({ door: frontend.number, slot })} ${encoded(pool ?? "none")}\n`,
      ),
    )
    .join("")

/**
 * A route as one value, so that one `set map` replaces it atomically: salt, stable backend, copied share,
 * each pool's end and backend, fixed users' backend, end of the hold, maintenance page. Unstable pools come first.
 */
function rowOf(route: RouteSpec | undefined, frontend: Frontend, held = 0): string {
  const rank = (pool: string) => (pool === route?.stable ? 1 : 0)
  const ordered = (route?.pools ?? [])
    .filter((pool) => pool.weight > 0)
    .toSorted((a, b) => rank(a.pool) - rank(b.pool) || (a.pool < b.pool ? -1 : 1))
  let reach = 0
  const parts = ordered.flatMap((pool, at) => {
    reach += pool.weight
    const end = at === ordered.length - 1 ? line : Math.round((reach / 100) * line)
    return [String(end), nameIn(frontend, pool.pool)]
  })
  while (parts.length < 2 * frontend.slots.length) parts.push("0", "none")
  const copied = route?.mirror ? Math.round(route.mirror.sample * line) : 0
  return [
    `${encoded(route?.salt ?? "")}%00`,
    nameIn(frontend, route?.stable),
    String(copied),
    ...parts,
    nameIn(frontend, route?.first?.pool),
    String(held),
    ...(route?.maintenance === undefined ? [] : [Buffer.from(route.maintenance).toString("base64")]),
  ].join("|")
}

const nameIn = (frontend: Frontend, pool: string | undefined): string => {
  const slot = pool === undefined ? -1 : frontend.slots.indexOf(pool)
  return slot < 0 ? "none" : backendOf({ door: frontend.number, slot })
}

/** Safe in a map, in its socket command and in a log line: without spaces and separators. */
const encoded = (text: string): string => encodeURIComponent(text)
