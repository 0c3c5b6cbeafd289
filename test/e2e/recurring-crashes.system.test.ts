import { afterAll, describe, it } from "vitest"
import { pathOf } from "../../src/data/services/programs.ts"
import { sleep, slowMinute } from "../../src/testing/wait.ts"
import { type Described, pipelineFile } from "../../src/tools/init/pipeline-file.ts"
import { Cluster } from "../support/cluster.ts"
import { realEngine } from "../support/engine.ts"

const engine = await realEngine()
afterAll(() => engine?.close())

/** Longer than the uptime after which a crash no longer delays the restart. */
const period = 65_000

const web = `require("http").createServer((_, response) => response.end("ok")).listen(process.env.PORT ?? 80)\n`
const idle = "setInterval(() => {}, 1000)\n"
const crash = `setTimeout(() => { throw new Error("a small mistake") }, ${period})\n`

/** Deploys two releases with the file that `init` writes, and returns the second one's commit. */
async function deploy(cluster: Cluster, first: Record<string, string>, second: Record<string, string>) {
  const good = cluster.commit("Open the shop", "none", { "package.json": "{}", ...first })
  cluster.serve()
  await cluster.add()
  await cluster.climb(good, "succeeded", cluster.plane, 12 * slowMinute)
  return { good: good.slice(0, 7), next: cluster.commit("Change it", "none", second) }
}

const open = (project: Partial<Described>, env = {}) =>
  Cluster.open(
    2,
    ([sandbox = 0, production = 0]) =>
      pipelineFile({
        ...{ app: "papi", start: "node web.cjs", env: {}, health: undefined, test: undefined },
        ...{ config: "env", keepFor: "1h", ports: [sandbox, production], ...project },
      }),
    { env },
  )

async function afterLock(cluster: Cluster) {
  const lock = await cluster.until("a lock", async () => (await cluster.app()).locks[0], 15 * slowMinute)
  const { regions } = await cluster.quiet()
  return { because: lock.because, live: regions.at(-1)?.serving?.commit }
}

describe.concurrent("with the file that init writes and no users", { timeout: 30 * slowMinute }, () => {
  it("a single process that keeps crashing is rolled back", async ({ expect, onTestFinished }) => {
    const cluster = await open({ singleton: { scope: "region", because: "it locks its data" } })
    onTestFinished(async () => void (await cluster.close()), 120_000)
    const { good } = await deploy(cluster, { "web.cjs": web }, { "web.cjs": web + crash })
    expect(await afterLock(cluster)).toEqual({
      because: expect.stringMatching(/its instances crashed in 3 rounds .*a small mistake/),
      live: good,
    })
  })

  it.skipIf(!engine)(
    "a worker container that keeps crashing is rolled back",
    async ({ expect, onTestFinished }) => {
      const cluster = await open(
        {
          start: { dockerfile: "Dockerfile", context: "." },
          processes: [{ name: "worker", start: "node worker.cjs", isSingleton: false }],
        },
        { DOCKER_HOST: `unix://${engine?.socket}` },
      )
      onTestFinished(async () => void (await cluster.close()), 120_000)
      const Dockerfile = `FROM ${engine?.base.slice(7)}\nCOPY *.cjs ./\nEXPOSE 80\nSTOPSIGNAL SIGKILL\nCMD ["node", "web.cjs"]\n`
      const { good } = await deploy(
        cluster,
        { Dockerfile, "web.cjs": web, "worker.cjs": idle },
        { "worker.cjs": idle + crash },
      )
      expect(await afterLock(cluster)).toEqual({
        because: expect.stringMatching(/process worker crashed in 3 rounds/),
        live: good,
      })
    },
  )

  it.skipIf(!pathOf("redis"))(
    "a release that crashes whenever its database restarts stays",
    async ({ expect, onTestFinished }) => {
      const cluster = await open({
        services: [{ name: "redis", variables: [{ name: "REDIS_URL", part: "url" }] }],
      })
      onTestFinished(async () => void (await cluster.close()), 120_000)
      const client = `const { port, password } = new URL(process.env.REDIS_URL)
const socket = require("net").connect(port, "127.0.0.1").resume()
socket.write("AUTH " + decodeURIComponent(password) + "\\r\\n")
socket.on("close", () => { throw new Error("the connection to the database was lost") })
require("http").createServer(({ url }, response) => {
  if (url === "/restart-database") socket.write("SHUTDOWN NOSAVE\\r\\n")
  response.end("ok")
}).listen(process.env.PORT)`
      const { next } = await deploy(cluster, { "web.cjs": web }, { "web.cjs": client })
      await cluster.climb(next, "succeeded", cluster.plane, 12 * slowMinute)
      const crashes = async () =>
        (await cluster.timeline()).filter(({ type }) => type === "instance-crashed").length
      for (let round = 1; round <= 3; round++) {
        await sleep(period)
        const before = await crashes()
        await fetch(`http://127.0.0.1:${cluster.ports[2]}/restart-database`).catch(() => undefined)
        await cluster.until("crashes", async () => (await crashes()) >= before + 2 || undefined, slowMinute)
        await cluster.quiet()
      }
      const { locks, regions } = await cluster.app()
      expect([locks, regions.at(-1)?.serving?.commit]).toEqual([[], next.slice(0, 7)])
    },
  )
})
