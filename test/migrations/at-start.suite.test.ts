// Two libraries that migrate when the application starts, and whose older release cannot be started afterwards.
import { existsSync } from "node:fs"
import { setTimeout } from "node:timers/promises"
import { afterAll, describe, expect, it, onTestFinished } from "vitest"
import { slowMinute } from "../../src/testing/wait.ts"
import { openSite } from "../compose/site.ts"
import { dockerWithStandIns } from "../compose/stand-ins.ts"
import { openSqlite } from "./databases.ts"
import { knex, modules } from "./knex.ts"

const engine = await dockerWithStandIns()
afterAll(() => engine?.close())

/** `store.js` exports `open`, which migrates and resolves with a function that inserts a row into orders. */
const server = (isBroken: boolean) => `const { text } = require("node:stream/consumers")
process.on("SIGTERM", () => process.exit(0))
require("node:fs").writeFileSync("/static/site.css", "h1 { color: ${isBroken ? "navy" : "teal"} }")
require("./store.js").open().then((insert) => require("node:http").createServer(async (request, response) => {
  if (request.method !== "POST") return response.setHeader("content-type", "text/html").end("<h1>${isBroken ? "second" : "first"}</h1>")
  const note = await text(request)
  if (request.url === "/notes" && ${isBroken}) return response.writeHead(500).end("failed")
  await insert(request.url === "/gifts" ? { note, gift: note } : { note })
  response.writeHead(201).end("saved")
}).listen(8000))
`

const knexMigration = (statement: string) =>
  `exports.up = (knex) => knex.schema.${statement}\nexports.down = async () => {}\n`

const typeOrmStore = (more: string) => `const { DataSource, EntitySchema } = require("typeorm")
const columns = { id: { type: "integer", primary: true, generated: true }, note: { type: "text" }, ${more} }
exports.open = async () => {
  const entities = [new EntitySchema({ name: "orders", columns })]
  const source = new DataSource({ type: "better-sqlite3", database: "/data/shop.db", enableWAL: true, entities, synchronize: true })
  await source.initialize()
  return (row) => source.getRepository("orders").insert(row)
}
`

type Library = {
  readonly name: string
  readonly first: Readonly<Record<string, string>>
  readonly additive: Readonly<Record<string, string>>
  /** What the trial says about a start of the first release after the additive migration. */
  readonly hazard: string
}

const libraries: readonly Library[] = [
  {
    name: "Knex",
    first: {
      "store.js": `const knex = require("knex")({ client: "better-sqlite3", connection: { filename: "/data/shop.db" }, useNullAsDefault: true })
exports.open = () => knex.raw("PRAGMA journal_mode = WAL").then(() => knex.migrate.latest()).then(() => (row) => knex("orders").insert(row))\n`,
      "migrations/1.js": knexMigration('createTable("orders", (t) => (t.increments(), t.text("note")))'),
    },
    additive: { "migrations/2.js": knexMigration('alterTable("orders", (t) => t.text("gift"))') },
    hazard: "failed to start on a copy of the data",
  },
  {
    name: "TypeORM",
    first: { "store.js": typeOrmStore("") },
    additive: { "store.js": typeOrmStore('gift: { type: "text", nullable: true }') },
    hazard: "would change the schema if it started",
  },
]

describe.skipIf(!engine || !existsSync(`${modules}/typeorm`)).for(libraries)(
  "$name",
  ({ first, additive, hazard }) => {
    it("has a bad release rolled back after an additive migration, without an outage or a lost value", {
      timeout: 20 * slowMinute,
    }, async () => {
      if (!engine) return
      const { cluster, site } = await openSite(engine, {
        keys: "compose: { services: { web: { role: instance, port: 8000 } } }\nrelease: { atStart: true, copy: { bridge: true } }",
        region: "compare: none, bake: 0s",
        run: "keep: 0",
        vendor: knex.vendor,
        files: {
          "compose.yml":
            'services:\n  web: { build: ., volumes: ["data:/data", "static:/static"] }\nvolumes: { data: {}, static: {} }\n',
          Dockerfile: 'FROM node:24\nWORKDIR /app\nCOPY . .\nCMD ["node", "server.js"]\n',
          "server.js": server(false),
          ...first,
        },
      })
      const users = new Users(site)
      onTestFinished(() => users.stop())
      await expect.poll(() => users.saved.length, { timeout: slowMinute }).toBeGreaterThan(60)

      // Nobody saves during the rollout, so the fault shows only after the previous release has lost its traffic.
      users.saves = false
      const bad = cluster.commit("Add gifts", "none", { ...additive, "server.js": server(true) })
      await cluster.climb(bad, "succeeded")
      const { migrationTrial } = await cluster.rollout(2)
      expect(migrationTrial).toMatchObject({
        compatibility: "compatible",
        sentence: expect.stringContaining(hazard),
      })
      expect((await fetch(`${site}/gifts`, { method: "POST", body: "a ribbon" })).status).toBe(201)
      users.saves = true

      const isRolledBack = async () => (await cluster.rollout(2)).summary.phase === "rolled-back" || undefined
      await cluster.until("the rollback", isRolledBack, 6 * slowMinute)
      const failed = users.failedSaves
      const saved = users.saved.length
      await expect.poll(() => users.saved.length, { timeout: slowMinute }).toBeGreaterThan(saved + 10)
      await users.stop()
      console.info(`${users.reads} reads, ${users.saved.length} saves and ${failed} failed saves`)

      expect([users.failedReads, users.failedSaves]).toEqual([0, failed])
      expect(await (await fetch(site)).text()).toContain("first")
      const { sql } = await openSqlite(cluster.dir)
      expect(await sql("SELECT gift FROM orders WHERE gift NOTNULL")).toBe("a ribbon")
      const notes = await sql("SELECT note FROM orders WHERE gift ISNULL")
      expect(notes.split("\n").toSorted()).toEqual(users.saved.toSorted())
    })
  },
)

/** Three signed-in users, each of whom opens three pages and then saves a note, once a second. */
class Users {
  saves = true
  reads = 0
  failedReads = 0
  failedSaves = 0
  readonly saved: string[] = []
  #isStopped = false
  readonly #done: Promise<unknown>

  constructor(site: string) {
    this.#done = Promise.all([1, 2, 3].map((user) => this.#use(site, user)))
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    await this.#done
  }

  async #use(site: string, user: number): Promise<void> {
    const headers = { "user-agent": `Mozilla/5.0 ${user}`, cookie: `sessionid=user${user}` }
    const succeeds = (path: string, more: RequestInit = {}) =>
      fetch(site + path, { headers, ...more }).then(
        async (response) => (await response.text()) !== "" && response.ok,
        () => false,
      )
    for (let round = 0; !this.#isStopped; round++) {
      for (let page = 0; page < 3; page++, this.reads++) if (!(await succeeds("/"))) this.failedReads++
      const body = `note-${user}-${round}`
      if (this.saves) {
        if (await succeeds("/notes", { method: "POST", body })) this.saved.push(body)
        else this.failedSaves++
      }
      await setTimeout(1_000)
    }
  }
}
