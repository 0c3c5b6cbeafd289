// The libraries that the package ships, with their licence notices and their SBOM.
import { existsSync, readdirSync, readFileSync } from "node:fs"
import { join, resolve } from "node:path"

type Manifest = {
  readonly name: string
  readonly version: string
  readonly license?: string
  readonly dependencies?: Readonly<Record<string, string>>
}
type Lockfile = { readonly packages: Readonly<Record<string, { readonly dev?: boolean }>> }

const root = resolve(import.meta.dirname, "..")
const read = (...path: readonly string[]): string => readFileSync(resolve(root, ...path), "utf8")
export const manifestOf = (folder: string): Manifest => JSON.parse(read(folder, "package.json"))

/** The installed folders of all direct and transitive dependencies, relative to the checkout. */
export function runtimeLibraries(): readonly string[] {
  const { packages }: Lockfile = JSON.parse(read("package-lock.json"))
  return Object.keys(packages).filter(
    (path) => path !== "" && !packages[path]?.dev && existsSync(join(root, path)),
  )
}

/** The folders of the libraries to which these files belong. */
export const librariesOf = (files: readonly string[]): readonly string[] => [
  ...new Set(files.flatMap((file) => /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+/.exec(file) ?? [])),
]

export function licenceNotice(folder: string): string {
  const { name, version, license = "no licence declared" } = manifestOf(folder)
  const texts = readdirSync(resolve(root, folder), { withFileTypes: true })
    .filter((entry) => entry.isFile() && /^(licen[cs]e|copying|notice|thirdpartynotices)/i.test(entry.name))
    .map((entry) => read(folder, entry.name))
  return [`== ${name} ${version} (${license}) ==`, ...texts].join("\n\n")
}

function component(folder: string): { readonly purl: string } & Readonly<Record<string, unknown>> {
  const { name, version, license } = manifestOf(folder)
  const purl = `pkg:npm/${name.replace("@", "%40")}@${version}`
  return { type: "library", name, version, purl, licenses: license ? [{ expression: license }] : [] }
}

/** In the format CycloneDX. It lets scanners see the libraries that are bundled, and so have no folder. */
export function sbom(folders: readonly string[]): object {
  const unique = new Map(folders.map(component).map((one) => [one.purl, one]))
  return {
    bomFormat: "CycloneDX",
    specVersion: "1.5",
    version: 1,
    metadata: { component: { ...component("."), type: "application" } },
    components: [...unique.values()],
  }
}
