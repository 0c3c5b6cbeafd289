import { once } from "node:events"
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { dirname, join } from "node:path"
import { afterAll, describe, expect, it, onTestFinished, vi } from "vitest"
import { realEngine } from "../../../test/support/engine.ts"
import { login, realRegistry } from "../../../test/support/registry.ts"
import { sharedFolder, testFolder } from "../../testing/folders.ts"
import { slowMinute } from "../../testing/wait.ts"
import { distributionRegistry } from "../registry/index.ts"
import { buildImage } from "./build.ts"

vi.setConfig({ testTimeout: 3 * slowMinute })

const registry = await realRegistry(sharedFolder())
afterAll(() => registry?.stop())

const engines = []
for (const kind of ["podman", "docker"]) {
  vi.stubEnv("IMMUNITY_OWN_ENGINE", kind)
  const engine = await realEngine(undefined, ["/usr/bin/sh", "/usr/bin/find"])
  afterAll(() => engine?.close())
  engines.push({ kind, engine })
}

for (const { kind, engine } of engines)
  describe(`a build on ${kind}`, () => {
    if (!engine) return void it.skip("needs the engine")

    const build = (
      lines: string,
      files: Readonly<Record<string, string>> = {},
      more: Partial<Parameters<typeof buildImage>[1]> = {},
      log: (chunk: Uint8Array) => void = () => undefined,
    ) => {
      const { context = testFolder(), dockerfile = "Dockerfile" } = more
      for (const [name, text] of Object.entries({
        [dockerfile]: `FROM ${engine.base}\n${lines}\n`,
        ...files,
      })) {
        mkdirSync(dirname(join(context, name)), { recursive: true })
        writeFileSync(join(context, name), text)
      }
      const spec = { context, commit: "a".repeat(40), network: "none", ...more } as const
      return buildImage(engine.socket, spec, log, AbortSignal.timeout(3 * slowMinute))
    }
    const list = (image: string, format = "%P"): readonly string[] =>
      engine
        .command(
          "run",
          "--rm",
          "--network=none",
          image,
          "/usr/bin/find",
          "/app",
          "-type",
          "f",
          "-printf",
          `${format}\n`,
        )
        .trim()
        .split("\n")
        .sort()
    const named = (...names: readonly string[]) => Object.fromEntries(names.map((name) => [name, name]))

    it("leaves out what .dockerignore lists, as the engine's own command does", async () => {
      const context = testFolder()
      const files = {
        ...named("dump.sql", "db/schema.sql", "notes/a.md", "notes/keep.md", "a/b/.env", "-x y", "caf\u00e9"),
        ".dockerignore": "*.sql\r\n/notes/\r\n!notes/keep.md\r\n**/.env\r\nDockerfile\r\n.dockerignore",
      }
      const copied = list(await build("COPY . /app", files, { context }))
      expect(copied).toEqual(["-x y", "caf\u00e9", "db/schema.sql", "notes/keep.md"])
      engine.command("build", "--no-cache", "--tag", "localhost/by-command", context)
      expect(list("localhost/by-command")).toEqual(copied)
    })

    it("yields the CPU at a low priority", async () => {
      const read = "read w < /sys/fs/cgroup/cpu.weight || read w < /sys/fs/cgroup/cpu/cpu.shares"
      const step = JSON.stringify(["/usr/bin/sh", "-c", `${read}; : > /app/$w`])
      const [weight] = list(await build(`WORKDIR /app\nRUN ${step}`, {}, { priority: "low" }))
      // The default is 1024 with cgroup v1, and 100 with v2.
      expect(weight).toMatch(/^(102|\d{1,2})$/)
    })

    it("prefers the ignore file beside the Dockerfile", async () => {
      const files = {
        ...named("site/a", "site/b"),
        ".dockerignore": "site/a",
        "ops/web.dockerignore": "site/b\nops",
      }
      expect(list(await build("COPY site /app", files, { dockerfile: "ops/web" }))).toEqual(["a"])
    })

    it("reads no ignore file outside the context", async () => {
      const [context, outside] = [testFolder(), join(testFolder(), "rules")]
      writeFileSync(outside, "")
      symlinkSync(outside, join(context, ".dockerignore"))
      await expect(build("", {}, { context })).rejects.toThrow("outside the build context")
    })

    it("dates changed files by the build, and keeps unchanged layers", async () => {
      const before = Math.floor(Date.now() / 1_000)
      const lines = `COPY lock /app/\nRUN node -e "fs.writeFileSync('/app/' + Math.random(), '')"\nCOPY page /app/`
      const first = await build(lines, { lock: "1", page: "one" })
      for (const date of list(first, "%Ts")) expect(Number(date)).toBeGreaterThanOrEqual(before)
      expect(list(await build(lines, { lock: "1", page: "two" }))).toEqual(list(first))
    })

    it("dates files by SOURCE_DATE_EPOCH if it is set", async () => {
      const image = await build("COPY fixed /app/", named("fixed"), {
        variables: { SOURCE_DATE_EPOCH: "86400" },
      })
      expect(list(image, "%Ts")).toEqual(["86400"])
    })

    it("sets the platform's arguments", async () => {
      expect(list(await build("ARG TARGETOS\nARG TARGETARCH\nRUN : >/app/$TARGETOS-$TARGETARCH"))[0]).toMatch(
        /^linux-\w+$/,
      )
    })

    it.each(["", "--platform=$BUILDPLATFORM"])(
      "builds only the stages of its target, and reports each step (FROM %s)",
      async (platform) => {
        engine.command("tag", engine.base, "localhost/base")
        const Dockerfile = `FROM localhost/missing AS unused
RUN exit 1
FROM ${platform} localhost/base AS build
ARG NAME
RUN : >/app/$NAME
FROM build AS Web
COPY --link page /app/
${platform && "RUN --mount=type=bind,source=page,target=/page --mount=type=secret,id=token test -e /page"}
FROM unused`
        const steps: string[] = []
        const more = {
          target: "web",
          variables: { NAME: "given" },
          onStep: (step: string) => steps.push(step),
        }
        expect(list(await build("", { page: "", Dockerfile }, more))).toEqual(["given", "page"])
        expect(steps.join("\n")).toMatch(/^FROM .*localhost\/base.*^RUN : >.*^COPY page/ms)
      },
    )

    it("runs a here-document or says that it cannot", async () => {
      const result = await build("RUN <<EOF\n: >/app/written\nEOF").then(list, String)
      expect(String(result)).toMatch(/^written$|line 2: .*here-document/)
    })

    it("builds BuildKit's syntax without a network, and logs its output", async () => {
      engine.command("tag", engine.base, "localhost/base")
      const lines = [
        "FROM localhost/base",
        "COPY --chmod=640 page /app/",
        "RUN --mount=type=cache,target=/cache echo interfaces: $(find /sys/class/net/* -printf %f).",
      ]
      let output = ""
      const image = await build("", { page: "", Dockerfile: lines.join("\n") }, {}, (chunk) => {
        output += Buffer.from(chunk)
      })
      expect(list(image, "%P %m")).toEqual(["page 640"])
      expect(output).toMatch(/COPY --chmod=640 page.*interfaces: lo\./s)
    })

    it("mounts secrets, and leaves them out of the image and its history", async () => {
      engine.command("tag", engine.base, "localhost/base")
      const step = (id: string) =>
        `FROM localhost/base\nRUN --mount=type=secret,id=${id},required=true read s < /run/secrets/${id}; : >/app/\${#s}\nCOPY . /app/`
      const secrets = { TOKEN: `${"hush".repeat(20_000)}\n` }
      const image = await build("", { Dockerfile: step("TOKEN") }, { secrets })
      expect(list(image)).toEqual(["80000", "Dockerfile"])
      expect(engine.command("history", "--no-trunc", image)).not.toContain("hush")
      await expect(build("", { Dockerfile: step("OTHER") }, { secrets })).rejects.toThrow(/OTHER|exit status/)
    })

    // Podman runs no interpreter, and a test that is skipped counts as one that could not run.
    if (kind === "docker")
      it("runs another interpreter only with a network, and never a release", async () => {
        const from = (image: string, network: "none" | "allowed") =>
          build("", { Dockerfile: `# syntax=${image}\nFROM scratch\n` }, { network })
        const context = testFolder()
        const program = JSON.stringify(["/usr/bin/sh", "-c", "exit 42"])
        writeFileSync(join(context, "Dockerfile"), `FROM ${engine.base}\nENTRYPOINT ${program}\n`)
        engine.command("build", "--tag", "localhost/interpreter", context)
        await expect(from("localhost/interpreter", "allowed")).rejects.toThrow(/\b42\b/)
        await expect(from("localhost/interpreter", "none")).rejects.toThrow("build.network is none")
        await expect(from(engine.digest, "allowed")).rejects.toThrow("another application")
      })

    it("applies a symbolic mode, or says that it cannot", async () => {
      engine.command("tag", engine.base, "localhost/base")
      let output = ""
      const Dockerfile = "FROM localhost/base\nCOPY --chmod=+x tool /app/"
      const result = await build("", { tool: "", Dockerfile }, {}, (chunk) => {
        output += Buffer.from(chunk)
      }).then((image) => list(image, "%m"), String)
      expect(`${result} ${output}`).toMatch(kind === "docker" ? /^755/ : /^755|Error.*chmod/is)
    })

    it.skipIf(!registry).each(["COPY page /app/", "COPY --chmod=640 page /app/"])(
      "pulls a private base image with the server's login, but no release (%s)",
      async (line) => {
        const host = registry?.host ?? ""
        const loginFile = join(testFolder(), "login")
        writeFileSync(loginFile, login, { mode: 0o600 })
        const parts = { containers: engine.containers, provenances: { remember: async () => {} }, loginFile }
        const { loginForBase } = distributionRegistry({ ...parts, repository: `${host}/releases` })
        const from = async (name: string, loginFor?: typeof loginForBase) => {
          const { manifest } = (await registry?.put(name, { Labels: { name, line } })) ?? {}
          return build(
            "",
            { page: "", Dockerfile: `FROM ${host}/${name}@${manifest}\n${line}` },
            { loginFor },
          )
        }
        await expect(from("base")).rejects.toThrow("--registry-login")
        await expect(from("releases", loginForBase)).rejects.toThrow("--registry-login")
        await expect(from("base", loginForBase)).resolves.toMatch(/^sha256:/)
      },
    )

    it("keeps a pinned base image in a fresh build, and refuses one that no registry has", async () => {
      let log = ""
      await build("", {}, { fresh: true }, (chunk) => {
        log += Buffer.from(chunk).toString()
      })
      expect(log).toContain("is pinned by its digest")
      engine.command("tag", engine.base.slice(7), "only-here")
      await expect(build("", { Dockerfile: "FROM only-here\n" }, { fresh: true })).rejects.toThrow(
        "only-here exists only on this server",
      )
    })

    it("downloads nothing without a network", async () => {
      let requests = 0
      const server = createServer((_, response) => response.end(String(++requests)))
      await once(server.listen(0, "127.0.0.1"), "listening")
      onTestFinished(() => void server.close())
      const add = `ADD http://127.0.0.1:${(server.address() as AddressInfo).port}/file /app/`
      await expect(build(add)).rejects.toThrow("build.network is none")
      expect(requests).toBe(0)
      expect(list(await build(add, {}, { network: "allowed" }))).toEqual(["file"])
    })

    it("gives RUN no network interface", async () => {
      const image = await build(
        `RUN node -e "for (const name in { lo: 1, ...os.networkInterfaces() }) fs.writeFileSync('/app/' + name, '')"`,
      )
      expect(list(image)).toEqual(["lo"])
    })

    it("reads another application's image only after an operator has named it", async () => {
      const id = engine.digest.slice(7, 19)
      const layer = engine.command("inspect", "--format={{.Parent}}", id).trim()
      for (const image of [id, engine.digest, `localhost/immunity-${engine.key}:${id}`, layer])
        await expect(build(`COPY --from=${image} /app/papi.json /app/`), image).rejects.toThrow(
          "another application",
        )
      engine.command("tag", id, "localhost/shared")
      expect(list(await build("COPY --from=localhost/shared /app/papi.json /app/"))).toEqual(["papi.json"])
    })
  })
