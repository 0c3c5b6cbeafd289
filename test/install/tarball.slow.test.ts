import { execFileSync } from "node:child_process"
import { existsSync, globSync, readdirSync, readFileSync, statSync } from "node:fs"
import { join } from "node:path"
import { afterAll, beforeAll, expect, it } from "vitest"
import { manifestOf, runtimeLibraries } from "../../scripts/libraries.ts"
import { removeFolder, temporaryFolder } from "../../src/tools/demo/leftovers.ts"
import { installedPackage } from "../support/packed.ts"

const dir = temporaryFolder("immunity-tarball")
afterAll(() => removeFolder(dir))

let installed = ""
beforeAll(async () => {
  installed = await installedPackage(dir)
}, 600_000)

const read = (file: string) => readFileSync(join(installed, file), "utf8")

it("installs the libraries of the lockfile and no others, without a registry", () => {
  const versions = (root: string, folders: readonly string[]) =>
    Object.fromEntries(folders.map((folder) => [folder, manifestOf(join(root, folder)).version]))
  const found = globSync("**/node_modules/{[!@]*,@*/*}/package.json", { cwd: installed })
    .map((file) => file.replace(/\/package\.json$/, ""))
    .filter((folder) => !/\/(test|fixtures)\//.test(folder))
  expect(versions(installed, found)).toEqual(versions(".", runtimeLibraries()))
})

it("takes at most 75 MB without Node", () => {
  const bytes = readdirSync(installed, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .reduce((sum, entry) => sum + statSync(join(entry.parentPath, entry.name)).size, 0)
  expect(bytes).toBeGreaterThan(10e6)
  expect(bytes).toBeLessThanOrEqual(75e6)
})

it("loads every bundle, and so needs no library that the package lacks", () => {
  const bundles = globSync(join(installed, "dist/src/bundled/*.js"))
  expect(bundles.filter((file) => /aws-sdk-client-ec2|kubernetes.*config/.test(file))).toHaveLength(2)
  const script = "for (const file of process.argv.slice(1)) await import(file)"
  execFileSync(process.execPath, ["--input-type=module", "--eval", script, ...bundles], { cwd: dir })
})

it("contains each page of the manual that a message cites, and the help says where", () => {
  const cited = globSync("dist/{src,web}/**/*.js", { cwd: installed })
    .filter((file) => !file.startsWith("dist/src/bundled/"))
    .flatMap((file) => read(file).match(/(?<![\w/.])docs\/[\w/-]+\.md/g) ?? [])
  expect(cited.length).toBeGreaterThan(10)
  expect(cited.filter((page) => !existsSync(join(installed, page)))).toEqual([])
  expect(execFileSync(join(installed, "bin/immunity"), ["help", "manual"], { encoding: "utf8" })).toContain(
    join(installed, "docs/README.md"),
  )
})
