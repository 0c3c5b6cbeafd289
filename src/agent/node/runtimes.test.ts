import { execFileSync } from "node:child_process"
import { chmodSync, mkdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { describe, expect, it } from "vitest"
import { testFolder } from "../../testing/folders.ts"
import { ServerNodes } from "./runtimes.ts"

const script = (file: string, text: string) => writeFileSync(file, `#!/bin/sh\n${text}\n`, { mode: 0o755 })
const versionOn = (path: string) =>
  execFileSync("/bin/sh", ["-c", "node --version"], { env: { PATH: path }, encoding: "utf8" }).trim()

/** A server with Node 20 on its PATH and 18 beside it, which can fetch only 22. */
function server() {
  const dir = testFolder()
  chmodSync(dir, 0o755)
  for (const version of ["20.20.2", "18.19.0"]) {
    mkdirSync(join(dir, `node-${version}`))
    script(join(dir, `node-${version}`, "node"), `echo v${version}`)
  }
  script(
    join(dir, "fetch"),
    `[ "$2" = 22 ] && mkdir -p "$1/bin" && printf '#!/bin/sh\\necho v22.9.0' >"$1/bin/node" && chmod 755 "$1/bin/node"`,
  )
  const path = join(dir, "node-20.20.2")
  const open = (first = path) =>
    new ServerNodes({
      dir,
      folders: [first, join(dir, "node-*")],
      path: first,
      fetch: { script: join(dir, "fetch"), into: dir },
    })
  const build = (files: Record<string, string | Buffer>, more = {}, nodes = open()) => {
    const tree = testFolder()
    mkdirSync(join(tree, "web"))
    for (const [name, text] of Object.entries(files)) writeFileSync(join(tree, name), text)
    return nodes.forBuild(
      { app: "shop", tree, variables: {}, hasArtifacts: false, ...more },
      AbortSignal.timeout(60_000),
    )
  }
  return { dir, open, build }
}

const engines = (node: string) => ({ "package.json": JSON.stringify({ engines: { node } }) })

describe("the Node of a build", () => {
  it.each<[string, Record<string, string | Buffer>, string]>([
    ["the server's by default", {}, "20.20.2"],
    ["that of .nvmrc", { ".nvmrc": "v18\n", ...engines(">=18") }, "18.19.0"],
    ["that of .nvmrc saved on Windows", { ".nvmrc": "\ufeff# pinned\r\nlts/Hydrogen\r\n" }, "18.19.0"],
    ["that of .nvmrc saved by PowerShell", { ".nvmrc": Buffer.from("\ufeff18\r\n", "utf16le") }, "18.19.0"],
    ["a later patch of .node-version", { ".node-version": "20.11.0" }, "20.20.2"],
    ["the server's if engines allows it", engines(">=16"), "20.20.2"],
    ["the server's if engines is no range", engines("whatever works"), "20.20.2"],
    ["fetched if the server lacks it", engines("22.x"), "22.9.0"],
  ])("is %s", async (_, files, version) => {
    const chosen = await server().build(files)
    expect(chosen).toMatchObject({ kind: "chosen", version })
    expect(chosen.kind === "chosen" && versionOn(chosen.path)).toBe(`v${version}`)
  })

  it("follows NODE_VERSION before the files", async () => {
    expect(await server().build({ ".nvmrc": "99" }, { variables: { NODE_VERSION: "18" } })).toMatchObject({
      version: "18.19.0",
    })
  })

  it("follows the application's folder before the root", async () => {
    const chosen = (files: Record<string, string>) =>
      server().build({ ".nvmrc": "18", ...files }, { folder: "web" })
    expect(await chosen({})).toMatchObject({ version: "18.19.0" })
    expect(await chosen({ "web/package.json": engines("20")["package.json"] })).toMatchObject({
      because: "engines.node in web/package.json asks for 20",
    })
  })

  it("does not change when the server's default does", async () => {
    const { dir, open, build } = server()
    await build({ ".nvmrc": "22" })
    expect(await build({}, { hasArtifacts: true }, open(join(dir, ".node.v22/bin")))).toMatchObject({
      version: "20.20.2",
    })
  })

  it("is an outdated default of the server only for an application that already has it", async () => {
    const { dir, open, build } = server()
    const nodes = open(join(dir, "node-18.19.0"))
    writeFileSync(join(dir, "node-versions.json"), '{ "shop": 18 }')
    expect(await build({}, { hasArtifacts: true }, nodes)).toMatchObject({ version: "18.19.0" })
    expect(await build({}, { app: "blog" }, nodes)).toMatchObject({ version: "20.20.2" })
  })

  it("stays Immunity's own for an application that has always had it", async () => {
    expect(await server().build({}, { hasArtifacts: true })).toMatchObject({ version: process.versions.node })
  })

  it.each([
    ["99", /^\.nvmrc asks for Node 99, but this server has only 20\.20\.2, 18\.19\.0, .*NODE_VERSION/],
    ["twenty", /^\.nvmrc is "twenty", which is not a Node version; write one such as 22$/],
  ])("cannot be %s", async (text, because) => {
    expect(await server().build({ ".nvmrc": text })).toEqual({
      kind: "failed",
      because: expect.stringMatching(because),
    })
  })

  it("is not read through a link", async () => {
    const { dir, build } = server()
    writeFileSync(join(dir, "secret"), "swordfish")
    symlinkSync(join(dir, "secret"), join(dir, ".nvmrc"))
    expect(await build({}, { tree: dir })).toMatchObject({ version: "20.20.2" })
  })
})

describe("the Node of a release", () => {
  it.each([
    ["18.19.0", "v18.19.0"],
    ["18.2.0", "v18.19.0"],
    ["22.1.0", "v22.9.0"],
  ])("built with %s is %s", async (version, found) => {
    const { path, warning } = await server().open().forRelease(version)
    expect([versionOn(path), warning]).toEqual([found, undefined])
  })

  it("is replaced with a warning once the server has lost it", async () => {
    const { dir, open } = server()
    rmSync(join(dir, "node-18.19.0"), { recursive: true })
    const { path, warning } = await open().forRelease("18.19.0")
    expect(versionOn(path)).toBe(process.version)
    expect(warning).toContain("Install Node 18")
  })
})
