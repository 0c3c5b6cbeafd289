import { globSync } from "node:fs"
import { join } from "node:path"
import { describe, expect, it, onTestFinished } from "vitest"
import type { SnapshotsView } from "../../src/api/contract/views.ts"
import { slowMinute } from "../../src/testing/wait.ts"
import { flawsOf, noBrowser, openBrowser } from "../support/browser.ts"
import { clusterForTests, commandLineOf, stopAtFirstFailure } from "../support/for-tests.ts"

let site = ""
const cluster = await clusterForTests(1, ([port]) => {
  site = `http://127.0.0.1:${port}`
  return `version: 1
app: papi
start: node server.js
release: { run: node server.js migrate, copy: { bridge: true } }
run: { health: { path: /, every: 200ms, healthy: 1 }, drain: 1s, data: data }
explore: { steps: 20 }
accept: [migration pause]
regions:
  - { name: production, listen: ${port}, compare: none, bake: 0s }
`
})
const immunity = commandLineOf(cluster)

const guestbook = (migrations: readonly string[]) => `
import { createServer } from "node:http"
import { DatabaseSync } from "node:sqlite"
import { text } from "node:stream/consumers"
const db = new DatabaseSync("data/app.db", { timeout: 60000 })
const migrations = ${JSON.stringify(["CREATE TABLE entries (id integer PRIMARY KEY, note text)", ...migrations])}
if (process.argv[2]) {
  for (const sql of migrations.slice(db.prepare("PRAGMA user_version").get().user_version)) db.exec(sql)
  db.exec("PRAGMA user_version = " + migrations.length)
} else createServer(async (request, response) => {
  try {
    if (request.method === "POST") {
      db.prepare("INSERT INTO entries (note) VALUES (?)").run(new URLSearchParams(await text(request)).get("note"))
      return response.writeHead(303, { location: "/" }).end()
    }
    const notes = db.prepare("SELECT note FROM entries").all().map(({ note }) => "<li>" + note.replaceAll("<", "&lt;"))
    response.setHeader("content-type", "text/html; charset=utf-8")
    response.end('<h1>Guestbook</h1><form method="post"><label>Note <input name="note"></label><button>Sign</button></form><ul>' + notes.join(""))
  } catch {
    response.writeHead(500).end()
  }
}).listen(process.env.PORT)
`
const commit = (subject: string, ...migrations: string[]) =>
  cluster.commit(subject, "none", { "server.js": guestbook(migrations) })
const sign = (note: string) => fetch(site, { method: "POST", body: new URLSearchParams({ note }) })
const notes = async () => (await (await fetch(site)).text()).split("<li>").slice(1)
const snapshots = () => cluster.call<SnapshotsView>("GET", "/v1/apps/papi/snapshots")
const halted = (number: number) =>
  cluster.until(
    "the halt",
    async () => {
      const view = await cluster.rollout(number)
      return view.summary.word === "Halted" || view.summary.endedAt ? view : undefined
    },
    6 * slowMinute,
  )

describe.skipIf(noBrowser)("a destructive migration", () => {
  stopAtFirstFailure()
  let [first, destructive] = ["", ""]

  it("is halted before it touches the data, and shown on the rollout's page without a value", async () => {
    cluster.serve()
    first = commit("Open the guestbook")
    await cluster.add()
    await cluster.climb(first, "succeeded")
    for (const note of ["secret one", "secret two"]) await sign(note)

    destructive = commit("Tidy the notes", "UPDATE entries SET note = ''")
    const view = await halted(2)
    expect(view.summary.sentence).toContain("its migration would empty entries.note in 2 of 2 rows")
    expect(await notes()).toEqual(["secret one", "secret two"])
    const log = await immunity("logs", view.migrationTrial?.job ?? "")
    expect(log.stdout).toContain("would empty entries.note")
    const browser = await openBrowser()
    onTestFinished(() => browser.close())
    const page = await browser.newPage()
    await page.goto(`${cluster.url}/a/papi/r/2`)
    expect(await page.locator("main").innerText()).toContain("migration data entries.note")
    expect(await flawsOf(page)).toEqual([])
    expect(JSON.stringify([view, log, await page.content()])).not.toMatch(/secret (one|two)/)
  })

  it("runs after a snapshot once it is accepted", async () => {
    await immunity(
      "responses",
      "accept",
      "papi#2",
      "migration data entries.note",
      "--reason",
      "intended",
      "--yes",
    )
    await cluster.climb(destructive, "succeeded")
    expect(await notes()).toEqual(["", ""])
    expect((await immunity("snapshot", "list", "papi")).stdout).toContain(
      "before the migration of rollout 2  data/app.db",
    )
  })

  it("is not undone without a confirmation, which names the writes that would be lost", async () => {
    const id = (await snapshots()).snapshots[0]?.id ?? ""
    const asked = await immunity("snapshot", "restore", "papi", id, "--in-place")
    expect(asked).toMatchObject({
      code: 2,
      stderr: expect.stringMatching(/every write to data\/app.db in production since .* is lost/),
    })
    const beside = await immunity("snapshot", "restore", "papi", id, "--yes")
    expect(beside).toMatchObject({ code: 0, stdout: expect.stringContaining(`app.db.restored-${id}`) })
    expect(await notes()).toEqual(["", ""])
  })

  it("is undone with the release that served the data, even if the agent is killed meanwhile", async () => {
    const id = (await snapshots()).snapshots[0]?.id ?? ""
    const { pid } = await cluster.agent.observe([], AbortSignal.timeout(slowMinute))
    const restoring = immunity("snapshot", "restore", "papi", id, "--in-place", "--yes")
    await expect
      .poll(async () => (await snapshots()).restore?.sentence, { interval: 20 })
      .toContain("is being restored in production")
    process.kill(Number(pid), "SIGKILL")
    expect(await restoring).toMatchObject({
      code: 0,
      stdout: expect.stringContaining("has the data from before the restore"),
    })
    await expect.poll(notes).toEqual(["secret one", "secret two"])
    const { word, regions } = await cluster.app()
    expect([word, regions[0]?.serving?.commit]).toEqual(["Locked", first.slice(0, 7)])
    await expect.poll(() => globSync(join(cluster.dir, "server/agent/copies/*"))).toEqual([])
  })

  it("is halted if only a replay of the previous release shows that it breaks", async () => {
    await immunity("lock", "release", "papi", "1", "--reason", "restored", "--yes")
    const trigger =
      "CREATE TRIGGER needs_author BEFORE INSERT ON entries WHEN new.author ISNULL BEGIN SELECT RAISE(ABORT, 'no author'); END"
    const server = guestbook(["ALTER TABLE entries ADD COLUMN author text", trigger]).replace(
      "(note) VALUES (?)",
      "(note, author) VALUES (?, 'guest')",
    )
    cluster.commit("Require an author", "none", { "server.js": server })
    const { account, migrationTrial } = await halted(4)
    expect(account?.found.map(({ entry }) => entry)).toEqual(["migration replay request /"])
    expect(migrationTrial?.compatibility).toBe("incompatible")
  })

  it("is not halted for a required column whose bridge lets the replay pass, also after its rollback", async () => {
    const rebuild = `CREATE TABLE new (id integer PRIMARY KEY, note text, author text NOT NULL);
      INSERT INTO new SELECT *, 'guest' FROM entries; DROP TABLE entries; ALTER TABLE new RENAME TO entries`
    const ship = (...migrations: string[]) => {
      const server = guestbook(migrations).replace("(note) VALUES (?)", "(note, author) VALUES (?, 'guest')")
      return cluster.climb(cluster.commit("Add an author", "none", { "server.js": server }), "succeeded")
    }
    await ship(rebuild)
    expect((await cluster.rollout(5)).migrationTrial?.compatibility).toBe("compatible")

    await immunity("rollback", "papi", "--reason", "to see", "--yes")
    await immunity("lock", "release", "papi", "--reason", "seen", "--yes")
    await ship(rebuild, "CREATE TABLE authors (name text)")
    expect((await cluster.rollout(6)).migrationTrial?.compatibility).toBe("compatible")
  })
})
