import { readFileSync } from "node:fs"
import type { InstanceView } from "../../src/api/contract/views.ts"
import { sleep } from "../../src/testing/wait.ts"
import { Cluster } from "../../test/support/cluster.ts"
import type { Direct } from "./direct.ts"
import { patience, phase, type Runtime } from "./trial.ts"
import { Users } from "./users.ts"

export type Operation = {
  readonly operation: string
  /** From the API request until every new instance has responded through the router. */
  readonly seconds: number
  /** The seconds that as many instances need to start without Immunity, under the same load. */
  readonly startUp: number
  readonly overhead: number
  readonly failed: number
  readonly requests: number
  readonly passed: boolean
}

const maxOverheadSeconds = 3
const size = 2

/** Rolls back to a release that no longer runs, then doubles the instances. Health checks are the defaults. */
export async function measureOperations(
  files: number,
  startMs: number,
  runtime: Runtime,
  direct: Direct,
): Promise<readonly Operation[]> {
  const args = runtime ? ["--compute", "docker", "--engine", runtime.socket] : []
  const cluster = await Cluster.open(1, ([port = 0]) => pipeline(files, startMs, port), { args })
  try {
    const first = await releaseTwice(cluster, runtime)
    const measure = async (operation: string, body: object, instances: number): Promise<Operation> => {
      const users = new Users(cluster.ports[1] ?? 0)
      try {
        const startUpMs = await direct.start(size).finally(direct.stop)
        const requestedAt = Date.now()
        await cluster.call("POST", `/v1/apps/papi/${operation}`, { reason: "benchmark", ...body })
        const doneAt = await cluster.until(operation, async () => servedAt(users, first, instances), patience)
        await sleep(3_000)
        const overhead = inSeconds(doneAt - requestedAt - startUpMs)
        const failed = users.responses.filter(({ ok }) => !ok).length
        return {
          operation,
          seconds: inSeconds(doneAt - requestedAt),
          startUp: inSeconds(startUpMs),
          overhead,
          failed,
          requests: users.responses.length,
          passed: overhead <= maxOverheadSeconds && failed === 0,
        }
      } finally {
        await users.leave()
      }
    }
    const rollback = await measure("rollback", { to: first }, size)
    await untilOnePool(cluster)
    return [rollback, await measure("scale", { sizes: { web: 2 * size } }, 2 * size)]
  } finally {
    for (const name of await cluster.close()) process.stderr.write(`left behind: ${name}\n`)
  }
}

/** Returns the first commit, once its instances are gone. */
async function releaseTwice(cluster: Cluster, runtime: Runtime): Promise<string> {
  const server = readFileSync(`${cluster.repository}/server.js`, "utf8")
  const first = cluster.commit("first version", "none", {
    "server.js": server.replace('"x-release"', '"x-instance": process.env.IMMUNITY_INSTANCE, $&'),
    "install.cjs": install,
    ...(runtime && { Dockerfile: `FROM ${runtime.base}\nWORKDIR /app\nCOPY . .\n` }),
  })
  cluster.serve()
  await cluster.add()
  await cluster.until("the first version", () => phase(cluster, 1, ["succeeded"]), patience)
  cluster.commit("second version", "none")
  await cluster.until("the second version", () => phase(cluster, 2, ["succeeded"]), patience)
  await untilOnePool(cluster)
  return first
}

const untilOnePool = (cluster: Cluster): Promise<true> =>
  cluster.until(
    "the previous pool to stop",
    async () =>
      (await cluster.call<readonly InstanceView[]>("GET", "/v1/apps/papi/servers")).length === size ||
      undefined,
    patience,
  )

/** The time by which `count` different instances of a release had responded. */
function servedAt({ responses }: Users, commit: string, count: number): number | undefined {
  const seen = new Set<string | undefined>()
  return responses.find(({ release, instance }) => release === commit && seen.add(instance).size === count)
    ?.at
}

const inSeconds = (ms: number): number => Math.round(ms / 10) / 100

/** Imitates a package install: distinct files of 20 kB, ten per folder. */
const install = `const { mkdirSync, writeFileSync } = require("node:fs")
for (let i = 0; i < Number(process.argv[2]); i++) {
  const folder = "node_modules/package-" + Math.floor(i / 10)
  mkdirSync(folder, { recursive: true })
  writeFileSync(folder + "/" + i + ".js", Buffer.alloc(20000, i + ";"))
}
`

const pipeline = (files: number, startMs: number, port: number): string => `version: 1
app: papi
build: { command: node install.cjs ${files} }
start: node server.js
run: { keepFor: 0s, drain: 1s, env: { START_MS: "${startMs}" } }
regions:
  - { name: prod, listen: ${port}, size: ${size}, traffic: none, strategy: blue-green, bake: 0s }
metrics: none
`
