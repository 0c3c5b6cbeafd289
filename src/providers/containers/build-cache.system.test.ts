import { execFile, execFileSync } from "node:child_process"
import { existsSync, readFileSync, statfsSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { afterAll, describe, expect, it, onTestFinished, vi } from "vitest"
import { realEngine } from "../../../test/support/engine.ts"
import { machineMemory, megabyte } from "../../lib/free-memory.ts"
import { testFolder } from "../../testing/folders.ts"
import { slowMinute } from "../../testing/wait.ts"
import { buildImage } from "./build.ts"
import { BuildCache } from "./build-cache.ts"
import { dockerEngine } from "./docker.ts"
import { EngineApi } from "./engine-api.ts"

vi.setConfig({ testTimeout: 5 * slowMinute })
vi.mock("node:fs", async (original) => {
  const fs = await original<typeof import("node:fs")>()
  return { ...fs, statfsSync: vi.fn(fs.statfsSync) }
})
vi.mock("../../lib/free-memory.ts", { spy: true })

const engines = []
for (const kind of ["podman", "docker"]) {
  vi.stubEnv("IMMUNITY_OWN_ENGINE", kind)
  const engine = await realEngine(undefined, ["/usr/bin/sh"])
  afterAll(() => engine?.close())
  engines.push({ builder: kind, engine, mount: "" })
  if (kind === "docker")
    engines.push({ builder: "BuildKit", engine, mount: "--mount=type=tmpfs,target=/scratch" })
}

/** Debian's client has BuildKit built in, while Docker's own needs a plug-in. */
const client = existsSync("/usr/bin/docker") ? "/usr/bin/docker" : "docker"
type BuildRecord = { ID: string; Description: string; InUse: boolean }

const soon = () => AbortSignal.timeout(3 * slowMinute)

function withFreeSpace(megabytes: number) {
  const mock = vi
    .mocked(statfsSync)
    .mockReturnValue({ ...statfsSync("/"), bsize: megabyte, bavail: megabytes })
  return { [Symbol.dispose]: () => mock.mockReset() }
}

for (const { builder, engine, mount } of engines)
  describe(`the cache of ${builder}`, () => {
    if (!engine) return void it.skip("needs the engine")
    const cacheFile = join(engine.folder(), "cache.json")
    const images = dockerEngine({ socket: engine.socket, owner: "123456123456", cacheFile })
    engine.command("tag", engine.base, "localhost/base")

    function contextOf(lock: string, page: string, lastStep = ":") {
      const context = testFolder()
      const Dockerfile = `FROM localhost/base AS packages
COPY lock /app/
RUN ${mount} node -e "fs.writeFileSync('/app/packages', Math.random() + ''); console.log('instal' + 'ling')"
FROM localhost/base AS build
COPY --from=packages /app/packages /app/
COPY page /app/
RUN ${lastStep}
FROM localhost/base
COPY --from=build /app/page /app/packages /app/\n`
      for (const [name, text] of Object.entries({ Dockerfile, lock, page }))
        writeFileSync(join(context, name), text)
      return context
    }
    /** Builds an image, removes it as an old release would be, and returns the output. */
    async function release(name: string, ...files: Parameters<typeof contextOf>) {
      let output = ""
      const spec = {
        context: contextOf(...files),
        commit: "a".repeat(40),
        network: "none",
        cache: { name },
      } as const
      const image = await images.build(spec, (chunk) => (output += Buffer.from(chunk)), soon())
      await images.removeImage(image, soon())
      return output
    }
    const entries = async () => {
      const usage = builder === "podman" ? {} : await engine.call("GET", "/system/df")
      const { BuildCache } = usage as { BuildCache?: { ID: string }[] }
      const ids = engine.command("images", "--all", "--quiet", "--no-trunc").trim().split("\n")
      return [...new Set(ids), ...(BuildCache ?? []).map(({ ID }) => ID)].sort()
    }

    it("levels off, also with failed builds, and still saves the installation of packages", async () => {
      const counts = []
      for (let round = 1; round <= 5; round++) {
        const output = await release("shop.web", "1", `page ${round}`)
        expect(output.includes("installing"), output).toBe(round === 1)
        await expect(release("shop.web", "1", `broken ${round}`, "exit 1")).rejects.toThrow()
        counts.push((await entries()).length)
      }
      expect(counts[4]).toBeLessThanOrEqual(Number(counts[2]))
    })

    it("is removed with its application, and that of others stays", async () => {
      await images.forgetCache("shop", soon())
      await buildImage(
        engine.socket,
        { context: contextOf("of the owner", "page"), commit: undefined, network: "none" },
        () => undefined,
        soon(),
      )
      await release("shop-api", "other", "page")
      const before = await entries()

      await release("shop.web", "2", "page")
      await expect(release("shop.web", "3", "page", "exit 1")).rejects.toThrow()
      await images.forgetCache("shop", soon())

      expect(await entries()).toEqual(before)
    })

    it("is removed with its application after a build that was running meanwhile", async () => {
      const tags = () =>
        engine.command("images", "--format", "{{.Tag}}") + readFileSync(cacheFile, { flag: "a+" })
      // The records that both need belong to the first.
      await release("shop.web", "6", "page")
      await release("preview.web", "5", "preview")
      expect(tags()).toContain("preview.web")
      const removals: Promise<void>[] = []
      const spec = {
        context: contextOf("6", "page"),
        commit: undefined,
        network: "none",
        cache: { name: "shop.web" },
      } as const

      await images.build(spec, () => removals.push(images.forgetCache("preview", soon())), soon())
      await Promise.all(removals)

      expect(tags()).not.toContain("preview.web")
    })

    if (builder === "BuildKit")
      it.each(["has ended", "is still running"])(
        "does not include that of the owner's overlapping build, which %s",
        async (state) => {
          const marker = `// ${state}, of the owner`
          const isRunning = state === "is still running"
          const step = `node -e "setTimeout(() => {}, ${isRunning ? 300_000 : 0}) ${marker}"`
          const args = ["--host", `unix://${engine.socket}`, "build", contextOf(marker, "page", step)]
          const options = { env: { ...process.env, DOCKER_BUILDKIT: "1" }, stdio: "pipe" } as const
          const records = async () =>
            ((await engine.call("GET", "/system/df")) as { BuildCache: BuildRecord[] | null }).BuildCache ??
            []
          const cancelled = new AbortController()
          // The owner's build must not end during the next test.
          onTestFinished(async () => {
            cancelled.abort()
            const inUse = async () => (await records()).filter(({ InUse }) => InUse)
            await expect.poll(inUse, { timeout: slowMinute }).toEqual([])
          }, 2 * slowMinute)
          let owners: string[] = []
          const cache = new BuildCache(new EngineApi(engine.socket), cacheFile)

          await cache.during(
            { name: "blog" },
            () => undefined,
            soon(),
            async (_log, _signal, onBuildKit) => {
              onBuildKit()
              const before = (await records()).map(({ ID }) => ID)
              if (isRunning) execFile(client, args, { ...options, signal: cancelled.signal }, () => undefined)
              else execFileSync(client, args, options)
              const hasStep = async () =>
                (await records()).some(({ Description }) => Description.includes(marker))
              await expect.poll(hasStep, { timeout: slowMinute }).toBe(true)
              owners = (await records()).flatMap(({ ID }) => (before.includes(ID) ? [] : ID))
              return engine.base
            },
          )

          expect(owners.length).toBeGreaterThan(2)
          expect(JSON.parse(readFileSync(cacheFile, "utf8")).blog.ids).toEqual([])
        },
      )

    it("is given up first when the disk is short of space, and then builds are refused", async () => {
      await release("shop.web", "4", "page")
      expect(await images.makeRoom(soon())).toBeUndefined()
      {
        using _ = withFreeSpace(1_500)
        const output = await release("shop.web", "4", "page")
        expect(output).toMatch(
          /the build cache was removed, because the disk of .* had only 1,500 MB free.*installing/s,
        )
      }
      using _ = withFreeSpace(400)
      await expect(release("shop.web", "4", "page")).rejects.toThrow(/has only 400 MB free.*free some space/)
      expect(engine.command("images")).not.toContain("-cache")
    })

    it("limits the memory of a step, and names that as the cause", async () => {
      vi.mocked(machineMemory).mockReturnValueOnce({
        total: 2_048 * megabyte,
        free: 400 * megabyte,
        freeSwap: 0,
      })
      const step = `${mount} node -e "setTimeout(() => Buffer.alloc(600e6, 1), 1000)"`
      await expect(release("shop.web", "4", "page", step)).rejects.toThrow(
        "needs more than the 272 MB of memory",
      )
    })
  })
