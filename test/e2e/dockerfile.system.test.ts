import { spawn } from "node:child_process"
import { existsSync, readFileSync, renameSync, symlinkSync } from "node:fs"
import { dirname, join } from "node:path"
import { afterAll, describe, expect, it, vi } from "vitest"
import { shutdownAgent } from "../../src/agent/client.ts"
import type { InstanceView, InvitationView } from "../../src/api/contract/views.ts"
import { slowMinute, until } from "../../src/testing/wait.ts"
import { freePorts } from "../../src/tools/demo/free-ports.ts"
import { kill } from "../../src/tools/demo/on-interruption.ts"
import { Cluster } from "../support/cluster.ts"
import { anotherEngine, realEngine } from "../support/engine.ts"
import { immunity, type Ran } from "../support/run.ts"

vi.setConfig({ testTimeout: 10 * slowMinute })

const region = (port: number | undefined): string =>
  `regions: [{ name: production, listen: ${port}, compare: none, bake: 0s }]\n`

const image = ([port]: readonly number[]): string => `version: 1
app: papi
build: { dockerfile: Dockerfile }
run: { drain: 1s, config: env }
release: node note.js migrated
processes: { worker: node note.js working forever }
tests: { outside: { run: node smoke.js }, inside: { run: node /opt/smoke.js, in: job } }
${region(port)}`

/** Only its HEALTHCHECK can tell that it is healthy, because / fails. */
const files = (base: string, release: string): Readonly<Record<string, string>> => ({
  Dockerfile: `FROM ${base}
COPY index.js note.js ./
COPY smoke.js /opt/
VOLUME /data
USER app
EXPOSE 80
HEALTHCHECK --interval=1s CMD ["node", "-e", "fetch('http://localhost/notes').then((r) => setTimeout(process.exit, 700, r.ok ? 0 : 1))"]
CMD ["node", "index.js"]
`,
  "index.js": `process.on("SIGTERM", () => process.exit(0))
require("http").createServer((request, response) => {
  response.statusCode = request.url === "/notes" ? 200 : 500
  response.end("${release}: " + require("fs").readdirSync("/data").join(" "))
}).listen(80)`,
  "smoke.js": 'fetch(process.env.IMMUNITY_URL + "/notes").then(({ ok }) => process.exit(ok ? 0 : 1))',
  "note.js": `process.on("SIGTERM", () => process.exit(0))
require("fs").writeFileSync("/data/${release}-" + process.argv[2], "")
console.log("noted as", process.getuid())
if (process.argv[3]) setInterval(() => {}, 1000)`,
})

const engine = await realEngine()
afterAll(() => engine?.close())

describe.skipIf(!engine)("a server that is started without --compute", () => {
  if (!engine) return

  it("deploys a Dockerfile beside a process, and keeps both serving while the engine is gone", async () => {
    const socket = join(dirname(engine.socket), "found.sock")
    const cluster = await Cluster.open(2, image, { env: { DOCKER_HOST: `unix://${socket}` } })
    const [, imagePort, processPort] = cluster.ports
    const dir = join(cluster.dir, "server")
    const cli = (...args: readonly string[]): Promise<Ran> =>
      immunity(args, { IMMUNITY_SERVER: cluster.url, IMMUNITY_DIR: dir })
    const page = async (port: number | undefined, path: string): Promise<string> =>
      (await fetch(`http://127.0.0.1:${port}${path}`)).text()
    const serves = (text: string): Promise<unknown> =>
      cluster.until(text, async () => (await page(imagePort, "/notes")) === text || undefined, 3 * slowMinute)
    const blog = cluster.repositoryOf(
      "blog",
      "examples/papi",
      `version: 1\napp: blog\nstart: node blog.js\n${region(processPort)}`,
    )
    const deployBlog = async (text: string): Promise<void> => {
      const program = `require("http").createServer((_, response) => response.end("${text}")).listen(process.env.PORT)`
      cluster.commit(text, "none", { "blog.js": program, "package.json": "{}" }, blog)
      await cluster.add(cluster.plane, "blog", blog)
      await cluster.until(
        text,
        async () => (await page(processPort, "/")) === text || undefined,
        2 * slowMinute,
      )
    }
    const push = (release: string): string =>
      cluster.commit(release, "none", { ...files(engine.base.slice(7), release), "package.json": "{}" })
    try {
      cluster.serve()
      push("a")
      await cluster.add()
      await deployBlog("first post")
      await expect
        .poll(async () => (await cli("status", "papi")).stdout, { timeout: slowMinute })
        .toMatch(/none responds at\s+\S+found\.sock\.\s+Install\s+Docker/)

      symlinkSync(engine.socket, socket)
      push("b")
      await serves("b: b-migrated b-working")
      await cluster.quiet()
      const ran = await cli("run", "papi", "--", "node", "note.js", "once")
      expect(ran, ran.stderr).toMatchObject({ code: 0, stdout: "noted as 60600\n" })
      push("c")
      await serves("c: b-migrated b-once b-working c-migrated c-working")
      await cluster.quiet()
      expect((await cli("drift", "papi", "--exit-code")).code).toBe(0)
      expect(JSON.stringify(await cluster.timeline())).not.toMatch(/process \S+ (was )?added|drift/i)

      // The workers change over after the rollout has ended, and a drill is refused until they have.
      await cluster.until(
        "the new worker alone",
        async () => {
          const instances = await cluster.call<readonly InstanceView[]>("GET", "/v1/apps/papi/servers")
          const workers = instances.filter(({ process }) => process !== undefined)
          return (workers.length === 1 && instances.every(({ state }) => state === "ready")) || undefined
        },
        slowMinute,
      )
      expect(await cli("drill", "papi", "--yes", "--reason", "test")).toMatchObject({ code: 0 })
      await cluster.quiet()

      renameSync(socket, `${socket}.gone`)
      const { pid } = await cluster.agent.observe([], AbortSignal.timeout(slowMinute))
      kill(pid ?? Number.NaN)
      await deployBlog("second post")
      expect(await page(imagePort, "/notes")).toMatch(/^c: /)
      expect((await cluster.app()).regions[0]?.ready).toBe(1)
      expect(readFileSync(join(dir, "agent", "engine-socket"), "utf8")).toBe(socket)
    } finally {
      if (existsSync(`${socket}.gone`)) renameSync(`${socket}.gone`, socket)
      await cluster.close()
    }
    expect(engine.command("ps", "--all", "--quiet")).toBe("")
  })

  it("sends the image to a joined server, which finds its own engine", async () => {
    const [other, [agents, address]] = await Promise.all([anotherEngine(), freePorts(2)])
    const pipeline = ([port]: readonly number[]): string => `version: 1
app: papi
build: { dockerfile: Dockerfile }
run: { health: { path: /notes }, drain: 1s }
test: node smoke.js
regions: [{ name: production, listen: ${port}, servers: [local, web2], compare: none, bake: 0s }]
`
    const cluster = await Cluster.open(1, pipeline, {
      args: ["--engine", engine.socket, "--agents", `127.0.0.1:${agents}`],
    })
    const dir = join(cluster.dir, "web2")
    try {
      cluster.serve()
      const { token, to } = await until("an invitation", () =>
        cluster.call<InvitationView>("POST", "/v1/servers/invitations", { server: "web2" }),
      )
      spawn(
        "bin/immunity",
        ["agent", "join", "--to", to, "--address", `127.0.0.1:${address}`, "--dir", dir],
        {
          env: { ...process.env, IMMUNITY_JOIN_TOKEN: token, DOCKER_HOST: `unix://${other.socket}` },
          stdio: "ignore",
        },
      )
      const commit = cluster.commit("a", "none", {
        ...files(engine.base.slice(7), "a"),
        "package.json": "{}",
      })
      await cluster.add()
      await cluster.climb(commit, "succeeded")

      const instances = await cluster.call<readonly InstanceView[]>("GET", "/v1/apps/papi/servers")
      const remote = instances.find(({ server }) => server === "web2")
      expect(await (await fetch(`http://${remote?.address}/notes`)).text()).toBe("a: ")
    } finally {
      await shutdownAgent(join(dir, "agent.sock"), AbortSignal.timeout(slowMinute)).catch(() => undefined)
      await cluster.close()
      await other.close()
    }
  })
})
