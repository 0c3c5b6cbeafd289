import type { GroupMember, GroupMembers, PoolTable, RouteTable } from "../../protocol/route-table.ts"

/** The time that the control plane has to replace a listed instance that is gone, in milliseconds. */
const reactionTime = 3_000

export type DiscoveryContext = {
  readonly now: number
  /** Whether the control plane has been silent for long enough to count as down. */
  readonly isUnattended: boolean
  readonly isReleased: (app: string, instance: string) => boolean
}

/** Corrects the instances of pools with the members that their groups have on the platform. */
export class Discovery {
  /** Undefined until the platform has responded; tables then apply unchanged. */
  members: GroupMembers | undefined
  #goneSince: ReadonlyMap<string, number> = new Map()

  /** Routes that need no correction are returned as the same objects. */
  resolve(routes: readonly RouteTable[], context: DiscoveryContext): readonly RouteTable[] {
    const { members } = this
    if (!members) return routes
    const goneSince = new Map<string, number>()
    const resolvePool = (app: string, pool: PoolTable): PoolTable => {
      if (pool.group === undefined) return pool
      const group = members(pool.group).filter(({ id }) => !context.isReleased(app, id))
      let isOutdated = context.isUnattended
      for (const { id } of pool.instances) {
        if (group.some((member) => member.id === id)) continue
        const since = this.#goneSince.get(id) ?? context.now
        goneSince.set(id, since)
        isOutdated ||= context.now - since >= reactionTime
      }
      return withMembers(pool, group, isOutdated)
    }
    const resolved = routes.map((route) => {
      const [app = ""] = route.route.split("/", 1)
      const pools = route.pools.map((pool) => resolvePool(app, pool))
      return pools.every((pool, at) => pool === route.pools[at]) ? route : { ...route, pools }
    })
    this.#goneSince = goneSince
    return resolved
  }
}

/** Drops listed instances that are gone, and adds ready members if the list is outdated or nothing is left of it. */
function withMembers(pool: PoolTable, group: readonly GroupMember[], isOutdated: boolean): PoolTable {
  const remaining = pool.instances.filter(({ id }) => group.some((member) => member.id === id))
  const isLost = remaining.length === 0 && pool.instances.length > 0
  const added =
    isOutdated || isLost
      ? group.filter(({ id, isReady }) => isReady && !remaining.some((listed) => listed.id === id))
      : []
  if (added.length === 0 && remaining.length === pool.instances.length) return pool
  // The group may be in another cluster, or newer than the last report of the platform.
  if (added.length === 0 && isLost) return pool
  return { ...pool, instances: [...remaining, ...added.map(({ id, address }) => ({ id, address }))] }
}
