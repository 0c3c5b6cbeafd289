import { existsSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { afterAll, afterEach, beforeEach, describe, expect, it, vi } from "vitest"
import { computeOn, realEngine } from "../../../../test/support/engine.ts"
import type { Digest } from "../../../core/model/ids.ts"
import type { RunPolicy } from "../../../core/model/policy.ts"
import type { Compute, RunningInstance } from "../../../ports/compute.ts"
import { slowMinute, until } from "../../../testing/wait.ts"
import { specOf } from "../../../tools/driver-check/compute-world.ts"

vi.setConfig({ testTimeout: 3 * slowMinute })

const nginx = "/usr/sbin/nginx"
const apache = [
  "/usr/sbin/apache2",
  ...["mpm_event", "authz_core"].map((name) => `/usr/lib/apache2/modules/mod_${name}.so`),
]
const tools = ["sh", "mkdir", "chown", "chmod", "ln", "setpriv"].map((name) => `/usr/bin/${name}`)
const engine = await realEngine(undefined, [...tools, nginx, ...apache].filter(existsSync))
afterAll(() => engine?.close())

/** `/PATH?write=TEXT` writes a file, `/PATH` reads it, and `/` describes the process. */
const server = `
const fs = require("fs")
process.on("SIGTERM", () => process.exit(0))
require("http").createServer(async (request, response) => {
  const { pathname, searchParams } = new URL(request.url, "http://server")
  const { HOME, PORT, WRAPPED } = process.env
  if (pathname === "/") return response.end(JSON.stringify({ uid: process.getuid(), args: process.argv.slice(2), HOME, PORT, WRAPPED }))
  try {
    if (searchParams.has("write")) fs.writeFileSync(pathname, searchParams.get("write"))
    response.end(fs.readFileSync(pathname))
  } catch (error) { response.end(error.code) }
}).listen(process.env.LISTEN ?? process.env.PORT)
`
const users = `RUN echo 'web:x:1000:1000::/home/web:/bin/sh' >> /etc/passwd && echo 'web:x:1000:' >> /etc/group`

describe.skipIf(!engine)("an image from an ordinary Dockerfile", () => {
  if (!engine) return
  const signal = AbortSignal.timeout(20 * slowMinute)
  let compute: Compute

  beforeEach(() => {
    compute = computeOn(engine, engine.folder())
  })
  afterEach(async () => {
    for (const { id } of await compute.list(signal)) await compute.forget(id)
  })

  async function build(lines: string, files: Readonly<Record<string, string>> = {}): Promise<Digest> {
    if (!engine) throw new Error("no engine")
    const text = `FROM ${engine.base}\n${users}\nCOPY server.js /app/\n${lines}\n`
    const built = await engine.build(
      { "server.js": server, "web.Dockerfile": text, ...files },
      undefined,
      "web.Dockerfile",
    )
    if (built.kind === "failed") throw new Error(built.because)
    return built.digest
  }
  const start = (id: string, digest: Digest, run: Partial<RunPolicy> = {}, app = "papi"): Promise<void> =>
    compute.start(
      specOf(id, digest, { start: "", fromDockerfile: true, ...run }),
      { app, epoch: 1, generation: 1 },
      signal,
    )
  const found = async (id: string): Promise<RunningInstance | undefined> =>
    (await compute.list(signal)).find((one) => one.id === id)
  const send = (id: string, path: string, init?: RequestInit): Promise<string> =>
    until(`${id} to respond`, async () =>
      (await fetch(`http://${(await found(id))?.address}${path}`, init)).text(),
    )
  const described = async (id: string): Promise<unknown> => JSON.parse(await send(id, "/"))

  /** A comparison that finds the one expected change shows that it accepts everything else. */
  async function expectOnlyChangeIsDetected(id: string): Promise<void> {
    engine?.command(
      "exec",
      "--detach",
      `immunity-${engine.key}-${id}`,
      "node",
      "-e",
      "setTimeout(() => {}, 1e6)",
    )
    await expect
      .poll(async () => (await found(id))?.differences.map(({ path }) => path.split(" ")[0]), {
        timeout: slowMinute,
      })
      .toEqual(["process"])
  }

  it("runs its ENTRYPOINT and CMD as its USER on port 80, and writes only to run-time folders", async () => {
    const image = await build(
      `COPY entry /app/bin/entry
RUN chmod +x bin/entry && mkdir -p tmp/pids log /var/log/web /home/web && chown -R web tmp log /var/log/web /home/web /app
USER web
ENV LISTEN=80
EXPOSE 80 443
ENTRYPOINT ["/app/bin/entry"]
CMD ["node", "server.js", "two words"]`,
      { entry: '#!/bin/sh\nexport WRAPPED=yes\nexec "$@"\n' },
    )
    await start("papi-1", image)
    await start("papi-2", image, { start: "node server.js $PORT", writable: ["/etc/web"] })

    const expected = { uid: 1000, HOME: "/home/web", PORT: "80", WRAPPED: "yes" }
    expect(await described("papi-1")).toEqual({ ...expected, args: ["two words"] })
    expect(await described("papi-2")).toEqual({ ...expected, args: ["80"] })
    for (const folder of ["/tmp", "/app/tmp/pids", "/app/log", "/var/log/web", "/home/web"]) {
      expect(await send("papi-1", `${folder}/file?write=one`), folder).toBe("one")
      expect(await send("papi-2", `${folder}/file`), folder).toBe("ENOENT")
    }
    expect(await send("papi-2", "/etc/web/file?write=two")).toBe("two")
    expect(await send("papi-1", "/app/server.js?write=changed")).toBe("EROFS")
    expect(await compute.listeners?.("papi-1")).toMatchObject({ port: 80, listeners: [{ port: 80 }] })
    await expectOnlyChangeIsDetected("papi-1")
    for (const id of ["papi-1", "papi-2"]) await compute.forget(id)
    expect(engine.command("volume", "ls", "--quiet")).toBe("")
  })

  it.skipIf(!existsSync(nginx))(
    "runs nginx, which starts as root and buffers a large upload on disk",
    async () => {
      const configuration = `user web; daemon off; pid /var/run/nginx.pid; error_log /var/log/nginx/error.log;
events {}
http {
  access_log /var/log/nginx/access.log;
  ${["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((kind) => `${kind}_temp_path /var/cache/nginx/${kind};`).join(" ")}
  server { listen 80; client_max_body_size 0; root /tmp; dav_methods PUT; }
}`
      const image = await build(
        `COPY nginx.conf /etc/nginx/
RUN mkdir -p /var/cache/nginx /var/log/nginx && ln -s /run /var/run
EXPOSE 80
STOPSIGNAL SIGQUIT
CMD ["nginx"]`,
        { "nginx.conf": configuration },
      )
      await start("papi-1", image)

      const body = "x".repeat(80 * 1024 ** 2)
      expect(await send("papi-1", "/upload", { method: "PUT", body })).toBe("")
      expect((await send("papi-1", "/upload")).length).toBe(body.length)
      await expectOnlyChangeIsDetected("papi-1")
      await compute.stop("papi-1", slowMinute, signal)
      expect((await found("papi-1"))?.exit?.code).toBe(0)
    },
  )

  it.skipIf(!apache.every(existsSync))(
    "runs Apache, which creates its folders at the start and has many threads",
    async () => {
      const configuration = `LoadModule mpm_event_module /usr/lib/apache2/modules/mod_mpm_event.so
LoadModule authz_core_module /usr/lib/apache2/modules/mod_authz_core.so
ServerName localhost
Listen 80
User web
Group web
DocumentRoot /app
PidFile /var/run/apache2/apache2.pid
Mutex file:/var/lock/apache2
ErrorLog /var/log/apache2/error.log
StartServers 12
MaxSpareThreads 400
`
      const image = await build(
        `COPY apache2.conf /etc/apache2/
RUN mkdir -p /var/log/apache2 /run/lock && ln -s /run /var/run && ln -s /run/lock /var/lock
EXPOSE 80
CMD mkdir /var/run/apache2 /var/lock/apache2 && chown web /var/lock/apache2 && exec apache2 -DFOREGROUND`,
        { "apache2.conf": configuration },
      )
      await start("papi-1", image)

      expect(await send("papi-1", "/server.js")).toBe(server)
      await expectOnlyChangeIsDetected("papi-1")
      await compute.stop("papi-1", slowMinute, signal)
      expect((await found("papi-1"))?.exit?.code).toBe(0)
    },
  )

  it("keeps a VOLUME across releases and a change of USER, but not VOLUME /tmp", async () => {
    const volumes = `RUN mkdir -p /srv/state/sub && echo -n seed > /srv/state/sub/first && chown -R web /srv/state
VOLUME /srv/state /tmp`
    const dropsPrivileges = await build(`${volumes}
CMD chown -R web /srv/state && exec setpriv --reuid=web --regid=web --clear-groups node server.js`)
    const otherUser = await build(`${volumes}\nUSER 2000\nENTRYPOINT ["node", "server.js"]`)

    await start("shop-1", dropsPrivileges, {}, "shop")
    expect(await described("shop-1")).toMatchObject({ uid: 1000, PORT: "8080" })
    expect(await send("shop-1", "/srv/state/sub/first")).toBe("seed")
    expect(await send("shop-1", "/srv/state/note?write=one")).toBe("one")
    expect(await send("shop-1", "/tmp/note?write=one")).toBe("one")
    await compute.forget("shop-1")

    await start("shop-2", otherUser, { start: "node server.js alone" }, "shop")
    expect(await described("shop-2")).toMatchObject({ uid: 2000, args: ["alone"], HOME: "/tmp" })
    expect(await send("shop-2", "/srv/state/note")).toBe("one")
    expect(await send("shop-2", "/srv/state/note?write=two")).toBe("two")
    expect(await send("shop-2", "/tmp/note")).toBe("ENOENT")
    expect(readFileSync(join(engine.data, "shop", "prod", "__srv__state", "note"), "utf8")).toBe("two")
    await expectOnlyChangeIsDetected("shop-2")
  })

  it("discards a private layer, but keeps a data file and copies other files that may be users'", async () => {
    const image = await build(
      `RUN echo -n seed > notes.db && mkdir -p uploads /home/web && : > uploads/.keep && chown -R web /app /home/web
USER web
CMD ["node", "server.js"]`,
    )
    const run = { privateLayer: true, dataFiles: ["notes.db", "/app/new/shop.db"] } as const
    await start("wiki-1", image, run, "wiki")
    expect(await send("wiki-1", "/app/notes.db")).toBe("seed")
    expect(await compute.layer?.("wiki-1")).toEqual({ isRewritten: false, data: [] })
    for (const file of ["/app/notes.db", "/app/new/shop.db", "/home/web/.npmrc"])
      expect(await send("wiki-1", `${file}?write=one`), file).toBe("one")
    for (const file of ["/app/server.js", "/app/uploads/a.png", "/home/web/wiki.db"])
      expect(await send("wiki-1", `${file}?write=one`), file).toBe("one")
    await expectOnlyChangeIsDetected("wiki-1")
    await compute.stop("wiki-1", slowMinute, signal)
    expect(await compute.layer?.("wiki-1")).toEqual({
      isRewritten: true,
      data: [
        { path: "/app/uploads", isFile: false, isDatabase: false },
        { path: "/home/web/wiki.db", isFile: true, isDatabase: true },
      ],
    })
    await compute.forget("wiki-1")
    expect(await found("wiki-1")).toBeUndefined()

    await start("wiki-2", image, { ...run, isDisposable: true }, "wiki")
    expect(await send("wiki-2", "/app/server.js")).toBe(server)
    expect(await send("wiki-2", "/app/notes.db")).toBe("one")
    expect(readFileSync(join(engine.data, "wiki/prod/__app__new__shop.db/shop.db"), "utf8")).toBe("one")
    await compute.removalsEnded?.()
    const folder = compute.unkeptFiles?.()[0]?.copy?.folder ?? ""
    for (const file of ["__app__uploads/a.png", "__home__web__wiki.db/wiki.db"])
      expect(readFileSync(join(folder, file), "utf8")).toBe("one")
    expect(engine.command("ps", "--all")).not.toContain("wiki-1")
  })

  it("has the whole log of a container when it reports that it has exited at once", async () => {
    const dir = engine.folder()
    compute = computeOn(engine, dir)
    await start("papi-1", engine.digest, { start: "mkdir /app/public" })
    await until("the exit", async () => (await found("papi-1"))?.exit)
    expect(readFileSync(join(dir, "logs", "papi-1.log"), "utf8")).toContain("Read-only file system")
  })

  it("does not keep a VOLUME that holds the code", async () => {
    const image = await build('VOLUME /app\nCMD ["node", "server.js"]')
    await expect(start("papi-1", image)).rejects.toThrow("run: { writable: /app }")
    await start("papi-2", image, { writable: ["/app"] })
    expect(await send("papi-2", "/app/note?write=one")).toBe("one")
  })

  it("kills a HEALTHCHECK that hangs, and runs the next one", async () => {
    const image =
      await build(`HEALTHCHECK --timeout=2s CMD test -e /tmp/ok || node -e "setInterval(Date, 987)" || exit 1
CMD ["node", "server.js"]`)
    await start("papi-1", image)
    const check = await compute.healthCommand?.("papi-1")

    expect(await check?.run()).toBe("the image's HEALTHCHECK did not finish within 2s")
    await send("papi-1", "/tmp/ok?write=")
    await expect.poll(() => check?.run(), { timeout: slowMinute }).toBeUndefined()
    await expect
      .poll(() => engine.command("top", `immunity-${engine.key}-papi-1`), { timeout: slowMinute })
      .not.toContain("setInterval")
  })

  it("runs its HEALTHCHECK on request", async () => {
    const image =
      await build(`HEALTHCHECK --interval=7s --retries=2 CMD test -e /tmp/ok || { echo not yet; exit 3; }
CMD ["node", "server.js"]`)
    await start("papi-1", image)
    const check = await compute.healthCommand?.("papi-1")

    expect(check).toMatchObject({ every: 7_000, retries: 2 })
    expect(await check?.run()).toBe("the image's HEALTHCHECK exited with code 3: not yet")
    await send("papi-1", "/tmp/ok?write=")
    expect(await check?.run()).toBeUndefined()
  })
})
