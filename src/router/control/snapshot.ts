import type { CertificateBundle, RouterSnapshot } from "../../protocol/router.ts"
import { addTombstone, isNewer, type RoutingState } from "./routing-state.ts"

/** Only instances that may still be running matter to another router. */
const recentTombstones = 200

export const snapshotOf = (state: RoutingState, certificates: CertificateBundle): RouterSnapshot => ({
  apps: state.apps,
  tombstones: Object.fromEntries(
    Object.entries(state.tombstones).map(([app, ids]) => [app, ids.slice(-recentTombstones)]),
  ),
  certificates,
})

/** Takes the newer table of each application, and the released instances of both sides. */
export function mergeSnapshot(state: RoutingState, snapshot: RouterSnapshot): RoutingState {
  const newer = Object.entries(snapshot.apps).filter(([app, entry]) => {
    const known = state.apps[app]
    // Generation 0 is a fence, whose routes are those of an earlier epoch.
    return !known || (entry.generation > 0 && isNewer(entry, known))
  })
  let merged: RoutingState = { ...state, apps: { ...state.apps, ...Object.fromEntries(newer) } }
  const routed = new Set(
    Object.values(merged.apps).flatMap(({ routes }) =>
      routes.flatMap(({ pools }) => pools.flatMap(({ instances }) => instances.map(({ id }) => id))),
    ),
  )
  const tombstones = { ...state.tombstones }
  for (const [app, ids] of Object.entries(snapshot.tombstones))
    tombstones[app] = [...new Set([...(tombstones[app] ?? []), ...ids])]
  for (const [app, ids] of Object.entries(tombstones))
    for (const id of ids) if (routed.has(id)) merged = addTombstone(merged, app, id)
  return { ...merged, tombstones }
}
