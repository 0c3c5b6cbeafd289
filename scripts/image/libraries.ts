// Copies the runtime libraries with their licence notices and an SBOM: node scripts/image/libraries.ts FOLDER
// It runs inside the image build, where neither npm nor a network can be assumed.
import { cpSync, existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs"
import { join, resolve } from "node:path"

type Manifest = { readonly name: string; readonly version: string; readonly license?: string }
type Lockfile = { readonly packages: Readonly<Record<string, { readonly dev?: boolean }>> }

const root = resolve(import.meta.dirname, "../..")
const read = (...path: readonly string[]): string => readFileSync(resolve(root, ...path), "utf8")
const manifestOf = (folder: string): Manifest => JSON.parse(read(folder, "package.json"))

/** The installed folders of all direct and transitive dependencies, relative to the checkout. */
export function runtimeLibraries(): readonly string[] {
  const { packages }: Lockfile = JSON.parse(read("package-lock.json"))
  return Object.keys(packages).filter(
    (path) => path !== "" && !packages[path]?.dev && existsSync(join(root, path)),
  )
}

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

function sbom(folders: readonly string[]): object {
  const unique = new Map(folders.map(component).map((one) => [one.purl, one]))
  return {
    bomFormat: "CycloneDX",
    specVersion: "1.5",
    version: 1,
    metadata: { component: { ...component("."), type: "application" } },
    components: [{ type: "platform", name: "node", version: process.versions.node }, ...unique.values()],
  }
}

if (import.meta.main) {
  const target = process.argv[2]
  const folders = runtimeLibraries()
  if (!target) throw new Error("Specify the target folder: node scripts/image/libraries.ts FOLDER")
  if (folders.length === 0) throw new Error("No libraries are installed. Run npm run setup first.")
  // Type declarations and source maps are almost half of the libraries' size, and Node never loads them.
  const filter = (path: string): boolean => !/\.(d\.[cm]?ts|[cm]?[jt]s\.map)$/.test(path)
  for (const folder of folders)
    cpSync(join(root, folder), join(target, folder), { recursive: true, verbatimSymlinks: true, filter })
  writeFileSync(join(target, "THIRD-PARTY-NOTICES.txt"), folders.map(licenceNotice).join("\n\n"))
  writeFileSync(join(target, "sbom.cdx.json"), JSON.stringify(sbom(folders), undefined, 2))
}
