import { execFileSync } from "node:child_process"
import { existsSync, globSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { expect, it, onTestFinished } from "vitest"
import { removeFolder, temporaryFolder } from "../../src/tools/demo/leftovers.ts"

const read = (...path: string[]) => readFileSync(join(...path), "utf8")
const { dependencies, devDependencies, files } = JSON.parse(read("package.json"))

it("the built program imports no development dependency", () => {
  const imported = globSync("dist/{src,web}/**/*.js").flatMap((file) =>
    [...read(file).matchAll(/(?:from |import\()"((?:@[^/]+\/)?[\w.-]+)/g)].map(([, name]) => String(name)),
  )
  expect(imported).toContain("fastify")
  expect(imported.filter((name) => name in devDependencies)).toEqual([])
})

it("lists each library, bundled or not, with its licence and an SBOM entry", () => {
  const { components } = JSON.parse(read("sbom.cdx.json"))
  const bundled = Object.entries(devDependencies).filter(([name]) =>
    /^(@aws-sdk|@kubernetes|typebox)/.test(name),
  )
  for (const [name, version] of [...Object.entries(dependencies), ...bundled]) {
    expect(components).toContainEqual(expect.objectContaining({ name, version }))
    expect(read("THIRD-PARTY-NOTICES.txt")).toContain(`== ${name} ${version} (`)
  }
  expect(read("THIRD-PARTY-NOTICES.txt")).toMatch(/== @smithy\/core .* ==\s+Apache License/)
  expect(components).not.toContainEqual(expect.objectContaining({ name: "vitest" }))
})

it("images contain the package, its libraries and an SBOM that includes Node", () => {
  const dir = temporaryFolder("immunity-libraries")
  onTestFinished(() => removeFolder(dir))
  execFileSync(process.execPath, ["scripts/image/copy-package.ts", dir])
  for (const name of Object.keys(dependencies))
    expect(existsSync(join(dir, "node_modules", name, "package.json"))).toBe(true)
  expect(existsSync(join(dir, "node_modules/vitest"))).toBe(false)
  expect(JSON.parse(read(dir, "sbom.cdx.json")).components[0].name).toBe("node")
  expect(files.filter((path: string) => !read(".dockerignore").includes(`!${path}\n`))).toEqual([])
})

it("the static server, which is copied into artifacts, includes the licences of its libraries", () => {
  expect(read("dist/src/agent/static-site/server.bundle.mjs")).toContain(`== send ${dependencies.send} (MIT)`)
})
