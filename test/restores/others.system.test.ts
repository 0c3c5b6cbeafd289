import { execFileSync } from "node:child_process"
import { cpSync, mkdirSync, renameSync, symlinkSync } from "node:fs"
import { dirname, join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { setTimeout } from "node:timers/promises"
import pg from "pg"
import { describe, expect, it, onTestFinished } from "vitest"
import { postgresBin } from "../support/postgres.ts"
import { manyEvents } from "../support/shop-databases.ts"
import { shop } from "./cases.ts"
import { expectDump, migration, writes } from "./round-trip.ts"
import { admin, type Site, sitesForTests } from "./site.ts"

async function clientOf(site: Site): Promise<pg.Client> {
  const client = new pg.Client(site.url()).on("error", () => undefined)
  await client.connect()
  onTestFinished(() => client.end())
  return client
}

describe.skipIf(!postgresBin)("a database", () => {
  const [open, openElsewhere] = [sitesForTests(postgresBin), sitesForTests(postgresBin)]
  const neighbourAt = (url: string, app = "billing", region = "production") => ({
    app,
    region,
    variables: { DATABASE_URL: url },
  })

  it("is told from one of the same name on another server, in a trial, a snapshot and a restore", async () => {
    const [site, other] = [await open("shop", "namesake"), await openElsewhere("shop", "namesake")]
    const { server } = site
    site.sql(
      "CREATE TABLE orders (id serial PRIMARY KEY, note text); INSERT INTO orders (note) VALUES ('a'), ('b')",
    )
    other.sql("CREATE TABLE events (id serial PRIMARY KEY); INSERT INTO events DEFAULT VALUES")
    server.variables = { ANALYTICS_DATABASE_URL: other.url(), DATABASE_URL: site.url() }
    const { findings, untouched } = await server.trial("UPDATE orders SET note = NULL")
    expect([findings[0]?.entry, untouched]).toEqual([
      "migration data orders.note",
      ["namesake (ANALYTICS_DATABASE_URL)"],
    ])
    const { taken = "", snapshots } = await server.snapshot({ except: untouched })
    expect(snapshots[0]?.databases).toMatchObject([{ location: { server: `127.0.0.1:${site.port}` } }])
    site.sql("UPDATE orders SET note = NULL")
    other.sql("INSERT INTO events DEFAULT VALUES")

    const both = server.variables
    server.variables = { DATABASE_URL: other.url() }
    expect(await server.check(taken)).toContain("now leads to another server")
    expect(await server.restore(taken, true)).toMatchObject({ isUnchanged: true })
    server.variables = both
    await server.restore(taken, true)
    expect([site.sql("SELECT count(note) FROM orders"), other.sql("SELECT count(*) FROM events")]).toEqual([
      "2",
      "2",
    ])
  })

  it("can be restored into an empty one that has taken its place", async () => {
    const [site, successor] = [await open(), await openElsewhere()]
    site.sql(`${shop}${writes(1)}`)
    const { taken = "" } = await site.server.snapshot()
    site.server.variables = successor.server.variables
    expect([await site.server.check(taken), (await site.server.restore(taken, true)).failure]).toEqual([
      undefined,
      undefined,
    ])
    expectDump(successor, site.dump())
  })

  it.each([
    ["the application selects its schema", "shop", "selected"],
    ["the application selects public", "public", "selected"],
    ["a neighbour on this server selects another", "public", "neighbour"],
    ["they belong to a role with which others sign in", "public", "role"],
  ])("keeps the other schemas as they are if %s", async (_, schema, evidence) => {
    const site = await open()
    const { server } = site
    site.sql(`CREATE SCHEMA IF NOT EXISTS ${schema}; CREATE SCHEMA billing;
      CREATE TABLE ${schema}.orders (id serial); CREATE TABLE billing.invoices (id serial)`)
    if (evidence === "selected") server.variables.DATABASE_URL += `?options=-csearch_path%3D${schema}`
    if (evidence === "role")
      site.sql(
        "CREATE ROLE billing LOGIN ROLE shop; ALTER SCHEMA billing OWNER TO billing; ALTER TABLE billing.invoices OWNER TO billing",
        admin,
      )
    if (evidence === "neighbour") server.neighbours = [neighbourAt(`${site.url()}?schema=billing`)]
    const { taken = "", snapshots } = await server.snapshot()
    expect(snapshots[0]?.databases[0]?.location).toMatchObject({
      schemas: [schema],
      otherSchemas: ["billing"],
    })
    site.sql(
      `INSERT INTO ${schema}.orders DEFAULT VALUES; INSERT INTO billing.invoices DEFAULT VALUES; CREATE TABLE billing.refunds ()${evidence === "role" ? "; ALTER TABLE billing.refunds OWNER TO billing" : ""}`,
    )
    expect([await server.check(taken), (await server.restore(taken, true)).failure]).toEqual([
      undefined,
      undefined,
    ])
    const counts = `SELECT (SELECT count(*) FROM ${schema}.orders), count(*), to_regclass('billing.refunds'), nextval('billing.invoices_id_seq') FROM billing.invoices`
    expect(site.sql(counts)).toBe("0|1|billing.refunds|2")

    site.sql(
      `ALTER TABLE ${schema}.orders ADD PRIMARY KEY (id); ALTER TABLE billing.refunds ADD id int REFERENCES ${schema}.orders`,
    )
    expect(await server.check(taken)).toContain("refunds_id_fkey on billing.refunds depends on")
  })

  it("is not restored in place if another application or region writes to the same schema, but beside it", async () => {
    const site = await open()
    const { server } = site
    site.sql(`${shop}${writes(1)} GRANT SELECT ON users TO anon`)
    const original = site.dump()
    const { taken = "" } = await server.snapshot()
    site.sql(migration.replace("GRANT ALL ON %1$s TO anon", ""))
    server.neighbours = [neighbourAt(site.url("anon"))]
    expect(await server.check(taken)).toBeUndefined()
    server.neighbours = [neighbourAt(site.url().replace("127.0.0.1", "localhost"))]
    expect(await server.check(taken)).toMatch(/^another application uses the schema public too/)
    server.neighbours = [neighbourAt(site.url(), "shop", "sandbox")]
    expect(await server.restore(taken, true)).toMatchObject({
      failure: expect.stringContaining("the region sandbox"),
      isUnchanged: true,
    })
    expectDump(site, original, (await server.restore(taken, false)).restored?.[0])
  })

  it("loses a newer schema only if a trial has seen a migration create it", async () => {
    const site = await open()
    site.sql(shop)
    const [original, change] = [site.dump(), "CREATE SCHEMA jobs; CREATE TABLE jobs.queue AS SELECT 1 AS id"]
    await site.server.trial(change)
    const { taken = "" } = await site.server.snapshot()
    site.sql(change)
    const migrated = site.dump()
    const restored = await site.server.restore(taken, true)
    expectDump(site, original)
    await site.server.restore(restored.taken ?? "", true)
    expectDump(site, migrated)
  })

  it("is restored beside the live one without what only an administrator can create", async () => {
    const site = await open()
    site.sql(`${shop}${writes(1)}`)
    site.sql(
      "CREATE EXTENSION pg_stat_statements; CREATE PUBLICATION warehouse FOR ALL TABLES; CREATE VIEW report AS TABLE users",
      admin,
    )
    const { taken = "" } = await site.server.snapshot()
    const { restored = [] } = await site.server.restore(taken, false)
    expect(site.sql("SELECT count(*) FROM report", "shop", restored[0])).toBe("4")
  })

  it("issues no ID again, also if the migration has renamed the table and its sequence", async () => {
    const site = await open()
    site.sql(`${shop} INSERT INTO users (name) VALUES ('Ada')`)
    const { taken = "" } = await site.server.snapshot()
    site.sql(
      "ALTER TABLE users RENAME TO people; ALTER SEQUENCE users_id_seq RENAME TO people_id_seq; INSERT INTO people (name) VALUES ('Bo')",
    )
    await site.server.restore(taken, true)
    expect(site.sql("INSERT INTO users (name) VALUES ('Cy') RETURNING id")).toBe("3")
  })

  it("is tried in its own encoding", async () => {
    const site = await open("shop", "bytes")
    site.sql(
      "DROP DATABASE bytes; CREATE DATABASE bytes OWNER shop TEMPLATE template0 ENCODING SQL_ASCII LOCALE 'C'",
      admin,
      "postgres",
    )
    site.sql("CREATE TABLE notes AS SELECT convert_from('\\xe4', 'SQL_ASCII') AS text")
    expect(await site.server.trial("SELECT 1")).toMatchObject({ compatibility: "unchanged" })
  })

  it("that is large has its rows checked on a disposable server", async () => {
    const site = await open()
    site.sql(
      `${manyEvents} CREATE FUNCTION is_valid(int) RETURNS boolean LANGUAGE sql AS 'SELECT true'; ALTER TABLE events ADD CHECK (is_valid(id))`,
    )
    const good = await site.server.snapshot()
    site.sql("CREATE OR REPLACE FUNCTION is_valid(int) RETURNS boolean LANGUAGE sql AS 'SELECT $1 < 50000'")
    const bad = await site.server.snapshot()
    expect(await site.server.check(good.taken ?? "")).toBeUndefined()
    expect(await site.server.check(bad.taken ?? "")).toContain("violates check constraint")
  })

  it("is rehearsed without failing a transaction of the application, and not while a long one runs", async () => {
    const site = await open()
    site.sql(`${shop}${writes(1)}`)
    const { taken = "" } = await site.server.snapshot()
    let isOver = false
    const transact = async (first: string, second: string) => {
      for (const client = await clientOf(site); !isOver; )
        await client.query(
          `BEGIN; SELECT FROM ${first}; SELECT pg_sleep(0.02); SELECT FROM ${second}; COMMIT`,
        )
    }
    const checking = site.server.check(taken).finally(() => {
      isOver = true
    })
    const [refused] = await Promise.all([checking, transact("visits", "users"), transact("orders", "users")])
    expect(refused).toBeUndefined()
    await (await clientOf(site)).query("BEGIN; SELECT FROM orders")
    expect(await site.server.check(taken)).toContain("a long transaction is using public.orders")
  })

  it("is copied without keeping a materialized view from being refreshed, and gives way to TRUNCATE", async () => {
    const site = await open()
    site.sql(`${shop}${manyEvents} CREATE MATERIALIZED VIEW totals AS SELECT count(*) FROM users`)
    const client = await clientOf(site)
    const dumping =
      "FROM pg_stat_activity WHERE datname = current_database() AND query LIKE 'COPY public.events%'"
    const taking = site.server.snapshot()
    // Stopping pg_dump in the middle of the rows has the effect of a large database.
    while ((await client.query(`SELECT ${dumping}`)).rowCount === 0) await setTimeout(2)
    execFileSync("pkill", ["-STOP", "--parent", String(process.pid), "--exact", "pg_dump"])
    await client.query(
      "SET lock_timeout = '500ms'; REFRESH MATERIALIZED VIEW totals; SET lock_timeout = '60s'",
    )
    await client.query("TRUNCATE visits")
    expect(await taking).toMatchObject({ taken: expect.any(String), failure: undefined })
  })

  it("is restored from a snapshot of release 0.3.0, with the checks that this allows", async () => {
    const [site, other] = [await open("shop", "shop"), await openElsewhere("shop", "shop")]
    const { server } = site
    const id = "20261231-164352"
    const folder = join(server.dir, "snapshots/shop", id)
    cpSync("test/fixtures/format-5/snapshot", folder, { recursive: true })
    renameSync(join(folder, "snapshot.json.txt"), join(folder, "snapshot.json"))
    site.sql(`ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT SELECT ON TABLES TO anon; CREATE TABLE orders (id serial); CREATE TABLE added ();
      INSERT INTO orders SELECT FROM generate_series(1, 7); CREATE SCHEMA billing; CREATE TABLE billing.invoices AS SELECT 5 AS id`)

    server.variables = { ANALYTICS_URL: other.url(), DATABASE_URL: site.url("shop") }
    expect(await server.check(id)).toContain("several servers have a database named shop")
    server.variables = { DATABASE_URL: site.url("limited") }
    expect(await server.check(id)).toContain("an object of another role")
    server.variables = { DATABASE_URL: site.url("shop") }
    expect([await server.check(id), (await server.restore(id, true)).failure]).toEqual([undefined, undefined])
    expect(
      site.sql(`SELECT string_agg(note, ',' ORDER BY id), encode(lo_get(max(photo)), 'escape'), nextval('orders_id_seq'), to_regclass('added'),
        has_table_privilege('anon', 'orders', 'SELECT'), has_table_privilege('anon', 'api_keys', 'SELECT'),
        (SELECT id FROM billing.invoices), (SELECT count(*) FROM pg_default_acl) FROM orders`),
    ).toBe("one,two|picture|8||t|f|1|1")
    using db = new DatabaseSync(server.file)
    expect(db.prepare("SELECT count(*) AS count FROM notes").get()?.count).toBe(2)
    expect((await server.restore(id, false)).restored).toHaveLength(2)
  })

  it("of SQLite is not restored in place if another region links to its folder", async () => {
    const { server } = await open()
    server.variables = {}
    new DatabaseSync(server.file).exec("CREATE TABLE notes (text)")
    const { taken = "" } = await server.snapshot()
    mkdirSync(join(server.dir, "data/shop/sandbox"))
    symlinkSync(dirname(server.file), join(server.dir, "data/shop/sandbox/data"))
    server.neighbours = [{ app: "shop", region: "sandbox", variables: {} }]
    expect(await server.check(taken)).toContain("the region sandbox uses data/app.db too")
  })
})
