import type { GroupId, RegionName } from "../model/ids.ts"
import { unreachable } from "../model/unreachable.ts"
import type { Application, Group } from "../state/application.ts"
import type { Event } from "../state/events.ts"
import { inRegion } from "./update.ts"

type GroupEvent = Extract<Event, { type: `group-${string}` | "platform-observed" }>

export function evolveGroups(app: Application, event: GroupEvent, because: string): Application {
  switch (event.type) {
    case "platform-observed": {
      const others = (app.managed ?? []).filter((server) => server !== event.server)
      return { ...app, managed: event.managesGroups ? [...others, event.server] : others }
    }
    case "group-requested": {
      const { type: _, region: name, group: id, ...requested } = event
      return inRegion(app, name, (region) => {
        const revision = (region.groups?.[id]?.revision ?? 0) + 1
        return {
          ...region,
          nextSerial: region.nextSerial + Number(revision === 1),
          groups: { ...region.groups, [id]: { id, ...requested, revision, because } },
        }
      })
    }
    case "group-resized":
      return inGroup(app, event, (group) => ({ ...group, size: event.size }))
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

const inGroup = (
  app: Application,
  at: { readonly region: RegionName; readonly group: GroupId },
  change: (group: Group) => Group,
): Application =>
  inRegion(app, at.region, (region) => {
    const group = region.groups?.[at.group]
    return group ? { ...region, groups: { ...region.groups, [group.id]: change(group) } } : region
  })
