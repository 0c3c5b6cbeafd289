import { setTimeout } from "node:timers/promises"
import { afterAll, describe, expect, it, onTestFinished } from "vitest"
import { slowMinute } from "../../src/testing/wait.ts"
import { Cluster } from "../support/cluster.ts"
import { realEngine } from "../support/engine.ts"
import { commandLineOf } from "../support/for-tests.ts"

/** On a busy machine, the expected pause would need an acceptance. */
const pipeline = (start: string, production?: number) => `version: 1
app: papi
${start}
release: { run: node server.js migrate, copy: { bridge: true } }
run: { health: { path: /, every: 200ms, healthy: 1 }, drain: 2m, data: data }
accept: [migration pause]
regions:
  - { name: production, listen: ${production}, size: 2, canary: 50%, compare: none, pause: 2s, bake: 0s }
`

/** Each release names all of its columns, as an ORM does. `changes` are the migrations after the first. */
const guestbook = (columns: Readonly<Record<string, string>>, changes: readonly string[]) => `
const db = new (require("node:sqlite").DatabaseSync)("data/app.db", { timeout: 60000 })
const migrations = ${JSON.stringify(["PRAGMA journal_mode = WAL; CREATE TABLE entries (id integer PRIMARY KEY, note text, old text)", ...changes])}
process.on("SIGTERM", () => process.exit(0))
if (process.argv[2]) {
  for (const sql of migrations.slice(db.prepare("PRAGMA user_version").get().user_version)) db.exec(sql)
  db.exec("PRAGMA user_version = " + migrations.length)
} else require("node:http").createServer((request, response) => {
  if (request.url === "/events") return response.writeHead(200, { "content-type": "text/event-stream" }).write(":\\n\\n")
  try {
    if (request.method === "POST") db.exec("INSERT INTO entries (${Object.keys(columns)}) VALUES (${Object.values(columns)})")
    response.end(JSON.stringify(db.prepare("SELECT count(*) AS rows FROM entries").get()))
  } catch (error) {
    response.writeHead(500).end(error.message)
  }
}).listen(process.env.PORT)
`

const addRequired = `BEGIN; CREATE TABLE new (id integer PRIMARY KEY, note text, old text, done bool NOT NULL);
  INSERT INTO new SELECT *, 0 FROM entries; DROP TABLE entries; ALTER TABLE new RENAME TO entries; COMMIT`

const engine = await realEngine()
afterAll(() => engine?.close())

describe.skipIf(!engine).for([
  { kind: "processes", start: "start: node server.js" },
  { kind: "containers", start: "build: { dockerfile: Dockerfile }" },
])("changes of the schema, with $kind", ({ start }) => {
  if (!engine) return

  it("fail no write through a bridge, its rollback and a cutover", { timeout: 15 * slowMinute }, async () => {
    const cluster = await Cluster.open(1, ([port]) => pipeline(start, port), {
      args: ["--engine", engine.socket],
    })
    onTestFinished(async () => void (await cluster.close()))
    const immunity = commandLineOf(cluster)
    const site = `http://127.0.0.1:${cluster.ports[1]}`
    const commit = (columns: Readonly<Record<string, string>>, ...changes: string[]) =>
      cluster.commit("Change the guestbook", "none", {
        "server.js": guestbook(columns, changes),
        "package.json": "{}",
        Dockerfile: `FROM ${engine.base.slice(7)}\nCOPY server.js ./\nCMD ["node", "server.js"]\n`,
      })
    cluster.serve()
    const first = commit({ note: "'a'", old: "NULL" })
    await cluster.add()
    await cluster.climb(first, "succeeded")

    const responses: Promise<string>[] = []
    const end = new AbortController()
    onTestFinished(() => end.abort())
    const writing = (async () => {
      for (; !end.signal.aborted; await setTimeout(200))
        responses.push(
          fetch(site, { method: "POST" }).then(async (one) => (one.ok ? "saved" : await one.text()), String),
        )
    })()
    // With the drain time above, an open stream would outlast the requests that wait.
    const stream = await fetch(`${site}/events`)

    const bridged = commit({ note: "'b'", old: "NULL", done: "1" }, addRequired)
    await cluster.climb(bridged, "succeeded")
    await stream.body?.cancel().catch(() => undefined)
    expect((await immunity("why", "papi#2")).stdout).toContain('ALTER COLUMN "done" SET DEFAULT 0')
    expect(await immunity("rollback", "papi", "--reason", "to see", "--yes")).toMatchObject({ code: 0 })
    await expect.poll(async () => (await cluster.app()).regions[0]?.serving?.commit).toBe(first.slice(0, 7))
    await immunity("lock", "release", "papi", "--reason", "seen", "--yes")

    const dropping = commit({ note: "'c'", done: "1" }, addRequired, "ALTER TABLE entries DROP COLUMN old")
    await expect.poll(async () => (await cluster.app()).word, { timeout: 4 * slowMinute }).toBe("Halted")
    const { stdout } = await immunity("status", "papi")
    expect(stdout).toContain("production is cut over")
    const [rollout = ""] = /papi#\d+/.exec(stdout) ?? []
    await immunity("accept", rollout, "migration breaks entries.old", "--reason", "unused", "--yes")
    await cluster.climb(dropping, "succeeded")
    expect((await immunity("rollback", "papi", "--reason", "to see", "--yes")).stderr).toContain(
      "fix forward",
    )

    end.abort()
    await writing
    expect(new Set(await Promise.all(responses))).toEqual(new Set(["saved"]))
    expect(await (await fetch(site)).json()).toEqual({ rows: responses.length })
  })
})
