import type { GroupId, RegionName } from "../model/ids.ts"
import type { Instant } from "../model/time.ts"
import { unreachable } from "../model/unreachable.ts"
import type { Application, Group } from "../state/application.ts"
import type { Event } from "../state/events.ts"
import { inRegion } from "./update.ts"

type GroupEvent = Extract<Event, { type: `group-${string}` | "platform-observed" }>

export function evolveGroups(app: Application, event: GroupEvent, because: string, at: Instant): Application {
  switch (event.type) {
    case "platform-observed": {
      const others = (app.managed ?? []).filter((server) => server !== event.server)
      return { ...app, managed: event.managesGroups ? [...others, event.server] : others }
    }
    case "group-requested": {
      const { type: _, region: name, group: id, ...requested } = event
      return inRegion(app, name, (region) => {
        const before = region.groups?.[id]
        const revision = (before?.revision ?? 0) + 1
        const grownAt = grownAtAfter(before, event.size, at)
        return {
          ...region,
          nextSerial: region.nextSerial + Number(revision === 1),
          groups: { ...region.groups, [id]: { id, ...requested, revision, because, grownAt } },
        }
      })
    }
    case "group-resized":
      return inGroup(app, event, (group) => ({
        ...group,
        size: event.size,
        grownAt: grownAtAfter(group, event.size, at),
      }))
    case "group-retired":
      return inGroup(app, event, (group) => ({ ...group, retired: because }))
    case "group-removed":
      return inRegion(app, event.region, (region) => {
        const { [event.group]: _, ...groups } = region.groups ?? {}
        return { ...region, groups }
      })
    default:
      return unreachable(event)
  }
}

const grownAtAfter = (before: Group | undefined, size: number, at: Instant): Instant | undefined =>
  before && size <= before.size ? before.grownAt : at

const inGroup = (
  app: Application,
  at: { readonly region: RegionName; readonly group: GroupId },
  change: (group: Group) => Group,
): Application =>
  inRegion(app, at.region, (region) => {
    const group = region.groups?.[at.group]
    return group ? { ...region, groups: { ...region.groups, [group.id]: change(group) } } : region
  })
