import { execFileSync } from "node:child_process"
import { globSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { expect, it, onTestFinished } from "vitest"
import { slowMinute } from "../../src/testing/wait.ts"
import { freePorts } from "../../src/tools/demo/free-ports.ts"
import type { Diagnosis } from "../../src/tools/doctor/diagnosis.ts"
import { Cluster } from "../support/cluster.ts"
import { commandLineOf } from "../support/for-tests.ts"
import { PostgresServer, postgresBin } from "../support/postgres.ts"
import { immunity as run } from "../support/run.ts"

const password = "n0t-in-any-l0g"

const pipeline = (port: number | undefined, release = "") => `version: 1
app: papi
start: node server.js
${release}
run: { health: { path: /healthz, every: 200ms, healthy: 1 }, drain: 1s, config: env }
regions:
  - { name: production, listen: ${port}, size: 1, compare: none, bake: 0s }
`

it.skipIf(!postgresBin)(
  "missing protection is reported until its fix, and a wipe waits meanwhile",
  { timeout: 8 * slowMinute },
  async () => {
    const [port = 0] = await freePorts(1)
    const postgres = new PostgresServer(postgresBin ?? "", { host: "127.0.0.1", port })
    onTestFinished(() => postgres.close())
    await postgres.start()
    await postgres.query('CREATE ROLE "shop@corp" LOGIN')
    await postgres.query('CREATE DATABASE shop OWNER "shop@corp"')
    const url = `postgres://127.0.0.1:${port}/shop?user=shop@corp&password=${password}`
    const sql = (text: string) => execFileSync("psql", ["-XAtc", text, url], { encoding: "utf8" }).trim()
    sql("CREATE TABLE orders AS SELECT generate_series(1, 50) AS id")

    const cluster = await Cluster.open(1, ([listen]) => pipeline(listen))
    onTestFinished(async () => expect(await cluster.close()).toEqual([]))
    const [immunity, dir] = [commandLineOf(cluster), join(cluster.dir, "server")]
    const doctor = async () => {
      const { code, stdout } = await immunity("doctor", "--dir", dir, "--json")
      return { code, ...(JSON.parse(stdout) as Diagnosis[]).find(({ about }) => about === "papi") }
    }
    const state = (word: string) =>
      cluster.until(word, async () => [await cluster.app()].find((app) => app.word === word), 2 * slowMinute)
    cluster.serve()
    const first = cluster.commit("Open", "none")
    await cluster.add()
    await cluster.climb(first, "succeeded")
    const env = { IMMUNITY_SERVER: cluster.url, IMMUNITY_DIR: dir }
    await run(["config", "set", "papi", "--secret", "DATABASE_URL", "--reason", "x", "--yes"], env, url)
    await cluster.until("the address", async () => (await cluster.rollout(2)).summary.endedAt, slowMinute)

    sql(
      "ALTER TABLE orders ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY; CREATE POLICY everyone ON orders USING (true)",
    )
    const wipe = `release: { run: 'psql "$DATABASE_URL" -c "DELETE FROM orders"', copy: true }`
    cluster.commit("Wipe", "none", { "immunity.yaml": pipeline(cluster.ports[1], wipe) })
    expect((await state("Halted")).todo).toContain("'migration unprotected'")
    await immunity("halt", "papi#3", "--reason", "x", "--yes")
    expect(await doctor()).toMatchObject({
      ...{ code: 1, state: "problem", next: expect.stringContaining("Remove the cause") },
      says: expect.stringMatching(/row security hides rows of orders .* BYPASSRLS/),
    })
    expect([(await cluster.app()).word, sql("SELECT count(*) FROM orders")]).toEqual(["Unprotected", "50"])

    sql("ALTER TABLE orders NO FORCE ROW LEVEL SECURITY")
    expect(await doctor()).toMatchObject({ state: "well" })
    await postgres.kill()
    expect(await doctor()).toMatchObject({
      state: "unknown",
      says: expect.stringContaining("did not respond"),
    })
    expect((await cluster.app()).problems).toEqual([])

    const audit = (await immunity("audit", "export", "papi")).stdout
    expect(audit).toContain("row security hides rows")
    const files = globSync(["*.log", "immunity.db*", "agent/*.log", "agent/{logs,jobs}/*"], { cwd: dir })
    const written = { audit, timeline: JSON.stringify(await cluster.timeline()) }
    const texts = [
      ...Object.entries(written),
      ...files.map((name) => [name, readFileSync(join(dir, name), "latin1")]),
    ]
    expect(files).toEqual(
      expect.arrayContaining(["serve.log", "immunity.db", expect.stringContaining("papi-trial-r3")]),
    )
    expect(texts.flatMap(([name, text]) => (text?.includes(password) ? name : []))).toEqual([])
  },
)
