// Generates versions of immunity.yaml, each as a few edits of the one before.
import { stringify } from "yaml"
import { descriptions, fragmentWith } from "../../scripts/yaml-examples.ts"
import { readPolicy } from "../../src/config/read-policy.ts"
import type { ImageFolders } from "../../src/core/model/data-folder.ts"
import type { Policy } from "../../src/core/model/policy.ts"

type Keys = Readonly<Record<string, unknown>>
type Region = Keys & { readonly name: string }

/** `image`: what its Dockerfile says, if it builds one. */
export type File = {
  readonly keys: Keys & {
    readonly regions: readonly Region[]
    readonly run?: Keys & { readonly data?: readonly unknown[] }
    readonly services?: Keys
  }
  readonly image: ImageFolders
}

/** `a` chooses what it changes, and `b` the new value. */
export type Edit = { readonly kind: keyof typeof edits; readonly a: number; readonly b: number }

export const fileWith = (keys: Keys, image: Partial<ImageFolders> = {}): File => ({
  keys: {
    version: 1,
    app: "papi",
    start: "node server.js",
    regions: [{ name: "prod", listen: 8102 }],
    ...keys,
  },
  image: { volumes: [], workingFolder: "/app", ...image },
})

export const usualFile = fileWith({
  run: { data: ["data"] },
  services: { db: "postgresql:17" },
  regions: [
    { name: "sandbox", listen: 8101, size: 2, password: "PASSWORD" },
    { name: "prod", listen: 8102, size: 2, host: "shop.example.com" },
  ],
})

/** Without a service and a password, which the examples of some keys do not allow. */
export const plainFile = fileWith({
  run: { data: ["data"] },
  regions: [
    { name: "sandbox", listen: 8101, size: 2 },
    { name: "production", listen: 8102, size: 2 },
  ],
})

const policies = new WeakMap<File, ReturnType<typeof readPolicy>>()

function read(file: File): ReturnType<typeof readPolicy> {
  const text = (): string => stringify(file.keys, { aliasDuplicateObjects: false })
  const result = policies.get(file) ?? readPolicy(text(), { file: "immunity.yaml" })
  policies.set(file, result)
  return result
}

export function policyOf(file: File): Policy {
  const result = read(file)
  if ("policy" in result) return result.policy
  throw new Error(result.problems[0]?.message)
}

/** Leaves out an edit that would make the file invalid. */
export const edited = (file: File, all: readonly Edit[]): File =>
  all.reduce((before, { kind, a, b }) => {
    const after = edits[kind](before, a, b)
    return "policy" in read(after) ? after : before
  }, file)

/** These files have `start`, which excludes `compose`. src/config/compose/losses.test.ts covers its keys. */
export const keyPaths = Object.entries(descriptions).flatMap(([path, described]) =>
  path.startsWith("compose") || described.with?.compose ? [] : path,
)
export const passwordKeys = ["PASSWORD", "OTHER_PASSWORD", "SANDBOX_PASSWORD", "PREVIEW_PASSWORD"]

const folders = ["data", "storage", "uploads", "data/files", "storage/files", "var/lib"]
const volumes = ["/app/data", "/data", "/data/files", "/app/storage", "/app/data/files", "/tmp/cache"]
const dataFiles = ["/app/db.sqlite3", "/app/data/db.sqlite3", "shop.db"]
const regionNames = ["sandbox", "prod", "live", "staging", "eu"]
const serviceNames = ["db", "main", "cache", "store"]
const hosts = ["shop.example.com", "test.example.com", "new.example.com"]

const pick = <T>(all: readonly T[], n: number): T => all[n % all.length] as T
const without = <T>(all: readonly T[], n: number): readonly T[] => all.filter((_, i) => i !== n % all.length)
const toggled = <T>(all: readonly T[], one: T): readonly T[] =>
  all.includes(one) ? all.filter((other) => other !== one) : [...all, one]
const orNothing = <T>(all: readonly T[]): readonly T[] | undefined => (all.length > 0 ? all : undefined)

const withKeys = (file: File, keys: Keys): File => ({ ...file, keys: { ...file.keys, ...keys } })
const withRun = (file: File, keys: Keys): File => withKeys(file, { run: { ...file.keys.run, ...keys } })
const withData = (file: File, change: (data: readonly unknown[]) => readonly unknown[]): File =>
  withRun(file, { data: orNothing(change([file.keys.run?.data ?? []].flat())) })
const withImage = (file: File, image: Partial<ImageFolders>): File => ({
  ...withKeys(file, { build: { ...(file.keys.build as Keys), dockerfile: "Dockerfile" } }),
  image: { ...file.image, ...image },
})
const withServices = (
  file: File,
  change: (all: readonly [string, unknown][]) => readonly [string, unknown][],
): File => {
  const all = orNothing(change(Object.entries(file.keys.services ?? {})))
  return withKeys(file, { services: all && Object.fromEntries(all) })
}
const inRegion = (file: File, n: number, keys: Keys): File =>
  withKeys(file, {
    regions: file.keys.regions.map((one, i, all) => (i === n % all.length ? { ...one, ...keys } : one)),
  })

type Change = (file: File, a: number, b: number) => File

/** These take nothing away. */
export const harmlessEdits = {
  addFolder: (file, _, b) => withData(file, (data) => [...data, `added-${b}`]),
  addRegion: (file, a, b) =>
    withKeys(file, {
      regions: file.keys.regions.toSpliced(a % 3, 0, {
        name: pick(regionNames, b),
        listen: 9000 + b,
        size: 2,
      }),
    }),
  addPassword: (file, a, b) => inRegion(file, a, { password: pick(passwordKeys, b) }),
  resize: (file, a, b) => inRegion(file, a, { size: 2 + (b % 2) }),
  reorder: (file) => ({ ...file, keys: reversed(withData(file, (data) => data.toReversed()).keys) }),
} satisfies Record<string, Change>

export const edits = {
  ...harmlessEdits,
  renameFolder: (file, a, b) => withData(file, (data) => [...without(data, a), pick(folders, b)]),
  toggleFolder: (file, _, b) => withData(file, (data) => toggled(data, pick(folders, b))),
  removeFolder: (file, a) => withData(file, (data) => without(data, a)),
  addFile: (file, _, b) => withData(withImage(file, {}), (data) => [...data, { file: pick(dataFiles, b) }]),
  toggleVolume: (file, _, b) => withImage(file, { volumes: toggled(file.image.volumes, pick(volumes, b)) }),
  moveVolume: (file, a, b) =>
    withImage(file, { volumes: [...new Set([...without(file.image.volumes, a), pick(volumes, b)])] }),
  workingFolder: (file, _, b) => withImage(file, { workingFolder: pick(["/app", "/srv", "/"], b) }),
  writable: (file, _, b) => withRun(file, { writable: [pick([...folders, ...volumes], b)] }),
  noImage: (file) => withKeys(file, { build: undefined }),
  addService: (file, a, b) =>
    withServices(file, (all) => [[pick(serviceNames, b), pick(["postgresql:17", "redis"], a)], ...all]),
  renameService: (file, a, b) =>
    withServices(file, (all) =>
      all.map(([name, one], i) => [i === a % all.length ? pick(serviceNames, b) : name, one]),
    ),
  removeService: (file, a) => withServices(file, (all) => without(all, a)),
  renameRegion: (file, a, b) => inRegion(file, a, { name: pick(regionNames, b) }),
  removeRegion: (file, a) => withKeys(file, { regions: without(file.keys.regions, a) }),
  reorderRegions: (file) => withKeys(file, { regions: file.keys.regions.toReversed() }),
  servers: (file, a, b) => inRegion(file, a, { servers: pick([undefined, ["a"], ["b"], ["a", "b"]], b) }),
  port: (file, a, b) => inRegion(file, a, { listen: pick([8101, 8102, 8103, ":8102", ":8104"], b) }),
  host: (file, a, b) => inRegion(file, a, { host: pick([undefined, ...hosts], b) }),
  swapAddresses(file, a) {
    const [one, other] = [pick(file.keys.regions, a), pick(file.keys.regions, a + 1)]
    const first = inRegion(file, a, { host: other.host, listen: other.listen })
    return inRegion(first, a + 1, { host: one.host, listen: one.listen })
  },
  removePassword: (file, a) => inRegion(file, a, { password: undefined }),
  anyKey: (file, _, b) => withExample(file, pick(keyPaths, b)),
} satisfies Record<string, Change>

/** Adds the example of a key. Its regions give their keys to the last ones of the file. */
function withExample(file: File, path: string): File {
  const described = descriptions[path]
  if (!described) return file
  const { regions = [], app: _, ...keys } = fragmentWith(path, described.example, described)
  const added = (regions as readonly Region[]).toReversed()
  const named = file.keys.regions.map((one, i, all) => {
    const { name, listen, ...others } = added[all.length - 1 - i] ?? { name: one.name }
    const isOwn = /^regions(\[\]\.(name|listen))?$/.test(path)
    return { ...one, ...others, ...(isOwn && { name, listen: listen ?? one.listen }) }
  })
  const all = merged(file.keys, { ...keys, regions: named }) as File["keys"]
  // Examples call the last region `production`.
  const text = JSON.stringify(all).replaceAll('"production"', (word, at, whole) =>
    /"(traffic|scope|name|target|NODE_ENV)":$/.test(whole.slice(0, at)) ? word : `"${named.at(-1)?.name}"`,
  )
  return { ...file, keys: { ...JSON.parse(text), ...("static" in keys && { start: undefined }) } }
}

const isMap = (value: unknown): value is Keys => value?.constructor === Object

const merged = (first: unknown, second: unknown): unknown =>
  isMap(first) && isMap(second)
    ? {
        ...first,
        ...Object.fromEntries(Object.entries(second).map(([key, one]) => [key, merged(first[key], one)])),
      }
    : second

function reversed<T>(value: T): T {
  if (Array.isArray(value)) return value.map(reversed) as T
  if (!isMap(value)) return value
  return Object.fromEntries(
    Object.entries(value)
      .map(([key, one]) => [key, reversed(one)])
      .toReversed(),
  ) as T
}

/** The innermost keys of the reference in which two files differ. */
export function changedKeys(before: File, after: File): readonly string[] {
  const image = JSON.stringify(before.image) === JSON.stringify(after.image) ? [] : ["build.dockerfile"]
  return [...image, ...differences(before.keys, after.keys, "")]
}

function differences(a: unknown, b: unknown, path: string): readonly string[] {
  if (JSON.stringify(a) === JSON.stringify(b)) return []
  if (path === "regions" && Array.isArray(a) && Array.isArray(b) && a.length === b.length)
    return a.flatMap((one, i) => differences(one, b[i], "regions[]"))
  const [first = {}, second = {}] = [a, b]
  if (!isMap(first) || !isMap(second)) return [path]
  const inner = Object.keys({ ...first, ...second }).flatMap((key) => {
    const child = path === "" ? key : `${path}.${key}`
    if (child in descriptions) return differences(first[key], second[key], child)
    return JSON.stringify(first[key]) === JSON.stringify(second[key]) ? [] : path
  })
  return a === undefined || b === undefined ? [path, ...inner] : inner
}
