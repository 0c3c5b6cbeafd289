// A product with a proxy, a front end, an API and PostgreSQL on a server with 2 GB: the time from a commit to its
// promotion, and the latency beside plain Compose. Run it as root.
import { execFileSync } from "node:child_process"
import { once } from "node:events"
import { cpSync, globSync, readFileSync, writeFileSync } from "node:fs"
import { Agent, get } from "node:http"
import { homedir } from "node:os"
import { join } from "node:path"
import { text } from "node:stream/consumers"
import { megabyte } from "../../src/lib/free-memory.ts"
import { startEngine } from "../../src/tools/containers/own-engine.ts"
import { removeFolder, temporaryFolder } from "../../src/tools/demo/leftovers.ts"
import { standInServers } from "../../test/compose/stand-ins.ts"
import { MemoryCgroup, noMemoryCgroup } from "../../test/small-server/memory-cgroup.ts"
import { Cluster } from "../../test/support/cluster.ts"
import { standInPostgres } from "../../test/support/stand-in-databases.ts"

const [rounds, requestsPerRound] = [10, 200]
const patienceMs = 20 * 60_000
const values = { DB_PASSWORD: "password-of-the-benchmark", SESSION_SECRET: "secret-of-the-benchmark" }

if (noMemoryCgroup) throw new Error(`the limit on memory ${noMemoryCgroup}`)
Object.assign(process.env, { IMMUNITY_OWN_ENGINE: "docker", TMPDIR: "/var/tmp" })
using cgroup = new MemoryCgroup(2_048 * megabyte)
await using cleanup = new AsyncDisposableStack()
const dir = cleanup.adopt(temporaryFolder("immunity-compose-bench"), removeFolder)
// Containers are not children of the engine's process, so it must be told their cgroup.
const inCgroup = [
  "sh",
  "-c",
  `[ "$1" != dockerd ] || set -- "$@" --cgroup-parent "$0"; exec "$@"`,
  cgroup.name,
]
const engine = await startEngine(join(dir, "engine"), [...cgroup.enter, ...inCgroup])
if ("impossible" in engine) throw new Error(engine.impossible)
cleanup.defer(engine.close)
await standInServers(engine.socket)
await standInPostgres(engine.socket, "postgres:15-bookworm")

const product = join(dir, "product")
for (const name of ["shop", "market"])
  cpSync(`test/fixtures/first-server/${name}`, product, { recursive: true })
// Builds have no network here, so the product brings its packages.
for (const path of globSync("node_modules/{pg,pg-*,pgpass,postgres-*,split2,xtend}"))
  cpSync(path, join(product, path), { recursive: true })
writeFileSync(
  join(product, "Dockerfile"),
  'FROM node:24\nWORKDIR /app\nCOPY . .\nCMD ["node", "server.js"]\n',
)
const pipeline = (port: number | undefined): string =>
  `${readFileSync(join(product, "immunity.yaml"), "utf8")}explore: true\n`
    .replace("app: market", "app: papi")
    .replace(/^notify:.*\n/m, "")
    .replace("host: market.example.com", `listen: ${port}`)
    .replace("release:", `run: { env: ${JSON.stringify(values)} }\nrelease:`)
const cluster = await Cluster.open(2, ([port]) => pipeline(port), {
  app: product,
  before: cgroup.enter,
  args: ["--engine", engine.socket],
})
cleanup.defer(async () => void (await cluster.close()))
const [, routerPort = 0, composePort = 0] = cluster.ports
let peak = 0
cleanup.use(setInterval(() => (peak = Math.max(peak, cgroup.used)), 100))

cluster.serve()
const first = cluster.commit("Open", "none")
await cluster.add()
await cluster.climb(first, "succeeded", cluster.plane, patienceMs)
const change = await release("Add a column", {
  "migrations/2-note.sql": "ALTER TABLE orders ADD COLUMN note text;",
})
const memory = { peakMegabytes: Math.round(peak / megabyte), kills: cgroup.kills }

const file = readFileSync(join(product, "compose.yaml"), "utf8")
writeFileSync(join(product, "compose.yaml"), file.replace("80:80", `127.0.0.1:${composePort}:80`))
const compose = (...args: readonly string[]): unknown =>
  execFileSync(join(homedir(), ".cache/immunity/compose/bin/docker-compose"), args, {
    cwd: product,
    env: { ...values, DOCKER_HOST: `unix://${engine.socket}`, DOCKER_BUILDKIT: "0", HOME: dir },
    stdio: "pipe",
  })
compose("up", "--detach", "--build")
compose("run", "--rm", "api", "sh", "-c", "until node migrate.js; do sleep 1; done")
const latency = await compareLatency()
await release("Add a route", {
  "immunity.yaml": pipeline(routerPort).replace(
    "api: instance",
    "api: { role: instance, port: 3000, path: /api }",
  ),
})
console.log(
  JSON.stringify({ change, memory, latency, latencyWithFront: await compareLatency() }, undefined, 2),
)

/** Releases a commit while three requests a second arrive. */
async function release(subject: string, files: Readonly<Record<string, string>>): Promise<object> {
  const statuses: Promise<number>[] = []
  const visit = (): Promise<number> =>
    fetch(`http://127.0.0.1:${routerPort}/orders`).then(
      (response) => response.text().then(() => response.status),
      () => 0,
    )
  const startedAt = performance.now()
  {
    using _ = setInterval(() => statuses.push(visit()), 333)
    await cluster.climb(cluster.commit(subject, "none", files), "succeeded", cluster.plane, patienceMs)
  }
  const failed = (await Promise.all(statuses)).filter((status) => status !== 200).length
  return { seconds: Math.round((performance.now() - startedAt) / 1_000), requests: statuses.length, failed }
}

/** The median time of a request that reads the database, one at a time, in alternating rounds. */
async function compareLatency(): Promise<object> {
  const [agent, times] = [
    new Agent({ keepAlive: true }),
    { compose: [] as number[], immunity: [] as number[] },
  ]
  for (let round = 0; round <= rounds; round++)
    for (const [side, port] of [
      ["compose", composePort],
      ["immunity", routerPort],
    ] as const)
      for (let count = 0; count < requestsPerRound; count++) {
        const startedAt = performance.now()
        const [response] = await once(get({ host: "127.0.0.1", port, path: "/state", agent }), "response")
        const body = await text(response)
        if (response.statusCode !== 200)
          throw new Error(`${side} responded with ${response.statusCode}: ${body}`)
        // The first round only warms up.
        if (round > 0) times[side].push(performance.now() - startedAt)
      }
  agent.destroy()
  const [composeMs = 0, immunityMs = 0] = Object.values(times).map(
    (all) => all.sort((a, b) => a - b)[all.length / 2],
  )
  return { composeMs, immunityMs, ratio: immunityMs / composeMs }
}
