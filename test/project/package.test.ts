import { execFileSync } from "node:child_process"
import { existsSync, globSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { expect, it, onTestFinished } from "vitest"
import { removeFolder, temporaryFolder } from "../../src/tools/demo/leftovers.ts"

const read = (...path: string[]) => readFileSync(join(...path), "utf8")
const { dependencies, devDependencies } = JSON.parse(read("package.json"))

it("the built program imports no development dependency", () => {
  const imported = globSync("dist/{src,web}/**/*.js").flatMap((file) =>
    [...read(file).matchAll(/(?:from |import\()"((?:@[^/]+\/)?[\w.-]+)/g)].map(([, name]) => String(name)),
  )
  expect(imported).toContain("fastify")
  expect(imported.filter((name) => name in devDependencies)).toEqual([])
})

it("images contain each runtime library with its licence and an SBOM entry", () => {
  const dir = temporaryFolder("immunity-libraries")
  onTestFinished(() => removeFolder(dir))
  execFileSync(process.execPath, ["scripts/image/libraries.ts", dir])
  const { components } = JSON.parse(read(dir, "sbom.cdx.json"))
  for (const [name, version] of Object.entries(dependencies)) {
    expect(components).toContainEqual(expect.objectContaining({ name, version }))
    expect(read(dir, "THIRD-PARTY-NOTICES.txt")).toContain(`== ${name} ${version} (`)
    expect(existsSync(join(dir, "node_modules", name, "package.json"))).toBe(true)
  }
  expect(existsSync(join(dir, "node_modules/vitest"))).toBe(false)
})

it("the static server, which is copied into artifacts, includes the licences of its libraries", () => {
  expect(read("dist/src/agent/static-site/server.bundle.mjs")).toContain(`== send ${dependencies.send} (MIT)`)
})

it("the bundled table of commands includes the licence of TypeBox", () => {
  expect(read("dist/src/cli/remote/command-table.js")).toContain(`== typebox ${dependencies.typebox} (MIT)`)
})

it("the built program loads TypeBox from a bundle that includes its licence", () => {
  expect(globSync("dist/{src,web}/**/*.js").filter((file) => read(file).includes('from "typebox'))).toEqual(
    [],
  )
  expect(read("dist/src/typebox/value.js")).toContain(`== typebox ${dependencies.typebox} (MIT)`)
})
