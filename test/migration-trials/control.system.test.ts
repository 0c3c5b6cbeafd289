import { mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { beforeAll, describe, expect, it } from "vitest"
import type { MigrationSummary } from "../../src/core/model/migration-trial.ts"
import { pathOf } from "../../src/data/services/programs.ts"
import { sharedFolder } from "../../src/testing/folders.ts"
import type { DataServer } from "../support/data-server.ts"
import { postgresBin } from "../support/postgres.ts"
import { type Engine, type Shop, shopsForTests } from "../support/shop-databases.ts"

const shops = shopsForTests()
const folder = sharedFolder()
let folders = 0
const newFolder = () => join(folder, String(folders++))
const entries = ({ findings }: MigrationSummary) => findings.map(({ entry }) => entry)
const nothingToMigrate = { compatibility: "unchanged", findings: [], changes: [], gaps: [] }

describe.skipIf(!postgresBin).each<Engine>(["sqlite", "postgresql"])("a seed on %s", (engine) => {
  const id = engine === "sqlite" ? "integer PRIMARY KEY AUTOINCREMENT" : "serial PRIMARY KEY"
  const seed = (...names: readonly string[]) =>
    `DELETE FROM plans; INSERT INTO plans (name, stamp) VALUES ${names.map((name) => `('${name}', random())`)};`
  let shop: Shop
  beforeAll(async () => {
    shop = await shops.open(engine, newFolder())
    shop.sql(`CREATE TABLE plans (id ${id}, name text UNIQUE, stamp text); ${seed("free", "team", "firm")}
      CREATE TABLE starts (name text, stamp text); INSERT INTO starts VALUES ('web', '1')`)
  })
  const trial = async (previous: string, next: string) =>
    shop.server.trial(next, { control: await shop.server.instance(previous) })

  it("is no migration if the previous release runs it too", async () => {
    const start = `${seed("free", "team", "firm")} UPDATE users SET phone = random() WHERE id = 1; UPDATE starts SET stamp = random()`
    expect(await trial(start, start)).toMatchObject(nothingToMigrate)
  })

  it("is no migration if it only moves a counter", async () => {
    const start = "INSERT INTO plans (name) VALUES ('free') ON CONFLICT DO NOTHING"
    expect(await trial(start, start)).toMatchObject(nothingToMigrate)
  })

  it("leaves a migration beside it compatible", async () => {
    const start = seed("free", "team", "firm")
    expect(await trial(start, `ALTER TABLE plans ADD COLUMN price integer; ${start}`)).toMatchObject({
      compatibility: "compatible",
      changes: ["adds plans.price"],
    })
  })

  it("is halted if it no longer puts a row back", async () => {
    expect(entries(await trial(seed("free", "team", "firm"), seed("free", "team")))).toEqual([
      "migration data plans",
    ])
  })

  it("is halted if it deletes as many rows as before, but others", async () => {
    const summary = await trial(
      "DELETE FROM orders WHERE id <= 5",
      "DELETE FROM orders WHERE id BETWEEN 2 AND 6",
    )
    expect(entries(summary)).toEqual(["migration data orders"])
  })

  it("is halted if it empties the values that the previous release only changes, or a further column", async () => {
    const routine =
      "UPDATE orders SET price = price + 1 WHERE id <= 5; UPDATE users SET phone = random() WHERE id = 1"
    const changed = `${routine}; UPDATE orders SET note = '' WHERE id <= 5; UPDATE users SET phone = NULL WHERE id = 1`
    shop.sql("UPDATE users SET phone = '1' WHERE id = 1")
    expect(entries(await trial(routine, changed))).toEqual([
      "migration data orders.note",
      "migration data users.phone",
    ])
  })

  it("never excuses a change of the schema", async () => {
    const start = "ALTER TABLE orders DROP COLUMN note"
    expect(entries(await trial(start, start))).toContain("migration data orders.note")
  })

  it("is not excused by a control that fails", async () => {
    const start = "DELETE FROM orders WHERE id <= 5"
    const control = await shop.server.instance(start, "node migrate.js && false")
    expect(entries(await shop.server.trial(start, { control }))).toEqual(["migration data orders"])
  })

  it("gets a copy for its control that lacks the writes made meanwhile", async () => {
    const start = "UPDATE orders SET price = price + 1 WHERE id = (SELECT max(id) FROM orders)"
    const pending = trial(start, start)
    await expect
      .poll(() => shop.server.progress.at(-1), { interval: 1, timeout: 60_000 })
      .toMatch(/^Running the previous release command/)
    shop.sql("INSERT INTO orders (id, user_id, note, price) VALUES (1000, 1, 'new', 1)")
    expect(await pending).toMatchObject(nothingToMigrate)
  })
})

it.skipIf(!pathOf("redis"))(
  "a start that calls Redis is no migration if the previous one does too",
  async () => {
    const { server } = await shops.open("sqlite", newFolder())
    server.variables = { REDIS_URL: "redis://127.0.0.1:6379" }
    const instance = await server.instance("", 'redis-cli -e -u "$REDIS_URL" ping')
    const gaps = ["its effect on Redis was not tried"]
    expect(await server.trial("", { instance, control: instance })).toMatchObject({
      compatibility: "unchanged",
      gaps,
    })
    const control = await server.instance("", "true")
    expect(await server.trial("", { instance, control })).toMatchObject({ compatibility: "unknown", gaps })
  },
)

describe("the files of a start", () => {
  async function serverWith(files: Readonly<Record<string, string>>): Promise<DataServer> {
    const { server } = await shops.open("sqlite", newFolder())
    for (const [name, content] of Object.entries(files)) {
      const path = join(server.file, "..", name)
      mkdirSync(dirname(path), { recursive: true })
      writeFileSync(path, content)
    }
    return server
  }
  const trial = async (server: DataServer, previous: string, next: string) =>
    server.trial("", {
      instance: await server.instance("", next),
      control: await server.instance("", previous),
    })
  const doubted = { compatibility: "unknown", gaps: [expect.stringContaining("other file")] }

  const collect = (color: string) =>
    `mkdir -p data/static && echo ${color} >data/static/site.css && echo ${color} >data/static/site.${color}.css`
  /** Loads the store if there is one, and saves it with the time of the start. */
  const load = (conversion = "", to = "store.json") => `node -e '
    const store = fs.existsSync("data/store.json") ? JSON.parse(fs.readFileSync("data/store.json")) : { notes: [] }
    ${conversion}
    fs.writeFileSync("data/${to}", JSON.stringify({ ...store, startedAt: Date.now() }))'`
  const toObjects = "store.notes = store.notes.map((text) => ({ text }))"
  const largeStore = JSON.stringify({
    notes: Array.from({ length: 50_000 }, (_, at) => `note number ${at}`),
    startedAt: 1,
  })

  it("are no migration if they are logs, or static files that differ between the releases", async () => {
    const server = await serverWith({
      "static/site.css": "teal\n",
      "static/site.teal.css": "teal\n",
      log: "1\n",
    })
    const logs = "date +%N >>data/log && date >data/start-$(date +%N).log"
    const next = `rm -f data/static/* && ${collect("navy")} && ${logs}`
    expect(await trial(server, `${collect("teal")} && ${logs}`, next)).toMatchObject(nothingToMigrate)
    expect(readFileSync(join(server.file, "../static/site.css"), "utf8")).toBe("teal\n")
  })

  it("are no migration if both releases only load and save a large store", async () => {
    expect(await trial(await serverWith({ "store.json": largeStore }), load(), load())).toMatchObject(
      nothingToMigrate,
    )
  })

  it.each([
    ["converts a large store", load(toObjects)],
    ["converts a large store into another file", load(toObjects, "store-2.json")],
    ["resets a large store", `echo '{"notes":[]}' >data/store.json`],
    ["removes a large store", "rm -f data/store.json"],
  ])("are a migration if the new release %s", async (_, next) => {
    expect(await trial(await serverWith({ "store.json": largeStore }), load(), next)).toMatchObject(doubted)
  })

  it("are a migration if both releases rewrite one that is too large to copy, but not if both append to it", async () => {
    const server = await serverWith({})
    writeFileSync(join(server.file, "../huge"), Buffer.alloc(129 * 1024 ** 2, "x"))
    expect(await trial(server, "echo 1 >>data/huge", "echo 2 >>data/huge")).toMatchObject(nothingToMigrate)
    expect(await trial(server, "echo 1 >data/huge", "echo 1 >data/huge")).toMatchObject(doubted)
  })

  it("raise no doubt if they are more uploads than are copied, and nothing uses them", async () => {
    const uploads = Array.from({ length: 2_100 }, (_, at) => [`uploads/${at}.png`, "x".repeat(512)])
    expect(await trial(await serverWith(Object.fromEntries(uploads)), "true", "true")).toMatchObject(
      nothingToMigrate,
    )
  })
})

describe.skipIf(!postgresBin).each<Engine>(["sqlite", "postgresql"])(
  "the previous release on %s",
  (engine) => {
    const serve = `node -e 'http.createServer((_, response) => response.end()).listen(process.env.PORT)'`
    const addColumn = "ALTER TABLE orders ADD COLUMN gift text"
    let server: DataServer
    beforeAll(async () => {
      server = (await shops.open(engine, newFolder())).server
    })

    it.each([
      ["starts", `exec ${serve}`, undefined],
      ["refuses to start", "false", "fails"],
      ["drops the new column", `node migrate.js && exec ${serve}`, "changes-schema"],
      [
        "drops the new column once it listens",
        `(sleep 1; node migrate.js) & exec ${serve}`,
        "changes-schema",
      ],
    ])("%s after a migration", async (_, start, unsafeStart) => {
      const instance = await server.instance("ALTER TABLE orders DROP COLUMN gift", start)
      const health = { path: "/", every: 500, timeout: 5_000, healthy: 1, unhealthy: 1 }
      const summary = await server.trial(addColumn, {
        previous: { ...instance, run: { ...instance.run, health } },
      })
      expect([summary.compatibility, summary.unsafeStart]).toEqual(["compatible", unsafeStart])
    })
  },
)
