// Real migrations of three frameworks on two databases, under traffic. `--only "Rails on SQLite"` runs one pair.

import { existsSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from "vitest"
import type { RolloutView } from "../../src/api/contract/views.ts"
import { sharedFolder } from "../../src/testing/folders.ts"
import { slowMinute } from "../../src/testing/wait.ts"
import { Traffic } from "../apps/traffic.ts"
import { Cluster } from "../support/cluster.ts"
import { commandLineOf } from "../support/for-tests.ts"
import { inPart } from "../support/part.ts"
import { postgresBin } from "../support/postgres.ts"
import { type Database, openPostgres, openSqlite } from "./databases.ts"
import { django } from "./django.ts"
import type { Change } from "./framework.ts"
import { knex } from "./knex.ts"
import { rails } from "./rails.ts"

const engines = [
  { name: "SQLite", open: openSqlite, isInstalled: true, locked: "data/shop.db" },
  { name: "PostgreSQL", open: openPostgres, isInstalled: postgresBin !== undefined, locked: "orders" },
]

const harmful: readonly (readonly [string, Change, readonly string[]])[] = [
  ["a unique index over duplicates", "unique", ["migration failure"]],
  ["a required column that the old release does not write", "required", ["migration breaks orders.currency"]],
  ["the rename of a column", "rename", ["migration breaks orders.note"]],
  ["an UPDATE without WHERE", "update", ["migration data orders.price"]],
  ["a cascading delete", "cascade", ["migration data orders", "migration data users"]],
]

const series = (count: number) =>
  `WITH RECURSIVE s(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s WHERE i < ${count})`
const addUsers = `${series(20)} INSERT INTO users (email) SELECT 'confidential' || (i % 19) || '@example.com' FROM s`
const addOrders = (count: number) =>
  `${series(count)} INSERT INTO orders (user_id, note, price) SELECT 1 + i % 20, 'confidential ${"x".repeat(100)}' || i, i FROM s`

const emptyFolder = sharedFolder()

for (const framework of inPart([django, rails, knex]))
  for (const engine of engines) {
    const isInstalled = engine.isInstalled && framework.needs.every((file) => existsSync(file))

    describe.skipIf(!isInstalled)(`${framework.name} on ${engine.name}`, () => {
      let cluster: Cluster
      let database: Database
      let traffic: Traffic

      /** Pushes a commit, and returns its rollout once that has halted or ended. */
      async function push(subject: string, files: Record<string, string>, maxLock = "1m") {
        const pipeline = `version: 1
app: papi
start: ${framework.start}
release: { run: ${framework.migrate}, copy: { maxLock: ${maxLock} } }
run: { config: env, data: ${database.url ? "[]" : "data"}, health: { every: 500ms, timeout: 20s, healthy: 1 } }
regions:
  - { name: production, listen: ${cluster.ports[1]}, compare: none, bake: 0s }
`
        cluster.commit(subject, "none", { ...files, "immunity.yaml": pipeline })
        const verdict = async () => {
          const { commits, rollouts } = await cluster.app()
          expect(commits.filter(({ state }) => state === "refused")).toEqual([])
          const mine = rollouts.find((rollout) => rollout.subject === subject)
          return mine && (mine.word === "Halted" || mine.endedAt) ? cluster.rollout(mine.number) : undefined
        }
        const view = await cluster.until(`the verdict on "${subject}"`, verdict, 4 * slowMinute)
        console.info([view.summary.sentence, view.migrationTrial?.sentence, ...findingsOf(view)].join("\n  "))
        return view
      }

      const seededRows = () =>
        Promise.all([
          database.sql("SELECT id, email FROM users ORDER BY id"),
          database.sql("SELECT id, user_id, note, price FROM orders WHERE id <= 200 ORDER BY id"),
        ])

      /** Expects a halt that leaves production as it was, and returns the entries of its findings. */
      async function halt(change: Change, maxLock?: string) {
        const [schema, rows] = [await database.schema(), await seededRows()]
        const view = await push(`Migrate: ${change}`, framework.migration(change), maxLock)
        expect(view.summary.word).toBe("Halted")
        expect([await database.schema(), await seededRows()]).toEqual([schema, rows])
        expect(JSON.stringify(view)).not.toContain("confidential")
        return view.account?.found.map(({ entry }) => entry).toSorted()
      }

      beforeAll(async () => {
        cluster = await Cluster.open(1, () => "", { app: emptyFolder })
        database = await engine.open(cluster.dir)
        framework.vendor?.(cluster.repository)
        cluster.serve()
        await cluster.add()
        if (database.url) {
          const file = join(cluster.dir, ".env")
          writeFileSync(file, `DATABASE_URL=${database.url}\n`)
          const ran = await commandLineOf(cluster)(
            "config",
            "import",
            "papi",
            file,
            "--reason=setup",
            "--yes",
          )
          expect(ran).toMatchObject({ code: 0 })
        }
        expect((await push("Open the shop", framework.sources)).summary.phase).toBe("succeeded")
        // Without a WAL, a large file that is never idle cannot be copied.
        if (!database.url) await database.sql("PRAGMA journal_mode = WAL")
        await database.sql(addUsers)
        await database.sql(addOrders(200))
        traffic = new Traffic(`http://127.0.0.1:${cluster.ports[1]}`, ["/"], true)
      })

      afterEach(async () => {
        await traffic.settle()
        expect(traffic.failures.splice(0)).toEqual([])
      })

      afterAll(async () => {
        await traffic?.stop()
        const leftovers = await cluster.close()
        await database.close()
        expect(leftovers).toEqual([])
      })

      it.for(harmful)("halts %s", async ([, change, entries]) => {
        expect(await halt(change)).toEqual(entries)
      })

      it("halts a long rewrite of a table", async () => {
        await database.sql(addOrders(400_000))
        onTestFinished(async () => {
          await database.sql("DELETE FROM orders WHERE id > 200 AND note LIKE 'confidential%'")
        })
        expect(await halt("rewrite", "100ms")).toContain(`migration lock ${engine.locked}`)
      })

      it("deploys a new column with a backfill, after a snapshot, and loses no write", async () => {
        const rows = await seededRows()
        const view = await push("Migrate: good", framework.migration("good"))
        await traffic.stop()
        console.info(`${traffic.requests} requests, of which ${traffic.writes.length} were writes`)
        expect(view).toMatchObject({
          summary: { phase: "succeeded" },
          migrationTrial: { compatibility: "unknown", snapshot: expect.stringMatching(/^\d{8}-\d{6}/) },
        })
        expect(await seededRows()).toEqual(rows)
        expect(
          await database.sql("SELECT count(*) FROM orders WHERE id <= 200 AND cents = price * 100"),
        ).toBe("200")
        const written = await database.sql("SELECT note FROM orders WHERE note LIKE 'note-%'")
        expect(written.split("\n").toSorted()).toEqual(traffic.writes.toSorted())
      })

      it("finds the previous release compatible with a migration that only adds", async () => {
        traffic = new Traffic(`http://127.0.0.1:${cluster.ports[1]}`, ["/"], false)
        expect(await push("Migrate: additive", framework.additive)).toMatchObject({
          summary: { phase: "succeeded" },
          migrationTrial: { compatibility: "compatible" },
        })
      })
    })
  }

const findingsOf = ({ account }: RolloutView): readonly string[] =>
  account?.found.map(({ entry, because }) => `${entry}: ${because}`) ?? []
