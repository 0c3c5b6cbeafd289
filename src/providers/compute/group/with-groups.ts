import type { Compute } from "../../../ports/compute.ts"
import { reusedWhileIdle } from "../idle-list.ts"
import type { GroupParts } from "./create.ts"
import { Groups } from "./groups.ts"

/** Runs releases with `compose` as groups, and leaves all others to `single`. */
export function withGroups(single: Compute, parts: GroupParts): Compute {
  const groups = new Groups(parts)
  const ownerOf = (id: string): Compute => (groups.has(id) ? groups : single)
  return {
    handsConfigurationOver: true,
    runsLocally: true,
    start: (spec, by, signal) => (spec.run.compose ? groups : single).start(spec, by, signal),
    stop: (id, grace, signal) => ownerOf(id).stop(id, grace, signal),
    forget: (id) => ownerOf(id).forget(id),
    list: reusedWhileIdle(
      async (signal) => (await Promise.all([single.list(signal), groups.list(signal)])).flat(),
      () => parts.containers.changes(),
      parts.clock,
    ),
    engineProblem: () => parts.containers.problem(),
    warnings: () => groups.warnings(),
    wasKilled: (id) => ownerOf(id).wasKilled?.(id) ?? false,
    isUnlisted: async (id, signal) => ownerOf(id).isUnlisted?.(id, signal) ?? false,
    streams: (id) => ownerOf(id).streams?.(id),
    configurationOf: async (id) => ownerOf(id).configurationOf?.(id),
    healthCommand: async (id) => ownerOf(id).healthCommand?.(id),
    containerAtFault: (id) => groups.containerAtFault(id),
    listeners: async (id) => ownerOf(id).listeners?.(id),
    layer: async (id) => ownerOf(id).layer?.(id),
    startedUp: (id) => ownerOf(id).startedUp?.(id),
    unkeptFiles: () => [...groups.unkeptFiles(), ...(single.unkeptFiles?.() ?? [])],
    removalsEnded: () => Promise.all([single.removalsEnded?.(), groups.removalsEnded()]),
  }
}
