import satisfies from "semver/functions/satisfies.js"
import valid from "semver/functions/valid.js"
import intersects from "semver/ranges/intersects.js"
import minVersion from "semver/ranges/min-version.js"
import validRange from "semver/ranges/valid.js"

export const managers = {
  pnpm: { lock: "pnpm-lock.yaml", settings: "pnpm-workspace.yaml", variable: "PNPM_VERSION" },
  yarn: { lock: "yarn.lock", settings: ".yarnrc.yml", variable: "YARN_VERSION" },
} as const

export type Manager = keyof typeof managers

/** The declarations about one package manager in a folder of a commit. */
export type Project = {
  /** The value of the manager's variable in `build.env`. */
  readonly override?: string | undefined
  /** The text of package.json in the folder, then in each folder above it. */
  readonly manifests: readonly string[]
  readonly lock?: string | undefined
  readonly settings?: string | undefined
}

export type Choice = { readonly because: string } & (
  | { readonly kind: "npm"; readonly name: string; readonly range: string }
  /** `path` is relative to the project's folder. */
  | { readonly kind: "committed"; readonly path: string }
)

/** The version of a package manager for a project that is built with this Node. Throws on an invalid override. */
export function chooseManager(manager: Manager, project: Project, node: string): Choice {
  const { override, manifests, lock, settings = "" } = project
  const { variable, lock: lockFile } = managers[manager]
  const path = manager === "yarn" ? /^yarnPath: *["']?([\w@./+-]+)/m.exec(settings)?.[1] : undefined
  if (path !== undefined) return { kind: "committed", path, because: ".yarnrc.yml names it" }

  const fromNpm = (range: string, because: string): Choice => {
    const isModernYarn = manager === "yarn" && (minVersion(range)?.major ?? 0) >= 2
    return { kind: "npm", name: isModernYarn ? "@yarnpkg/cli-dist" : manager, range, because }
  }
  if (override !== undefined) {
    const range = validRange(override)
    if (range !== null) return fromNpm(range, `build.env.${variable} asks for ${override}`)
    throw new Error(
      `build.env.${variable} is ${JSON.stringify(override.slice(0, 60))}, which is not a version; write a number, or system to use the server's own`,
    )
  }
  const declared = manifests.map((text) => declaredIn(text, manager))
  const exact = declared.find(({ exact }) => exact !== undefined)?.exact
  if (exact !== undefined) return fromNpm(exact, "packageManager in package.json asks for it")

  const fitting = manager === "pnpm" ? pnpmLines(project, node) : yarnLines(project)
  const allowed = declared[0]?.range
  if (allowed === undefined)
    return fromNpm(fitting[0], lock === undefined ? "the commit names no version" : `it fits ${lockFile}`)
  // A range such as >=8 also allows versions that would reject the lock file.
  const line = fitting.find((range) => intersects(range, allowed)) ?? ""
  const both = allowed.split("||").map((range) => `${range} ${line}`.trim())
  return fromNpm(both.join(" || "), "engines in package.json allows it")
}

/** The versions that a package.json names. Other text, such as a URL, must never reach npm. */
export function declaredIn(
  manifest: string,
  manager: Manager,
): { readonly exact?: string | undefined; readonly range?: string | undefined } {
  try {
    const { packageManager, engines, devEngines } = JSON.parse(manifest)
    const [name, version] = String(packageManager).split(/[@+]/)
    const forDevelopers = [devEngines?.packageManager].flat().find((entry) => entry?.name === manager)
    const range = forDevelopers?.version ?? engines?.[manager]
    return {
      exact: (name === manager && valid(version)) || undefined,
      range: (typeof range === "string" && validRange(range)) || undefined,
    }
  } catch {
    return {}
  }
}

/** The ranges that keep a lock file unchanged, best first. */
type Lines = readonly [string, ...string[]]

const pnpmByFormat: Readonly<Record<string, string>> = {
  "5.3": "6",
  "5.4": "7",
  "6.0": "8",
  "6.1": "8",
  "6": "8",
}

function pnpmLines({ lock, settings = "", manifests: [manifest = ""] }: Project, node: string): Lines {
  const format = /^lockfileVersion: *["']?([\d.]+)/m.exec(lock ?? "")?.[1] ?? ""
  const line = pnpmByFormat[format] ?? (Number.parseFloat(format) < 5.3 ? "5" : undefined)
  if (line !== undefined) return [line]
  if (lock === undefined && !satisfies(node, ">=18.12")) return [satisfies(node, ">=16.14") ? "8" : "7"]
  // The later versions share a format. Since 10, dependencies' build scripts run only if a project lists them.
  if (/^---/.test(lock ?? "") || /^allowBuilds:/m.test(settings))
    return satisfies(node, ">=22.13") ? ["11", "12", "10"] : ["10", "12", "11"]
  const isFor10 =
    /^(?!packages:|catalogs?:)\w+:/m.test(settings) ||
    manifest.includes("BuiltDependencies") ||
    /Checksum: sha256-|^ +hash: [0-9a-f]{64}$/m.test(lock ?? "")
  return isFor10 ? ["10", "11", "12", "9"] : ["9", "10", "11", "12"]
}

function yarnLines({ lock, settings }: Project): Lines {
  const format = Number(/^__metadata:\s+version: (\d+)/m.exec(lock ?? "")?.[1])
  if (Number.isNaN(format)) return lock === undefined && settings !== undefined ? ["4"] : ["1"]
  if (format <= 4) return ["2"]
  if (format <= 6) return ["3"]
  if (format <= 8) return [">=4.0.0 <4.14.0"]
  return [format === 9 ? "4.14" : ">=4.15.0"]
}
