import { mkdirSync, readFileSync, renameSync, statSync, symlinkSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { beforeAll, describe, expect, it, onTestFinished } from "vitest"
import type { MigrationSummary } from "../../src/core/model/migration-trial.ts"
import { sharedFolder } from "../../src/testing/folders.ts"
import { DataServer } from "../support/data-server.ts"
import { pgbouncer, poolerOf } from "../support/pgbouncer.ts"
import { postgresBin } from "../support/postgres.ts"
import { type Engine, manyEvents, type Shop, shopsForTests } from "../support/shop-databases.ts"

const shops = shopsForTests()
const folder = sharedFolder()
let folders = 0
const newFolder = () => join(folder, String(folders++))
const reasons = ({ findings }: MigrationSummary) =>
  findings.map(({ entry, because }) => `${entry}: ${because}`)

const rebuild = (columns: string, values: string) =>
  `CREATE TABLE new_orders (${columns}); INSERT INTO new_orders SELECT ${values} FROM orders; DROP TABLE orders; ALTER TABLE new_orders RENAME TO orders;`
const slowStatement: Record<string, string> = {
  sqlite:
    "BEGIN; CREATE INDEX by_note ON orders (note); WITH RECURSIVE s(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s WHERE i < 2e7) SELECT count(*) FROM s; COMMIT",
  postgresql: "CREATE INDEX by_note ON orders (note); SELECT pg_sleep(1.5)",
}

describe.skipIf(!postgresBin).each<Engine>(["sqlite", "postgresql"])("a migration trial on %s", (engine) => {
  let shop: Shop
  let original: string
  beforeAll(async () => {
    shop = await shops.open(engine, newFolder())
    original = shop.dump()
  })

  async function trial(...args: Parameters<DataServer["trial"]>) {
    const summary = await shop.server.trial(...args)
    expect(shop.dump()).toBe(original)
    expect(shop.server.copies).toEqual([])
    expect(JSON.stringify([summary, shop.server.progress])).not.toMatch(/secret/i)
    return summary
  }

  it("finds nothing to migrate in a command that only reads", async () => {
    expect(await trial("SELECT count(*) FROM orders")).toMatchObject({
      findings: [],
      gaps: [],
      compatibility: "unchanged",
    })
  })

  it("takes a new table, a new column and a new version for ordinary work", async () => {
    const summary = await trial(`
      CREATE TABLE coupons (code text NOT NULL);
      ALTER TABLE users ADD COLUMN locale text NOT NULL DEFAULT 'en';
      INSERT INTO migrations VALUES ('2'); UPDATE version SET number = 2`)
    expect(summary).toMatchObject({ findings: [], compatibility: "compatible", untouched: [] })
    expect(summary.changes.toSorted()).toEqual(["adds coupons", "adds users.locale"])
  })

  it("does not halt for a backfill, and does not vouch for the previous release", async () => {
    const summary = await trial(
      "ALTER TABLE orders ADD COLUMN cents bigint NOT NULL DEFAULT 0; UPDATE orders SET cents = price * 100",
    )
    expect(summary).toMatchObject({
      findings: [],
      compatibility: "unknown",
      changes: ["adds and fills orders.cents"],
    })
  })

  it("does not halt for converted values or new keys, and does not vouch for the previous release", async () => {
    const converted = await trial(
      "UPDATE orders SET id = id + 1000; UPDATE users SET email = lower(email); UPDATE tags SET label = upper(label)",
    )
    expect(converted).toMatchObject({ findings: [], compatibility: "unknown" })
    expect(converted.changes).toEqual([
      "replaces 200 of 200 rows of orders",
      "replaces 30 of 30 rows of tags",
      "rewrites users.email in 20 of 20 rows",
    ])
  })

  it("does not take values that move to another column for lost", async () => {
    const summary = await trial(
      "ALTER TABLE orders ADD COLUMN comment text; UPDATE orders SET comment = note, note = NULL",
    )
    expect(summary).toMatchObject({ findings: [], compatibility: "unknown" })
  })

  it("finds a column that becomes required while the previous release leaves it out", async () => {
    const required =
      engine === "postgresql"
        ? "UPDATE users SET phone = '0' WHERE phone IS NULL; ALTER TABLE users ALTER phone SET NOT NULL"
        : `PRAGMA foreign_keys = OFF; CREATE TABLE new (id integer PRIMARY KEY, email text NOT NULL, is_admin integer NOT NULL DEFAULT 0, phone text NOT NULL);
        INSERT INTO new SELECT id, email, is_admin, coalesce(phone, '0') FROM users; DROP TABLE users; ALTER TABLE new RENAME TO users`
    expect(reasons(await trial(required))).toEqual([
      "migration breaks users.phone: makes users.phone required, although the newest row has no value in it",
    ])
  })

  it("does not take a renamed key for lost data", async () => {
    expect(reasons(await trial("ALTER TABLE orders RENAME COLUMN id TO number"))).toEqual([
      "migration breaks orders.id: renames orders.id, which the previous release may use, to number",
    ])
  })

  it("counts the values that an UPDATE without WHERE destroys", async () => {
    expect(
      reasons(
        await trial(
          "UPDATE orders SET note = '', price = 0; UPDATE users SET is_admin = 1; UPDATE tags SET label = 'x'",
        ),
      ),
    ).toEqual([
      "migration data orders.note: would empty orders.note in 200 of 200 rows",
      "migration data orders.price: would overwrite orders.price in 200 of 200 rows",
      "migration data tags.label: would overwrite tags.label in 30 of 30 rows",
      "migration data users.is_admin: would overwrite users.is_admin in 19 of 20 rows",
    ])
  })

  it("follows a deletion through its cascade, also if other rows take their place", async () => {
    expect(
      reasons(
        await trial(
          "DELETE FROM users WHERE id <= 2; INSERT INTO users (id, email) VALUES (21, 'a'), (22, 'b')",
        ),
      ),
    ).toEqual([
      "migration data orders: would delete 20 of 200 rows of orders",
      "migration data users: would delete 2 of 20 rows of users",
    ])
  })

  it("tells a rename from a loss, and finds what the previous release cannot do any more", async () => {
    const summary = await trial(`
      ${rebuild("id integer PRIMARY KEY, user_id integer, comment text, currency text NOT NULL", "id, user_id, note, 'EUR'")}
      ALTER TABLE tags RENAME TO labels; DROP TABLE version`)
    expect(summary.compatibility).toBe("incompatible")
    expect(reasons(summary).toSorted()).toEqual([
      "migration breaks orders.currency: adds the required column orders.currency without a default in the database, so the previous release cannot insert rows",
      "migration breaks orders.note: renames orders.note, which the previous release may use, to comment",
      "migration breaks orders.price: drops orders.price, which the previous release may use",
      "migration breaks tags: renames tags, which the previous release may use, to labels",
      "migration breaks version: drops version, which the previous release may use",
      "migration data orders.price: would drop orders.price, which has a value in 200 of 200 rows",
      "migration data version: would drop version with its 1 row",
    ])
  })

  it("reports a failure on real rows by name, and keeps its output for the server's owner", async () => {
    const [finding] = reasons(await trial("CREATE UNIQUE INDEX users_email_key ON users (email)"))
    expect(finding).toMatch(
      /^migration failure: fails on a copy of the data \(duplicate values in users.email; its output is in /,
    )
    const file = /is in (\S+)/.exec(finding ?? "")?.[1] ?? ""
    expect(readFileSync(file, "utf8")).toMatch(/unique/i)
    expect([statSync(file).mode & 0o777, statSync(dirname(file)).mode & 0o777]).toEqual([0o600, 0o700])
  })

  it("blames the release for another failure only if the previous command succeeds on a copy", async () => {
    const reference = async (start: string) => ({ reference: await shop.server.instance("", start) })
    expect(reasons(await trial("nonsense", await reference("true")))).toEqual([
      expect.stringMatching(/^migration failure/),
    ])
    await expect(trial("nonsense", await reference("false"))).rejects.toThrow("which has no network")
  })

  it("reports the data that a command destroys before it fails for lack of a network", async () => {
    const instance = await shop.server.instance("DELETE FROM tags", "node migrate.js && false")
    const summary = await trial("", { instance, reference: await shop.server.instance("", "false") })
    expect(summary).toMatchObject({
      findings: [{ entry: "migration data tags" }],
      gaps: [expect.stringContaining("no network")],
    })
  })

  it("measures how long writes are blocked", async () => {
    const { findings } = await trial(slowStatement[engine] ?? "", { maxLock: 300 })
    expect(findings).toMatchObject([
      { entry: `migration lock ${engine === "sqlite" ? "data/app.db" : "orders"}` },
    ])
  })
})

describe.skipIf(!postgresBin).each<Engine>(["sqlite with a WAL", "postgresql"])(
  "a large database on %s",
  (engine) => {
    let server: DataServer
    const [addContent, deleteContent] =
      engine === "postgresql"
        ? ["SELECT lo_from_bytea(0, 'secret')", "SELECT count(lo_unlink(oid)) FROM pg_largeobject_metadata"]
        : [
            "CREATE VIRTUAL TABLE search USING fts5(text); INSERT INTO search SELECT text FROM events LIMIT 5000",
            "DELETE FROM search",
          ]
    beforeAll(async () => {
      const shop = await shops.open(engine, newFolder())
      shop.sql(manyEvents + addContent)
      server = shop.server
    })

    it("is not copied for a release with nothing to migrate", async () => {
      expect(await server.trial("SELECT * FROM migrations")).toMatchObject({
        compatibility: "unchanged",
        gaps: [],
      })
      expect(server.progress).not.toContain("Trying it on all rows")
    })

    it("is not copied for a seed that stays within the small tables", async () => {
      const seed = "UPDATE users SET phone = random() WHERE id = 1"
      const control = await server.instance(seed)
      expect(await server.trial(seed, { control, maxSize: 1024 ** 2 })).toMatchObject({
        compatibility: "unchanged",
        gaps: [],
      })
    })

    it("is copied as soon as a command uses a large table", async () => {
      expect(reasons(await server.trial("DELETE FROM events WHERE id = 31337"))).toEqual([
        "migration data events: would delete 1 of 60,000 rows of events",
      ])
    })

    it("is copied as soon as a command uses content outside of its tables", async () => {
      expect((await server.trial(deleteContent)).findings).toMatchObject([
        { entry: `migration data ${engine === "postgresql" ? "pg_largeobject" : "search"}` },
      ])
    })

    it("has only its schema tried above the size limit, and gets no snapshot", async () => {
      const maxSize = 1024 ** 2
      const summary = await server.trial("DELETE FROM events; ALTER TABLE events DROP COLUMN text", {
        maxSize,
      })
      expect(summary.gaps).toEqual([
        expect.stringMatching(/^only the schema and the small tables of .* release.copy.maxSize$/),
      ])
      expect(reasons(summary)[0]).toBe(
        "migration data events.text: would drop events.text, whose values were not copied",
      )
      expect(await server.trial("DELETE FROM events", { maxSize })).toMatchObject({
        compatibility: "unknown",
        untouched: [],
      })
      expect(await server.snapshot({ maxSize })).toMatchObject({
        snapshots: [],
        failure: expect.stringContaining("maxSize"),
      })
    })
  },
)

it.skipIf(!postgresBin)(
  "notices a change of the search path, which the copy gets from its source",
  async () => {
    const { server, sql } = await shops.open("postgresql", newFolder())
    const summary = await server.trial(
      `ALTER DATABASE ${sql("SELECT current_database()")} SET search_path = public, other`,
    )
    expect(summary).toMatchObject({
      compatibility: "unknown",
      changes: ["changes the catalog pg_db_role_setting"],
    })
  },
)

it.skipIf(!postgresBin)("reports a database without tables as empty", async () => {
  const { server, sql } = await shops.open("postgresql", newFolder())
  sql("DROP SCHEMA public CASCADE")
  expect(await server.trial("CREATE TABLE orders (id integer)")).toMatchObject({
    kind: "failed",
    isEmpty: true,
  })
})

it("says that another kind of store was not tried", async () => {
  const server = new DataServer(newFolder())
  server.variables = { DATABASE_URL: "mysql://shop:secret@127.0.0.1:1/shop" }
  await expect(server.trial("")).rejects.toThrow("MySQL or MariaDB cannot be copied")
})

it("gives the command the small files beside its database, and reports that it changes them", async () => {
  const { server } = await shops.open("sqlite", newFolder())
  writeFileSync(join(server.file, "../key"), "1")
  const summary = await server.trial("", {
    instance: await server.instance("", "grep 1 data/key && echo 22 > data/key"),
  })
  expect(summary).toMatchObject({
    compatibility: "unknown",
    gaps: [expect.stringContaining("1 other file in data")],
  })
  expect(readFileSync(join(server.file, "../key"), "utf8")).toBe("1")
})

it("does not follow a link from a data folder to another database", async () => {
  const { server } = await shops.open("sqlite", newFolder())
  const outside = join(server.dir, "outside")
  mkdirSync(outside)
  renameSync(server.file, join(outside, "app.db"))
  symlinkSync(join(outside, "app.db"), server.file)
  symlinkSync(outside, join(server.file, "../folder"))
  await expect(server.trial("")).rejects.toThrow("no SQLite file")
})

it.skipIf(!postgresBin || !pgbouncer)("does not run pg_dump through a pooler of transactions", async () => {
  const { server } = await shops.open("postgresql", newFolder())
  const direct = server.variables.DATABASE_URL ?? ""
  const pooler = await poolerOf(shops.postgres(), direct, "transaction")
  onTestFinished(pooler.close)
  server.variables = { DATABASE_URL: pooler.url }
  await expect(server.trial("SELECT 1")).rejects.toThrow("set DIRECT_URL")
  server.variables.DIRECT_URL = direct
  expect(await server.trial("SELECT 1")).toMatchObject({ compatibility: "unchanged" })
})
