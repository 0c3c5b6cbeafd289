import { afterAll, describe, expect, it, onTestFinished } from "vitest"
import type { SnapshotsView } from "../../src/api/contract/views.ts"
import { slowMinute } from "../../src/testing/wait.ts"
import { Cluster } from "../support/cluster.ts"
import { realEngine } from "../support/engine.ts"
import { commandLineOf } from "../support/for-tests.ts"

const pipeline = (start: string, production?: number) => `version: 1
app: papi
${start}
release: { run: node server.js migrate, copy: true }
run: { health: { path: /, every: 200ms, healthy: 1 }, drain: 1s, data: data }
regions:
  - { name: production, listen: ${production}, compare: none, bake: 0s }
`

const guestbook = (migration: string) => `
const db = new (require("node:sqlite").DatabaseSync)("data/app.db", { timeout: 60000 })
process.on("SIGTERM", () => process.exit(0))
if (process.argv[2]) db.exec(${JSON.stringify(`PRAGMA journal_mode = WAL; ${migration}`)})
else require("node:http").createServer((request, response) => {
  if (request.method === "POST") db.prepare("INSERT INTO entries (note) VALUES (?)").run(request.url.slice(1))
  response.end(JSON.stringify(db.prepare("SELECT note FROM entries").all().map(({ note }) => note)))
}).listen(process.env.PORT)
`

const engine = await realEngine()
afterAll(() => engine?.close())

describe.skipIf(!engine).for([
  { compute: "process", start: "build: { dockerfile: Dockerfile }", more: "USER app\nVOLUME /app/data" },
  { compute: "docker", start: "start: node server.js", more: "" },
])("a destructive migration of an image, with --compute $compute", ({ compute, start, more }) => {
  if (!engine) return

  it("is halted, runs once it is accepted, and can be undone", { timeout: 12 * slowMinute }, async () => {
    const cluster = await Cluster.open(1, ([port]) => pipeline(start, port), {
      args: ["--compute", compute, "--engine", engine.socket],
    })
    onTestFinished(async () => void (await cluster.close()))
    const immunity = commandLineOf(cluster)
    const site = `http://127.0.0.1:${cluster.ports[1]}`
    const notes = async () => (await fetch(site)).json()
    const sign = async (note: string) => (await fetch(`${site}/${note}`, { method: "POST" })).json()
    const commit = (subject: string, migration: string) =>
      cluster.commit(subject, "none", {
        "server.js": guestbook(migration),
        "package.json": "{}",
        Dockerfile: `FROM ${engine.base.slice(7)}\nCOPY server.js ./\n${more}\nCMD ["node", "server.js"]\n`,
      })

    cluster.serve()
    const first = commit("Open", "CREATE TABLE IF NOT EXISTS entries (id integer PRIMARY KEY, note text)")
    await cluster.add()
    await cluster.climb(first, "succeeded")
    for (const note of ["one", "two"]) await sign(note)

    const second = commit("Tidy the notes", "UPDATE entries SET note = ''")
    const { summary, migrationTrial } = await cluster.until(
      "the end of the trial",
      async () => {
        const view = await cluster.rollout(2)
        return view.summary.word === "Halted" || view.summary.endedAt ? view : undefined
      },
      4 * slowMinute,
    )
    expect(summary.sentence, migrationTrial?.sentence).toContain(
      "its migration would empty entries.note in 2 of 2 rows",
    )
    expect(await notes()).toEqual(["one", "two"])

    const { stderr } = await immunity("resume", "papi#2", "--reason", "x", "--yes")
    expect(stderr).toContain("run: immunity accept papi#2 'migration data entries.note'")

    // The command's older name must keep working.
    await immunity("responses", "accept", "papi#2", "migration data entries.note", "--reason", "x", "--yes")
    await cluster.climb(second, "succeeded")
    expect(await notes()).toEqual(["", ""])

    const { snapshots } = await cluster.call<SnapshotsView>("GET", "/v1/apps/papi/snapshots")
    const restored = await immunity(
      "snapshot",
      "restore",
      "papi",
      snapshots[0]?.id ?? "",
      "--in-place",
      "--yes",
    )
    expect(restored).toMatchObject({ code: 0 })
    await expect.poll(notes).toEqual(["one", "two"])
    expect(await sign("three")).toEqual(["one", "two", "three"])
  })
})
