import type { AppName, CommitId, RegionName, ReleaseId } from "./ids.ts"

/** A value of the configuration. Secrets arrive sealed and are opened only for an instance. */
export type ConfigValue = ({ readonly plain: string } | { readonly sealed: string }) & {
  /** The application gets it only in production, and a stand-in in other regions. */
  readonly productionOnly?: true | undefined
  /** Only in an effect: the value must be replaced with this region's stand-in when it is opened. */
  readonly standInFor?: RegionName | undefined
}

/** The configuration key that protects a route. Without a value, nobody is admitted. */
export type RoutePassword = {
  /** The application for which the value was sealed. */
  readonly app: AppName
  readonly key: string
  readonly value: ConfigValue | undefined
}

export type Values = Readonly<Record<string, ConfigValue>>

/** An application's configuration: common values, and those that differ by region. */
export type Configuration = {
  /** Rises with each change, from 0 for none; never reused. */
  readonly version: number
  readonly common: Values
  readonly regions: Readonly<Record<RegionName, Values>>
}

/** Sets a key, or removes it without a `value`; in one region, or in all without a value of their own. */
export type ConfigChange = {
  readonly key: string
  readonly region: RegionName | undefined
  readonly value: ConfigValue | undefined
}

/** The regions that get a common value. */
export type ConfigScope = "production" | "all"

/** Without a `scope`, a key keeps the one that it has. With a `scope` but no `value`, it keeps its value. */
export type ConfigRequest = ConfigChange & { readonly scope?: ConfigScope | undefined }

export const noConfiguration: Configuration = { version: 0, common: {}, regions: {} }

/** The next version. */
export function reconfigured(
  { version, common, regions }: Configuration,
  changes: readonly ConfigChange[],
): Configuration {
  const ofRegion = (name: RegionName) => changes.filter(({ region }) => region === name)
  const named = new Set([...Object.keys(regions), ...changes.flatMap(({ region }) => region ?? [])])
  return {
    version: version + 1,
    common: changedValues(
      common,
      changes.filter(({ region }) => region === undefined),
    ),
    regions: Object.fromEntries(
      [...named].map((name) => [name, changedValues(regions[name] ?? {}, ofRegion(name))]),
    ),
  }
}

function changedValues(values: Values, changes: readonly ConfigChange[]): Values {
  const all = new Map(Object.entries(values))
  for (const { key, value } of changes) {
    if (value === undefined) all.delete(key)
    else all.set(key, value)
  }
  return Object.fromEntries(all)
}

/** The stored values for a region: its own take precedence over the common ones. Programs get `deliveredValues`. */
export const valuesIn = ({ common, regions }: Configuration, region: RegionName): Values => ({
  ...common,
  ...regions[region],
})

/** The changes that lead from one configuration to another. */
export function changesBetween(from: Configuration, to: Configuration): readonly ConfigChange[] {
  const named = new Set([...Object.keys(from.regions), ...Object.keys(to.regions)])
  return [
    ...differing(from.common, to.common, undefined),
    ...[...named].flatMap((region) =>
      differing(from.regions[region] ?? {}, to.regions[region] ?? {}, region),
    ),
  ]
}

function differing(from: Values, to: Values, region: RegionName | undefined): readonly ConfigChange[] {
  const keys = new Set([...Object.keys(from), ...Object.keys(to)])
  return [...keys].flatMap((key) => (same(from[key], to[key]) ? [] : [{ key, region, value: to[key] }]))
}

function same(a: ConfigValue | undefined, b: ConfigValue | undefined): boolean {
  if (a === undefined || b === undefined) return a === b
  if (a.productionOnly !== b.productionOnly) return false
  if ("plain" in a) return "plain" in b && a.plain === b.plain
  return "sealed" in b && a.sealed === b.sealed
}

/** The id of the release that combines the artifact of another one with a configuration. */
export const configuredRelease = (release: ReleaseId, version: number): ReleaseId =>
  `${buildOf(release)}.c${version}`

/** The release that the build of its artifact created. Releases with the same one differ only in their configuration. */
export const buildOf = (release: ReleaseId): ReleaseId => release.replace(/\.c\d+$/, "")

/** The release that a later build of a commit creates. */
export const rebuiltRelease = (commit: CommitId, attempt: number): ReleaseId => `${commit}.b${attempt}`

/** A regular expression for what may follow the commit in the id of a release. */
export const releaseSuffixPattern = "(\\.b[1-9][0-9]{0,8})?(\\.c[1-9][0-9]{0,8})?"

/** The commit that a release was built from. */
export const commitOf = (release: ReleaseId): CommitId => release.split(".")[0] ?? ""

/** The release that a commit's first build creates. */
export const builtRelease = (commit: CommitId): ReleaseId => String(commit)

/** Compares values, not versions. */
export const sameValues = (a: Configuration, b: Configuration): boolean => changesBetween(a, b).length === 0

/** `LOG_LEVEL, DATABASE_URL (prod3)`; never a value. */
export const changedKeys = (changes: readonly ConfigChange[]): string =>
  changes.map(({ key, region }) => (region === undefined ? key : `${key} (${region})`)).join(", ")

export const secretKeys = (values: Readonly<Record<string, ConfigValue>>): readonly string[] =>
  Object.entries(values).flatMap(([key, value]) => ("sealed" in value ? [key] : []))

/** The secrets whose value in a region was changed or removed, which may mean that it was revoked. */
export function replacedSecrets(
  from: Configuration,
  to: Configuration,
  region: RegionName,
): readonly string[] {
  const [before, after] = [valuesIn(from, region), valuesIn(to, region)]
  const secrets = new Set([...secretKeys(before), ...secretKeys(after)])
  return Object.keys(before).filter((key) => secrets.has(key) && !same(before[key], after[key]))
}

/** The secrets that have another value than before, in any region. Those that were only added or removed are left out. */
export function rotatedSecrets(from: Configuration, to: Configuration): readonly string[] {
  const regions = new Set([...Object.keys(from.regions), ...Object.keys(to.regions)])
  // No region has an empty name, so it stands for those without values of their own.
  const keys = ["", ...regions].flatMap((region) =>
    replacedSecrets(from, to, region).filter((key) => Object.hasOwn(valuesIn(to, region), key)),
  )
  return [...new Set(keys)]
}

/** An earlier configuration with the present values of its secrets, because the old ones may have leaked or been revoked. */
export function withRotatedSecrets(earlier: Configuration, present: Configuration): Configuration {
  const rotated = rotatedSecrets(earlier, present)
  return reconfigured(
    earlier,
    changesBetween(earlier, present).filter(({ key }) => rotated.includes(key)),
  )
}
