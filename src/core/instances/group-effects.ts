import type { Application, Group, Region } from "../state/application.ts"
import type { Effect } from "../state/effects.ts"
import { poolName, routeName } from "../state/input.ts"
import { groupsIn } from "../state/places.ts"
import { typeOf } from "../state/process-types.ts"
import { regionPolicy } from "../state/rollout.ts"
import { membersOf } from "./groups.ts"
import { instanceSpec, runPolicyOf } from "./instance-spec.ts"

export const groupEffects = (app: Application): readonly Effect[] =>
  app.regions.flatMap((region) => groupsIn(region).flatMap((group) => effectsOf(app, region, group)))

function effectsOf(app: Application, region: Region, group: Group): readonly Effect[] {
  const rollout = app.rollouts[group.pool]
  const release = rollout && app.releases[rollout.release]
  if (!rollout || !release) return []
  const { id, server, revision, size, min, because: reason } = group
  const run = runPolicyOf(rollout.policy, typeOf(group))
  const members = membersOf(region, id)
  const without = members.flatMap((member) => (member.released ? [member.id] : []))
  if (group.retired !== undefined)
    return without.length < members.length
      ? []
      : [
          {
            kind: "remove-group",
            server,
            group: id,
            members: without,
            drain: run.drain,
            reason: group.retired,
          },
        ]
  const { autoscale, platform } = regionPolicy(rollout)
  const serves = { route: routeName(app.app, region.name), pool: poolName(group.pool) }
  return [
    {
      kind: "apply-group",
      group: {
        ...instanceSpec(release, region.name, group, run),
        ...(group.process === undefined
          ? { serves, ...(autoscale && { autoscale }) }
          : { process: group.process }),
        ...(platform && { platform }),
        revision,
        size,
        min,
        without,
        reason,
      },
    },
  ]
}
