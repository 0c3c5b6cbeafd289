import type { Draft } from "../evolve/draft.ts"
import type { ServerName } from "../model/ids.ts"
import type { Duration } from "../model/time.ts"
import type { Application, Instance, Left, Region } from "../state/application.ts"
import type { ServerStatus } from "../state/input.ts"
import { typeOf, web } from "../state/process-types.ts"

/** A server that is silent for this long counts as lost, and its instances are started elsewhere. */
export const lostAfter: Duration = 10_000

/** Records lost and drained servers; a server without a standing is healthy. Returns those that are back. */
export function followServers(draft: Draft, standings: readonly ServerStatus[]): readonly ServerName[] {
  if (standings.length === 0 && allWell(draft.state)) return []
  const named = new Map(standings.map((standing) => [standing.server, standing]))
  const back: ServerName[] = []
  for (const server of serversOf(draft.state)) {
    const standing = named.get(server)
    const before = draft.state.left?.[server]
    const current: Left = { lost: lostBecause(standing, before), drained: standing?.drained }
    if (current.lost === before?.lost && current.drained === before?.drained) continue
    const because =
      current.lost ??
      (current.drained === undefined
        ? "the server is reachable and not drained"
        : `drained: ${current.drained}`)
    draft.conclude({ type: "server-left", server, ...current }, because)
    if (current.lost === undefined && current.drained === undefined) back.push(server)
  }
  return back
}

function lostBecause(standing: ServerStatus | undefined, before: Left | undefined): string | undefined {
  if (standing?.silent === undefined) return undefined
  // A restart resets the unreachable time, so only a response clears the lost state.
  if (before?.lost !== undefined) return before.lost
  return standing.silent.forMs >= lostAfter ? standing.silent.because : undefined
}

/** Servers that the regions name or on which instances run. */
function serversOf(app: Application): ReadonlySet<ServerName> {
  return new Set(
    app.regions.flatMap((region) => [
      ...region.policy.servers,
      ...Object.values(region.instances).map(({ server }) => server),
      ...[region.active, region.stable].flatMap((pool) => {
        const policy = pool === undefined ? undefined : app.rollouts[pool]?.policy
        return policy?.regions.find(({ name }) => name === region.name)?.servers ?? []
      }),
    ]),
  )
}

/** The usual case: no server is lost or drained. */
export const allWell = ({ left }: Application): boolean =>
  left === undefined || Object.keys(left).length === 0

/** A lost server is unreachable: its instances are in an unknown state and cannot be stopped. */
export const isLost = (app: Application, server: ServerName): boolean =>
  app.left?.[server]?.lost !== undefined

/** Lost or drained: nothing new is placed there, and its instances are replaced elsewhere. */
export const isLeft = (app: Application, server: ServerName): boolean => app.left?.[server] !== undefined

/** The instance is out of the route for good, and ends when its lost server is back. */
export const waitsForItsServer = (app: Application, instance: Instance): boolean =>
  instance.retired !== undefined && instance.released && isLost(app, instance.server)

/**
 * The server for a pool's next instance: with the fewest of this pool, then with the fewest of the region.
 */
export function placeFor(
  app: Application,
  region: Region,
  pool: number,
  servers: readonly ServerName[],
  type: string = web,
): ServerName | undefined {
  const live = Object.values(region.instances).filter(({ retired }) => !retired)
  const used = (server: ServerName) => {
    const here = live.filter((instance) => instance.server === server)
    return (
      here.filter((instance) => instance.pool === pool && typeOf(instance) === type).length * 10_000 +
      here.length
    )
  }
  const usable = servers.filter((server) => !isLeft(app, server))
  return usable.reduce<ServerName | undefined>(
    (best, server) => (best === undefined || used(server) < used(best) ? server : best),
    undefined,
  )
}
