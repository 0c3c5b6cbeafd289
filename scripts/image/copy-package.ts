// Copies the built package with its libraries: node scripts/image/copy-package.ts FOLDER
// It runs inside the image build, where neither npm nor a network can be assumed.
import { cpSync, readFileSync, writeFileSync } from "node:fs"
import { join, resolve } from "node:path"
import { runtimeLibraries } from "../libraries.ts"

const root = resolve(import.meta.dirname, "../..")
const read = (name: string): string => readFileSync(join(root, name), "utf8")

const target = process.argv[2]
const libraries = runtimeLibraries()
if (!target) throw new Error("Specify the target folder: node scripts/image/copy-package.ts FOLDER")
if (libraries.length === 0) throw new Error("No libraries are installed. Run npm run setup first.")

const { files }: { readonly files: readonly string[] } = JSON.parse(read("package.json"))
// Type declarations and source maps are almost half of the libraries' size, and Node never loads them.
const filter = (path: string): boolean => !/\.(d\.[cm]?ts|[cm]?[jt]s\.map)$/.test(path)
for (const path of ["package.json", ...files, ...libraries])
  cpSync(join(root, path), join(target, path), { recursive: true, verbatimSymlinks: true, filter })

// Unlike the tarball, an image contains its Node.
const sbom: { readonly components: object[] } = JSON.parse(read("sbom.cdx.json"))
sbom.components.unshift({ type: "platform", name: "node", version: process.versions.node })
writeFileSync(join(target, "sbom.cdx.json"), JSON.stringify(sbom, undefined, 2))
