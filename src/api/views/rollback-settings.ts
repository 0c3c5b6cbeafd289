import { isDeepStrictEqual } from "node:util"
import { placeAt, placesOf } from "../../core/losses/data-places.ts"
import { type Addresses, declaredAddresses, lostAddresses } from "../../core/model/addresses.ts"
import type { Policy, RegionPolicy } from "../../core/model/policy.ts"
import type { Application, Region, Release } from "../../core/state/application.ts"
import {
  declaredPassword,
  passwordKeyOf,
  passwordKeyWith,
  setPasswordCommand,
  withValue,
} from "../../core/state/passwords.ts"
import { stableIn } from "../../core/state/places.ts"
import { addressesOf, addressesWith, type Served } from "../../core/state/region-addresses.ts"

type Setting = (policy: Policy, region: RegionPolicy) => unknown

/** The keys that `config/keys.yaml` marks as `rollback: restored`, each with the value that it resolves to. */
const restoredKeys: Readonly<Record<string, Setting>> = {
  build: ({ build }) => ({ ...build, static: undefined, images: undefined }),
  start: ({ run, build }) => (build.static === undefined ? run.start : undefined),
  static: ({ run, build }) => build.static && [build.static, run.start, build.env],
  compose: ({ run, build }) => [run.compose, build.images],
  processes: ({ processes, schedules }) => [processes, schedules],
  "services.NAME.variables": ({ run }) => run.services?.map(({ name, variables }) => [name, variables]),
  router: ({ router }) => router,
  "run.protocol": ({ run }) => run.protocol,
  "run.health": ({ run }) => run.health,
  "run.drain": ({ run }) => run.drain,
  "run.memory": ({ run }) => run.memory,
  "run.cpus": ({ run }) => run.cpus,
  "run.env": ({ run }) => run.env,
  "run.config": ({ run }) => run.config,
  "run.pod": ({ run }) => run.pod,
  "run.data": ({ run }) => (run.compose ? [] : [run.data, run.dataFiles]),
  "run.writable": ({ run }) => [run.writable, run.privateLayer],
  "regions[].servers": (_, { servers }) => servers,
  "regions[].aws": (_, { platform }) => platform?.aws,
  "regions[].autoscale": (_, { autoscale }) => autoscale,
  "regions[].traffic": (_, { production }) => production,
  "regions[].sticky": (_, region) => [
    region.sticky,
    region.sessions,
    region.affinity,
    region.first,
    region.selection,
  ],
  "regions[].holdRequests": (_, { holdRequests }) => holdRequests,
  "regions[].failures": (_, { failures }) => failures,
  gateway: (_, { platform }) => platform?.gateway,
  drift: ({ drift }) => drift,
  failures: ({ failures }) => failures?.every && [failures.every, failures.between],
  maxAge: ({ failures }) => failures?.maxAge,
  drill: ({ drill }) => drill,
  timeouts: ({ timeouts }) => timeouts,
  skewProtection: ({ skewProtection }) => skewProtection,
  skewCookie: ({ skewCookie }) => skewCookie,
}

/** The keys of immunity.yaml that get another value in a region that returns from one policy to another. */
export function keysThatChange(from: Policy, to: Policy, name: string): readonly string[] {
  const [before, after] = [from, to].map(({ regions }) => regions.find((region) => region.name === name))
  if (!before || !after) return []
  return Object.entries(restoredKeys).flatMap(([key, read]) =>
    // As JSON, because a stored policy lacks the keys that are undefined in a new one.
    isDeepStrictEqual(asJson(read(from, before)), asJson(read(to, after))) ? [] : key,
  )
}

const asJson = (value: unknown): unknown => JSON.parse(JSON.stringify([value]))

/** What a rollback to this release changes in a region besides its code and its configuration. */
export function settingConsequences(app: Application, region: Region, release: Release): readonly string[] {
  const { id, policy: target } = release
  const serving = stableIn(app, region)
  const older = target.regions.find(({ name }) => name === region.name)
  if (!serving || !older) return []
  const keys = keysThatChange(serving.policy, target, region.name).map((key) => key.replace("regions[].", ""))
  const seen = foldersOf(release, region.name).flatMap(({ names }) => names)
  const unmounted = foldersOf(app.releases[serving.release], region.name).flatMap(({ path, names }) =>
    names.some((name) => seen.includes(name)) ? [] : path,
  )
  const [now, declared] = [addressesOf(app, region), declaredAddresses(target, older)]
  const next = addressesWith(app, region, { release: id, policy: target })
  return [
    ...lineFor(keys, `${region.name}: keys of immunity.yaml that return to their older values`),
    ...lineFor(
      unmounted,
      `CAREFUL: in ${region.name}, the older release neither sees nor keeps files in these data folders, whose contents stay on the server`,
    ),
    ...addressConsequences(region.name, now, next, declared),
    ...passwordConsequences(app, region, { release: id, policy: target }),
  ]
}

function passwordConsequences(app: Application, region: Region, target: Served): readonly string[] {
  const key = passwordKeyWith(app, region, target)
  if (key === undefined) return []
  const password = withValue(app, region.name, key)
  if (!password.value)
    return [
      `CAREFUL: ${region.name} admits nobody until its password ${key} has a value: ${setPasswordCommand(password)}`,
    ]
  if (key !== passwordKeyOf(app, region)) return [`${region.name} asks for the password ${key} again`]
  return key === declaredPassword(target, region.name) ? [] : [`${region.name} keeps the password ${key}`]
}

const addressConsequences = (
  region: string,
  now: Addresses,
  next: Addresses,
  declared: Addresses,
): readonly string[] => [
  ...lineFor(
    lostAddresses(next, declared),
    `${region}: addresses that stay although the older file lacks them, so check that the older release accepts them`,
  ),
  ...lineFor(lostAddresses(next, now), `${region}: addresses of the older file that are served again`),
  ...lineFor(lostAddresses(now, next), `CAREFUL: ${region} no longer serves`),
]

/** The paths at which a release keeps data, each with the names under which that may be stored. */
function foldersOf(
  release: Release | undefined,
  region: string,
): readonly { path: string; names: readonly string[] }[] {
  if (!release) return []
  const { folders, unlisted = [] } = release.storedNames?.[region] ?? {}
  return [...placesOf(release), ...unlisted.map((path) => placeAt(release, path))].map(
    ({ path, spellings }) => ({
      path,
      names: folders?.[path] === undefined ? spellings : [folders[path]],
    }),
  )
}

const lineFor = (items: readonly string[], label: string): readonly string[] =>
  items.length > 0 ? [`${label}: ${items.join(", ")}`] : []
