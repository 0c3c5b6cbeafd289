import { declaredAddresses, sharedEntrances } from "../model/addresses.ts"
import type { StoredNames } from "../model/data-folder.ts"
import { listOf } from "../model/format-numbers.ts"
import type { RegionName } from "../model/ids.ts"
import { type Loss, moveEntry } from "../model/losses.ts"
import type { RegionPolicy } from "../model/policy.ts"
import { compareAddresses, comparePasswords } from "./addresses.ts"
import { type Declared, hasEntry, type LiveRegion, lossIn, type NewRelease, onlyOf } from "./comparison.ts"
import { livePlaces, serversWithData } from "./data-places.ts"
import { compareFolders } from "./folders.ts"
import { compareProxies } from "./proxy.ts"
import { compareServices } from "./services.ts"

export type Comparison = {
  readonly losses: readonly Loss[]
  /** Where the new release finds the data of each region that keeps its name. */
  readonly storedNames: Readonly<Record<RegionName, StoredNames>>
}

/** Compares what is live with what a new release declares, in all regions. */
export function compareDeclarations(regions: readonly LiveRegion[], next: NewRelease): Comparison {
  const successors = successorsOf(regions, next)
  const losses: Loss[] = []
  const storedNames: Record<RegionName, StoredNames> = {}
  for (const live of regions) {
    const region = live.isSettled ? undefined : successors.get(live)
    const isRenamed = region?.name !== live.region.name
    const own = isRenamed && !live.isSettled ? lossOfRegion(live, next, region) : undefined
    losses.push(...(own ? [own] : []), ...compareAddresses(live, next, region))
    if (!region) continue
    losses.push(...comparePasswords(live, next, region), ...compareProxies({ live, next, region }))
    if (own?.state === "accepted") continue
    const [folders, services] = [
      compareFolders({ live, next, region }),
      compareServices({ live, next, region }),
    ]
    losses.push(...folders.losses, ...services.losses)
    if (!isRenamed)
      storedNames[region.name] = {
        ...(live.storedNames.region && { region: live.storedNames.region }),
        ...folders.storedNames,
        ...services.storedNames,
      }
  }
  return { losses, storedNames }
}

/** The same for two files, of which the first is assumed to be live, with data in each of its places. */
export const lossesBetween = (before: Declared, next: Declared): readonly Loss[] =>
  compareDeclarations(
    before.policy.regions.map((region) => ({
      ...before,
      region,
      addresses: declaredAddresses(before.policy, region),
      password: region.password,
      ...{ storedNames: {}, earlierNames: {}, folders: {}, ownKeys: [] },
      services: before.policy.run.services ?? [],
    })),
    {
      ...next,
      ...{ accepted: [], occupied: new Set(), isUrgent: false },
      passwordIn: ({ password }) => password,
      addressesIn: (region) => declaredAddresses(next.policy, region),
    },
  ).losses

/** A region with a new name replaces the one that an entry names, that has its address, or that alone has gone. */
function successorsOf(
  regions: readonly LiveRegion[],
  next: NewRelease,
): ReadonlyMap<LiveRegion, RegionPolicy> {
  const successors = new Map<LiveRegion, RegionPolicy>()
  for (const live of regions) {
    const same = next.policy.regions.find(({ name }) => name === live.region.name)
    if (same) successors.set(live, same)
  }
  const going = (): readonly LiveRegion[] =>
    regions.filter((live) => !live.isSettled && !successors.has(live))
  const coming = (): readonly RegionPolicy[] =>
    next.policy.regions.filter(
      (one) => !next.occupied.has(one.name) && ![...successors.values()].includes(one),
    )
  const rules: readonly ((live: LiveRegion, region: RegionPolicy) => boolean)[] = [
    (live, { name }) => hasEntry(next, moveEntry("region", live.region.name, name)),
    ({ addresses }, region) => sharedEntrances(addresses, next.addressesIn(region)).length > 0,
    () => going().length === 1 && onlyOf(coming()) !== undefined,
  ]
  for (const matches of rules)
    for (const live of going()) {
      const region = coming().find((one) => matches(live, one))
      if (region) successors.set(live, region)
    }
  return successors
}

function lossOfRegion(
  live: LiveRegion,
  next: NewRelease,
  successor: RegionPolicy | undefined,
): Loss | undefined {
  const { name } = live.region
  const contents = [
    ...livePlaces(live, next).flatMap(({ path, storedAs }) =>
      serversWithData(live, storedAs).length > 0 ? `data folder ${path}` : [],
    ),
    ...live.services.map((service) => `service ${service.name}`),
    ...(successor && live.ownKeys.length > 0 ? [`own value of ${listOf(live.ownKeys)}`] : []),
  ]
  if (successor && hasEntry(next, moveEntry("region", name, successor.name))) {
    const because = `the region ${name} is now ${successor.name}, and has the same data and configuration`
    return lossIn(live, next, { kind: "region", name, successor: successor.name, because }, "moved")
  }
  // Two regions cannot have the same address, so the new one cannot start beside the old one.
  const shared = successor ? sharedEntrances(live.addresses, next.addressesIn(successor)) : []
  if (contents.length + shared.length === 0) return undefined
  const its = `its ${contents.join(", its ")}`
  const effect = contents.length > 0 ? `would begin empty, without ${its}` : `needs ${listOf(shared)}`
  const because = successor
    ? `it replaces the region ${name} with ${successor.name}, which ${effect}`
    : `it removes the region ${name}, with ${its}`
  return lossIn(live, next, {
    kind: "region",
    name,
    ...(successor && { successor: successor.name }),
    because,
  })
}
