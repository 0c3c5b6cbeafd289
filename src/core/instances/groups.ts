import type { Draft } from "../evolve/draft.ts"
import type { GroupId } from "../model/ids.ts"
import { maxima } from "../model/maxima.ts"
import type { Duration, Instant } from "../model/time.ts"
import type { Application, Group, Instance, Region } from "../state/application.ts"
import { activeIn, groupsIn } from "../state/places.ts"
import { declaredSize, ofType, sizeOf, typeOf, web } from "../state/process-types.ts"
import { type Rollout, regionPolicy } from "../state/rollout.ts"
import { instancesOf, leastUsefulFirst } from "./pool-sizes.ts"
import { isLeaving } from "./traffic.ts"

export const groupOf = (region: Region, pool: number, type: string): Group | undefined =>
  groupsIn(region).find((group) => group.pool === pool && typeOf(group) === type)

export const membersOf = ({ instances }: Region, id: GroupId): readonly Instance[] =>
  Object.values(instances).filter(({ group }) => group === id)

/** Whether a platform runs these instances. A pool that began without a group keeps its own instances. */
export function usesGroup(app: Application, region: Region, rollout: Rollout, type: string): boolean {
  if (groupOf(region, rollout.number, type)) return true
  if (!app.managed) return false
  const [server = "", ...others] = regionPolicy(rollout).servers
  return (
    others.length === 0 &&
    app.managed.includes(server) &&
    instancesOf(region, rollout, type).every(({ retired }) => retired)
  )
}

/**
 * Requests a size only when Immunity's own target changes, so that an autoscaler's size stays in between. The
 * exception is a pool with too few instances for the traffic that it is about to receive, or to replace a member.
 */
export function sizeGroup(draft: Draft, region: Region, rollout: Rollout, type: string, count: number): void {
  const group = groupOf(region, rollout.number, type)
  const active = activeIn(draft.state, region)
  const isMoving = active !== undefined && active.phase.name !== "queued"
  const replaced = group ? outgoing(region, group) : 0
  const wanted = count + replaced
  const isSettled = rollout.number === region.stable && !isMoving
  const min = (isSettled ? Math.min(count, floorOf(rollout, type)) : count) + replaced
  const needsAll = replaced > 0 || (isMoving && (active.number === rollout.number) !== isLeaving(active))
  if (group?.wanted === wanted && group.min === min && !(needsAll && group.size < wanted)) return
  const size = group ? Math.max(wanted, group.size - Math.max(0, group.wanted - wanted)) : wanted
  // The platform would choose the members that a lower size removes, and would not wait for their requests.
  if (group && awaitsMembers(draft, region, group, size)) return
  const surplus = group && size < group.size ? surplusOf(region, group, size) : []
  const because = "its group is being scaled down"
  for (const { id } of surplus)
    draft.conclude({ type: "instance-retired", region: region.name, instance: id, because }, because)
  if (surplus.length > 0) return
  const why = isMoving ? `rollout ${active.number} is ${active.phase.name}` : "no rollout is in progress"
  draft.conclude(
    {
      type: "group-requested",
      region: region.name,
      group: group?.id ?? `${draft.state.app}-${region.name}-r${rollout.number}-${region.nextSerial}`,
      pool: rollout.number,
      server: group?.server ?? regionPolicy(rollout).servers[0] ?? "local",
      ...(type === web ? {} : { process: type }),
      wanted,
      size,
      min,
    },
    `the pool needs ${count === 1 ? "1 instance" : `${count} instances`}; ${why}`,
  )
}

const launchTime: Duration = 60_000

/** Until when a group that has grown may have members that are not reported yet; undefined once all are. */
export const membersDueAt = (region: Region, { id, size, grownAt }: Group): Instant | undefined =>
  grownAt !== undefined && membersOf(region, id).length < size ? grownAt + launchTime : undefined

/** Whether the released members are too few for a lower size, and others cannot be chosen before all are known. */
function awaitsMembers({ at }: Draft, region: Region, group: Group, size: number): boolean {
  const released = membersOf(region, group.id).filter((member) => member.released)
  return size < group.size - released.length && at < (membersDueAt(region, group) ?? 0)
}

/** Members that still run although they are to be replaced; the group is larger until they are drained. */
export const outgoing = (region: Region, { id }: Group): number =>
  membersOf(region, id).filter(
    ({ condemned, retired, released, state }) => (condemned || retired) && !released && state !== "ended",
  ).length

function surplusOf(region: Region, group: Group, size: number): readonly Instance[] {
  const staying = membersOf(region, group.id).filter(({ condemned, retired }) => !condemned && !retired)
  return staying
    .toSorted(leastUsefulFirst)
    .slice(0, Math.max(0, staying.length + outgoing(region, group) - size))
}

/** The size that immunity.yaml or an operator chose, as opposed to an autoscaler. */
function floorOf(rollout: Rollout, type: string): number {
  return ofType(rollout.scale, type)?.min ?? sizeOf(rollout, type)
}

/**
 * Follows a size that was changed on the platform. During a rollout each pool has only part of the traffic, so
 * the region may then grow but not shrink.
 */
export function followResize(draft: Draft, region: Region, group: Group, size: number): void {
  const because = `its platform changed the size of ${group.id} from ${group.size} to ${size}`
  draft.conclude({ type: "group-resized", region: region.name, group: group.id, size }, because)
  const rollout = draft.rollout(group.pool)
  if (!rollout || (group.pool !== region.stable && group.pool !== region.active)) return
  const type = typeOf(group)
  const count = Math.max(Number(type === web), size - outgoing(region, group))
  const isMoving = (activeIn(draft.state, region)?.phase.name ?? "queued") !== "queued"
  if (!isMoving || count > sizeOf(rollout, type)) autoscale(draft, rollout, type, count, because)
}

/** The previous release takes over the load for which an autoscaler enlarged the pool that is leaving. */
export function restoreCapacity(draft: Draft, region: Region): void {
  const active = activeIn(draft.state, region)
  const group = active && isLeaving(active) ? groupOf(region, active.number, web) : undefined
  if (!active || !group || group.retired || group.size <= group.wanted) return
  const { id, pool, server, size, min } = group
  const extra = size - group.wanted
  const because = `the previous release takes over the load of ${extra} more instances`
  const limit = Math.max(sizeOf(active, web), regionPolicy(active).autoscale?.max ?? maxima.instances)
  draft.conclude(
    { type: "group-requested", region: region.name, group: id, pool, server, wanted: size, size, min },
    because,
  )
  autoscale(draft, active, web, Math.min(limit, sizeOf(active, web) + extra), because)
}

function autoscale(draft: Draft, rollout: Rollout, type: string, size: number, because: string): void {
  const declared = declaredSize(rollout.policy, rollout.region, type)
  if (declared === undefined || size === sizeOf(rollout, type)) return
  const scaled = { region: rollout.region, process: type, size: Math.min(size, maxima.instances), declared }
  draft.conclude({ type: "scaled", ...scaled, min: floorOf(rollout, type) }, because)
}
