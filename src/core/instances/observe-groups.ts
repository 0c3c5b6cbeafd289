import type { Draft } from "../evolve/draft.ts"
import type { Instance, Region } from "../state/application.ts"
import type { Exit } from "../state/events.ts"
import type { InstanceFacts, ServerFacts } from "../state/input.ts"
import { groupsIn } from "../state/places.ts"
import { recordCrash } from "./crash-blame.ts"
import { followResize, membersOf } from "./groups.ts"
import { lostExit } from "./lost-exit.ts"
import { stepOf } from "./pool-sizes.ts"

/** Records what a platform did with its groups: sizes that it changed, and instances that it created. */
export function observeGroups(draft: Draft, facts: ServerFacts): void {
  const { server, groups } = facts
  const managesGroups = groups !== undefined
  if (managesGroups !== (draft.state.managed?.includes(server) ?? false))
    draft.conclude(
      { type: "platform-observed", server, managesGroups },
      managesGroups ? "new pools run as managed groups" : "new pools run as individual instances",
    )
  if (!groups) return
  for (const region of draft.state.regions) {
    for (const group of groupsIn(region)) {
      if (group.server !== server) continue
      const found = groups.find(({ id }) => id === group.id)
      if (group.retired !== undefined) {
        if (!found)
          draft.conclude({ type: "group-removed", region: region.name, group: group.id }, group.retired)
      } else if (found?.revision === group.revision && found.size !== group.size)
        followResize(draft, region, group, found.size)
    }
    adopt(draft, region, facts)
  }
}

function adopt(draft: Draft, region: Region, { server, instances, released }: ServerFacts): void {
  for (const { instance, group: id, state } of instances) {
    const group = id === undefined ? undefined : region.groups?.[id]
    const rollout = group && draft.rollout(group.pool)
    if (!group || !rollout || group.retired !== undefined) continue
    if (state === "ended" || region.instances[instance]) continue
    const at = { region: region.name, instance }
    draft.conclude(
      {
        type: "instance-requested",
        ...at,
        pool: group.pool,
        server,
        step: stepOf(rollout),
        ...(group.process === undefined ? {} : { process: group.process }),
        group: group.id,
        replaces: undefined,
      },
      `its platform created it for ${group.id}`,
    )
    // It was missing for a while, and routers never accept a released id again.
    const because = "it reappeared after it was reported lost"
    if (released.includes(instance)) draft.conclude({ type: "instance-retired", ...at, because }, because)
  }
}

/** The exit of a member that ends while its group has more than its size, apart from replacements just adopted. */
export function scaledIn({ at }: Draft, region: Region, { group: id = "" }: Instance): Exit | undefined {
  const size = region.groups?.[id]?.size
  if (size === undefined) return undefined
  const members = membersOf(region, id).filter(({ retired, requestedAt }) => !retired && requestedAt < at)
  const because = `its group was scaled down to ${size}`
  return members.length > size ? lostExit(because) : undefined
}

/** More exits than this in one observation would change no decision. */
const maxRestarts = 5

/** Each restart in place counts like a crash, but the instance stays. */
export function restarted(
  draft: Draft,
  region: Region,
  instance: Instance,
  { count, exit }: NonNullable<InstanceFacts["crashes"]>,
): void {
  const known = instance.restarts ?? 0
  for (let restarts = Math.max(known, count - maxRestarts) + 1; restarts <= count; restarts++)
    recordCrash(draft, region, instance, exit, restarts)
}
