import { posix } from "node:path"
import { parse } from "yaml"
import { matchesAny } from "../../core/model/glob.ts"
import { isWithin } from "../../lib/file-trees.ts"

/** A commit's files below a build's root. All paths are relative to that root. */
export type Workspace = {
  /** The text of each file that `isManifest` accepts. */
  readonly manifests: ReadonlyMap<string, string>
  readonly submodules: readonly string[]
}

/** Files that may refer to another folder by a relative path. */
const referrers = ["package.json", "tsconfig.json", "go.mod", "Cargo.toml", "pyproject.toml", "Gemfile"]

export const isManifest = (path: string): boolean =>
  [...referrers, "immunity.yaml", "pnpm-workspace.yaml"].includes(posix.basename(path)) &&
  !path.split("/").includes("node_modules")

/**
 * The other applications and workspace packages that the application in `folder` does not use. It is empty if
 * the commit leaves that in doubt.
 */
export function unusedFolders({ manifests, submodules }: Workspace, folder: string): readonly string[] {
  const foldersWith = (name: string): readonly string[] =>
    [...manifests.keys()].filter((path) => posix.basename(path) === name).map(posix.dirname)
  const packages = new Map(
    foldersWith("package.json").map((at) => [at, packageIn(manifests.get(posix.join(at, "package.json")))]),
  )
  const read = (path: string): string | undefined => manifests.get(path)
  const members = membersOf([...packages.keys()], read)
  const isUnreadable = (at: string): boolean => packages.has(at) && !packages.get(at)
  if (membersOf(submodules, read).length > 0 || [".", folder, ...members].some(isUnreadable)) return []

  const units = [...new Set([...members, ...foldersWith("immunity.yaml")])].filter((at) => at !== ".")
  const byName = Map.groupBy(packages.keys(), (at) => packages.get(at)?.name)
  const named = (name: string): readonly string[] => byName.get(name) ?? []
  const owners = (path: string): readonly string[] => units.filter((unit) => isWithin(path, [unit]))
  const file = manifests.get(`${folder}/immunity.yaml`) ?? ""
  // The root's dependencies are installed for every package. A set also visits what is added meanwhile.
  const used = new Set([
    folder,
    ...(packages.get(".")?.dependencies ?? []).flatMap(named),
    ...pathsIn(file).flatMap((path) => [path, posix.join(folder, path)].flatMap(owners)),
    ...selectedIn(file).flatMap(named),
  ])
  for (const at of used) {
    const texts = referrers.map((name) => manifests.get(posix.join(at, name)) ?? "")
    const paths = texts.flatMap(pathsIn).filter((path) => path.startsWith("../"))
    for (const other of [
      ...[...(packages.get(at)?.dependencies ?? []), ...texts.flatMap(selectedIn)].flatMap(named),
      ...paths.flatMap((path) => owners(posix.join(at, path))),
      ...units.filter((unit) => isWithin(unit, [at])),
    ])
      used.add(other)
  }
  return units.filter((unit) => ![...used].some((at) => isWithin(at, [unit])))
}

/** The folders that the root's package.json or pnpm-workspace.yaml names as packages of its workspace. */
export function membersOf(
  folders: readonly string[],
  read: (path: string) => string | undefined,
): readonly string[] {
  const globs = pnpmGlobs(read("pnpm-workspace.yaml")) ?? packageIn(read("package.json"))?.workspaces
  return folders.filter(memberOf(globs ?? []))
}

type Package = {
  readonly name: unknown
  readonly workspaces: readonly string[]
  readonly dependencies: readonly string[]
}

function packageIn(text = ""): Package | undefined {
  try {
    const json = JSON.parse(text.replace(/^\ufeff/, ""))
    const lists = ["dependencies", "devDependencies", "optionalDependencies", "peerDependencies"]
    return {
      name: json.name,
      workspaces: stringsIn(json.workspaces?.packages ?? json.workspaces),
      dependencies: lists
        .flatMap((list) => Object.entries(json[list] ?? {}))
        .flatMap(([name, range]) => [name, /^(?:workspace|npm):(@?[^@]+)/.exec(String(range))?.[1] ?? name]),
    }
  } catch {
    return undefined
  }
}

function pnpmGlobs(text: string | undefined): readonly string[] | undefined {
  try {
    return text === undefined ? undefined : stringsIn(parse(text, { logLevel: "error" })?.packages)
  } catch {
    return []
  }
}

function memberOf(globs: readonly string[]): (folder: string) => boolean {
  const plain = (glob: string): string => posix.join(glob.replace(/^!/, ""), ".").replace(/\/$/, "")
  const excluded = globs.filter((glob) => glob.startsWith("!")).map(plain)
  const included = globs.filter((glob) => !glob.startsWith("!")).map(plain)
  return (folder) => matchesAny(included, folder) && !matchesAny(excluded, folder)
}

const stringsIn = (list: unknown): readonly string[] =>
  Array.isArray(list) ? list.filter((item) => typeof item === "string") : []

/** Every word that could be a relative path. */
const pathsIn = (text: string): readonly string[] =>
  [...new Set(text.match(/[\p{L}\p{N}_@./-]+/gu))].map(posix.normalize)

/** The packages that commands select by name, as in `pnpm --filter db migrate`. */
const selectedIn = (text: string): readonly string[] =>
  [...text.matchAll(/(?:--filter|--workspace| -F| -w|yarn workspace)[ =][\\"']{0,2}([\w@/.-]+)/g)].map(
    ([, name = ""]) => name.replace(/\.{3}$/, ""),
  )
