import { readFileSync } from "node:fs"
import { join } from "node:path"
import { afterAll, describe, expect, it, vi } from "vitest"
import { slowMinute } from "../../src/testing/wait.ts"
import { Cluster } from "../support/cluster.ts"
import { realEngine } from "../support/engine.ts"
import { immunity } from "../support/run.ts"

vi.setConfig({ testTimeout: 6 * slowMinute })

const pipeline = ([production]: readonly number[]): string => `version: 1
app: papi
start: node server.js
run: { health: { path: /healthz, every: 200ms, healthy: 1 }, drain: 1s, data: data }
metrics:
  sources: { pages: { type: scrape, port: METRICS_PORT } }
  list: { queue: { source: pages, query: queue_length, max: 100 } }
regions:
  - { name: production, listen: ${production}, compare: none, bake: 0s }
`

/** A program that saves the name of its release at the start and returns all saved names. */
const server = (release: string) => `
const fs = require("fs")
const { HOST, PORT, METRICS_PORT } = process.env
process.on("SIGTERM", () => process.exit(0))
if (!fs.existsSync("data/${release}")) fs.writeFileSync("data/${release}", "")
const names = (_, answer) => answer.end(fs.readdirSync("data").join(" "))
require("http").createServer(names).listen(PORT, HOST)
require("http").createServer((_, answer) => answer.end("queue_length 7\\n")).listen(METRICS_PORT, HOST)
`

const engine = await realEngine()
afterAll(() => engine?.close())

describe.skipIf(!engine)("an application in containers", () => {
  if (!engine) return

  it("finds what earlier releases wrote into its data folder, and shows metrics at a port of their own", async () => {
    const cluster = await Cluster.open(1, pipeline, {
      args: ["--compute", "docker", "--engine", engine.socket],
    })
    try {
      cluster.serve()
      const Dockerfile = `FROM ${engine.base.slice(7)}\nWORKDIR /app\nCOPY server.js ./\n`
      const release = (name: string) =>
        cluster.commit(name, "none", { "server.js": server(name), "package.json": "{}", Dockerfile })
      const serves = (names: string) =>
        cluster.until(
          names,
          async () => {
            const response = await fetch(`http://127.0.0.1:${cluster.ports[1]}/`)
            return (await response.text()) === names || undefined
          },
          2 * slowMinute,
        )
      release("first")
      await cluster.add()
      await serves("first")
      release("second")
      await serves("first second")
      const on = { IMMUNITY_SERVER: cluster.url, IMMUNITY_DIR: join(cluster.dir, "server") }
      const metrics = await immunity(["metrics", "check", "papi"], on)
      expect(metrics.stdout).toMatch(/- queue +7/)
      expect((await immunity(["drift", "papi", "--exit-code"], on)).code).toBe(0)
      const kept = join(cluster.dir, "server", "agent", "data", "papi", "production", "data")
      expect(readFileSync(join(kept, "first"), "utf8")).toBe("")
    } finally {
      await cluster.close()
    }
  })
})
