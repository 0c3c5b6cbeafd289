import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { afterAll, describe, expect, it, onTestFinished, vi } from "vitest"
import { pushImage } from "../../src/providers/containers/registry.ts"
import { sharedFolder, testFolder } from "../../src/testing/folders.ts"
import { slowMinute } from "../../src/testing/wait.ts"
import { Cluster } from "../support/cluster.ts"
import { realEngine } from "../support/engine.ts"
import { commandLineOf, smallPapi } from "../support/for-tests.ts"
import { login, realRegistry } from "../support/registry.ts"

const regions = (port: number | undefined): string =>
  `regions: [{ name: production, listen: ${port}, compare: none, strategy: blue-green, bake: 0s }]\n`

const server = `process.on("SIGTERM", () => process.exit(0))
if (process.env.BASE === "broken") process.exit(1)
const body = JSON.stringify({ base: process.env.BASE, packages: require("fs").readFileSync("packages", "utf8") })
require("http").createServer((_, response) => response.end(body)).listen(process.env.PORT)`

/** Stands for an installation of packages, whose result depends on when it runs. */
const install = `require("fs").writeFileSync("packages", String(Math.random()))`

const registry = await realRegistry(sharedFolder())
afterAll(() => registry?.stop())

const engines = []
for (const kind of ["docker", "podman"]) {
  vi.stubEnv("IMMUNITY_OWN_ENGINE", kind)
  const engine = await realEngine()
  afterAll(() => engine?.close())
  engines.push({ kind, engine })
}

for (const { kind, engine } of engines)
  describe(`a rebuild on ${kind}`, () => {
    if (!engine || !registry) return void it.skip("needs the engine and a registry")

    it("takes the base image's moved tag, and never the old one", { timeout: 10 * slowMinute }, async () => {
      const repository = `base-${kind}`
      const manifests = new Map<string, string>()
      for (const name of ["old", "patched", "broken"]) {
        const tag = `${registry.host}/${repository}:${name}`
        const context = testFolder()
        writeFileSync(join(context, "Dockerfile"), `FROM ${engine.base.slice(7)}\nENV BASE=${name}\n`)
        engine.command("build", ...(kind === "podman" ? ["--format=docker"] : []), "--tag", tag, context)
        const [username = "", password = ""] = login.split(":")
        const to = { repo: `${registry.host}/${repository}`, tag: name }
        await pushImage(engine.socket, to, { username, password }, AbortSignal.timeout(3 * slowMinute))
        manifests.set(name, (await registry.manifest(repository, name)).text)
      }
      const moveTag = (name: string): Promise<void> =>
        registry.move(repository, "1", manifests.get(name) ?? "")
      const loginFile = join(testFolder(), "login")
      writeFileSync(loginFile, login, { mode: 0o600 })
      const cluster = await Cluster.open(
        1,
        ([port]) => smallPapi(`build: { dockerfile: Dockerfile }\n${regions(port)}`),
        {
          args: [
            "--engine",
            engine.socket,
            "--registry",
            `${registry.host}/releases`,
            "--registry-login",
            loginFile,
          ],
        },
      )
      onTestFinished(async () => void (await cluster.close()), slowMinute)
      const immunity = commandLineOf(cluster)
      const site = async (): Promise<Record<string, string>> =>
        (await fetch(`http://127.0.0.1:${cluster.ports[1]}`)).json() as Promise<Record<string, string>>
      const rebuild = () => immunity("deploy", "papi", "--rebuild", "--yes")

      await moveTag("old")
      cluster.serve()
      const commit = cluster.commit("Open the shop", "none", {
        "server.js": server,
        "install.js": install,
        "package.json": "{}",
        Dockerfile: `FROM ${registry.host}/${repository}:1\nWORKDIR /app\nCOPY install.js ./\nRUN ["node", "install.js"]\nCOPY server.js ./\n`,
      })
      await cluster.add()
      await cluster.climb(commit, "succeeded")
      const first = await site()
      expect(first.base).toBe("old")

      expect(await rebuild()).toMatchObject({ code: 0 })
      const second = await site()
      expect(second.base).toBe("old")
      expect(second.packages).not.toBe(first.packages)

      await moveTag("patched")
      await registry.stop()
      onTestFinished(() => registry.start())
      expect(await rebuild()).toMatchObject({
        code: 5,
        stdout: expect.stringContaining("could not be pulled again"),
      })
      expect((await immunity("status", "papi")).stdout).toContain("immunity deploy papi --rebuild")
      expect(await site()).toEqual(second)

      await registry.start()
      expect(await rebuild()).toMatchObject({ code: 0 })
      const patched = await site()
      expect(patched.base).toBe("patched")
      expect((await cluster.app()).regions[0]?.serving?.commit).toBe(`${commit.slice(0, 7)}.b4`)

      await moveTag("broken")
      expect(await rebuild()).toMatchObject({ code: 5 })
      expect((await cluster.app()).quarantined).toMatchObject([{ commit: `${commit.slice(0, 7)}.b5` }])
      expect(await site()).toEqual(patched)

      const to = commit.slice(0, 7)
      expect(await immunity("rollback", "papi", "--to", to, "--reason", "to see", "--yes")).toMatchObject({
        code: 0,
      })
      expect(await site()).toEqual(first)

      await immunity("lock", "release", "papi", "--reason", "seen", "--yes")
      await moveTag("old")
      expect(await rebuild()).toMatchObject({ code: 0 })
      await cluster.climb(
        cluster.commit("Change the page", "none", { "server.js": `${server}\n` }),
        "succeeded",
      )
      const outdated = [first.packages, second.packages]
      expect(outdated, "the next commit keeps the updates").not.toContain((await site()).packages)
    })
  })

it("builds a process again, and rolls it out only if the result differs", {
  timeout: 4 * slowMinute,
}, async () => {
  const cluster = await Cluster.open(1, ([port]) => smallPapi(regions(port)))
  onTestFinished(async () => void (await cluster.close()), slowMinute)
  const rebuild = () => commandLineOf(cluster)("deploy", "papi", "--rebuild", "--yes")
  cluster.serve()
  const plain = cluster.commit("Open the shop", "none")
  await cluster.add()
  await cluster.climb(plain, "succeeded")
  expect(await rebuild()).toMatchObject({ code: 0, stdout: expect.stringContaining("identical") })

  const build =
    "build: { command: test -d node_modules || (mkdir node_modules && date +%N > node_modules/version) }"
  const installing = cluster.commit("Install packages", "none", {
    "immunity.yaml": smallPapi(`${build}\n${regions(cluster.ports[1])}`),
    "package-lock.json": "{}",
  })
  await cluster.climb(installing, "succeeded")
  expect(await rebuild()).toMatchObject({ code: 0 })
  expect((await cluster.app()).regions[0]?.serving?.commit).toBe(`${installing.slice(0, 7)}.b2`)
})
