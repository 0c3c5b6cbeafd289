import { dirname, join } from "node:path"
import { expect, it, onTestFinished } from "vitest"
import { pgbouncer, poolerOf } from "../support/pgbouncer.ts"
import { migration, type Refusals, roundTrip, writes } from "./round-trip.ts"
import { admin, type Site } from "./site.ts"

export const shop = `
CREATE TABLE users (id serial PRIMARY KEY, name varchar(40) NOT NULL CHECK (name NOT IN ('root', 'nobody')), photo oid);
CREATE TABLE orders (id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, user_id int NOT NULL REFERENCES users, note text);
CREATE TABLE visits (path text);`

/** `byAdmin` runs before `byOwner`. Without `refused`, both restores and the undo must be exact. */
type Case = {
  readonly owner?: string
  readonly extension?: string
  readonly byAdmin?: string
  readonly byOwner?: string
  readonly change?: string
  readonly prepare?: (site: Site) => unknown
  readonly refused?: Refusals<RegExp>
}

const forcedRowSecurity = `ALTER TABLE orders ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
  CREATE POLICY own ON orders TO shop USING (id % 2 = 0) WITH CHECK (true)`

async function behindPooler(site: Site, mode: "session" | "transaction"): Promise<string> {
  const pooler = await poolerOf(site.postgres, site.url(), mode, site.owner)
  onTestFinished(pooler.close)
  return pooler.url
}

const cases: Record<string, Case> = {
  "a role without CREATEDB": { owner: "limited" },
  "a superuser": { owner: admin, byOwner: "CREATE SCHEMA audit; CREATE TABLE audit.log (id serial)" },
  "many kinds of objects": {
    byAdmin: "CREATE EXTENSION citext",
    byOwner: `CREATE SCHEMA "Audit ""log"""; COMMENT ON SCHEMA "Audit ""log""" IS 'kept'; GRANT USAGE ON SCHEMA "Audit ""log""" TO anon;
      CREATE TYPE mood AS ENUM ('good', 'bad'); CREATE DOMAIN price AS numeric CHECK (VALUE >= 0); CREATE TYPE span AS RANGE (subtype = float8);
      CREATE TYPE pair AS (a int, b mood); CREATE CAST (varchar AS mood) WITH INOUT; CREATE COLLATION plain (locale = 'C');
      CREATE TABLE "Audit ""log"""."x; \\! y" (id serial, mood mood, who citext, at timestamptz DEFAULT now(), ratio float8 DEFAULT random());
      INSERT INTO "Audit ""log"""."x; \\! y" (who) VALUES (E'\\\\.\\nCOMMIT;\\n');
      CREATE TABLE parts (id int PRIMARY KEY, user_id int REFERENCES users, twice int GENERATED ALWAYS AS (id * 2) STORED) PARTITION BY RANGE (id);
      CREATE TABLE parts_1 PARTITION OF parts DEFAULT; CREATE INDEX ON parts (user_id); INSERT INTO parts VALUES (1);
      CREATE TABLE rush_orders (fee price) INHERITS (visits); CREATE UNLOGGED TABLE scratch (text text COLLATE plain);
      CREATE MATERIALIZED VIEW totals AS SELECT count(*) AS n FROM users; CREATE UNIQUE INDEX ON totals (n);
      CREATE VIEW report AS TABLE totals; GRANT SELECT ON report, totals TO anon; GRANT UPDATE (note) ON orders TO anon WITH GRANT OPTION;
      CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER SET search_path = public AS 'BEGIN RETURN NEW; END';
      CREATE TRIGGER touch AFTER UPDATE ON parts FOR EACH ROW EXECUTE FUNCTION touch(); CREATE PROCEDURE tidy() LANGUAGE sql AS 'SELECT 1';
      CREATE AGGREGATE total(int) (sfunc = int4pl, stype = int); CREATE OPERATOR === (leftarg = int, rightarg = int, function = int4eq);
      CREATE STATISTICS correlated ON id, user_id FROM orders; CREATE TEXT SEARCH CONFIGURATION words (COPY = simple);
      CREATE RULE keep AS ON DELETE TO scratch DO INSTEAD NOTHING; COMMENT ON COLUMN users.name IS 'shown';
      CREATE TABLE fixed AS SELECT 1 AS one; REVOKE INSERT ON fixed FROM shop; CREATE TABLE nothing ();
      ALTER TABLE orders ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON orders TO anon USING (true);`,
    change: `${migration}; CREATE SCHEMA added; REVOKE USAGE ON SCHEMA "Audit ""log""" FROM anon; ALTER TYPE mood ADD VALUE 'new'`,
  },
  "an index that was not completed": {
    prepare(site) {
      site.sql("INSERT INTO visits VALUES ('/'), ('/')")
      expect(() => site.sql("CREATE UNIQUE INDEX CONCURRENTLY ON visits (path)")).toThrow()
    },
  },
  "a schema that is dropped and created again": {
    byOwner: "CREATE SCHEMA audit; GRANT USAGE ON SCHEMA audit TO anon; CREATE TABLE audit.log (id serial)",
    change: "DROP SCHEMA audit CASCADE; CREATE SCHEMA audit; GRANT ALL ON SCHEMA audit TO PUBLIC",
  },
  "a public schema that is dropped and created again": {
    owner: admin,
    change: "DROP SCHEMA public CASCADE; CREATE SCHEMA public; CREATE TABLE fresh (id serial)",
  },
  // From version 17, the server refuses such an index.
  "an index whose function needs the search path": {
    extension: "unaccent",
    byOwner: `CREATE FUNCTION plain(text) RETURNS text LANGUAGE sql IMMUTABLE AS 'SELECT unaccent($1)'; CREATE INDEX ON users (plain(name))`,
  },
  "functions that are not immutable, in an index and in a constraint": {
    byOwner: `CREATE FUNCTION canonical(text) RETURNS text LANGUAGE sql AS 'SELECT lower($1)'; CREATE INDEX ON visits (canonical(path));
      CREATE FUNCTION is_known(text) RETURNS boolean LANGUAGE sql AS 'SELECT canonical($1) <> chr(32)'; ALTER TABLE visits ADD CHECK (is_known(path))`,
  },
  "large objects": {
    byOwner: `INSERT INTO users (name, photo) SELECT 'Ada', lo_from_bytea(50000 + n, n::text::bytea) FROM generate_series(1, 1200) n;
      GRANT SELECT ON LARGE OBJECT 50001 TO anon; COMMENT ON LARGE OBJECT 50002 IS 'a picture'`,
    change: `${migration}; SELECT lo_unlink(50001), lo_put(50002, 0, 'changed'), lo_from_bytea(0, 'new')`,
  },
  "default privileges": {
    byOwner: `ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT ALL ON TABLES TO anon; ALTER DEFAULT PRIVILEGES GRANT USAGE ON SEQUENCES TO anon;
      ALTER DEFAULT PRIVILEGES REVOKE EXECUTE ON FUNCTIONS FROM PUBLIC; ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT EXECUTE ON FUNCTIONS TO anon;
      CREATE TABLE api_keys (key text); CREATE TABLE keys_too (key text); REVOKE ALL ON api_keys, keys_too FROM anon;
      CREATE FUNCTION all_keys() RETURNS int LANGUAGE sql AS 'SELECT 1'; REVOKE ALL ON FUNCTION all_keys FROM anon`,
    change: `${migration}; ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO PUBLIC`,
  },
  "forced row security": {
    byOwner: forcedRowSecurity,
    refused: { snapshot: /row security hides rows of orders .* BYPASSRLS/ },
  },
  "forced row security, and a role that bypasses it": {
    byOwner: forcedRowSecurity,
    prepare(site) {
      site.sql("CREATE ROLE shop_snapshots LOGIN BYPASSRLS IN ROLE shop", admin)
      site.server.variables.SNAPSHOT_URL = site.url("shop_snapshots")
    },
  },
  "row security that the migration forces": {
    change: forcedRowSecurity,
    refused: { inPlace: /row security hides/ },
  },
  pg_stat_statements: { extension: "pg_stat_statements" },
  PostGIS: {
    extension: "postgis",
    byAdmin: "INSERT INTO spatial_ref_sys (srid, auth_name) VALUES (990000, 'own')",
    byOwner: `CREATE TABLE places (at geometry(Point, 4326), area geography); CREATE INDEX ON places USING gist (at);
      INSERT INTO places VALUES ('SRID=4326;POINT(13.4 52.5)', 'POINT(1 2)')`,
  },
  pgvector: {
    extension: "vector",
    byOwner: `CREATE TABLE passages (meaning vector(3)); CREATE INDEX ON passages USING hnsw (meaning vector_l2_ops);
      INSERT INTO passages VALUES ('[0.1, 2, 3]')`,
  },
  "an administrator's publication of all tables": { byAdmin: "CREATE PUBLICATION warehouse FOR ALL TABLES" },
  "its own publication": { byOwner: "CREATE PUBLICATION own FOR TABLE users, orders" },
  "an administrator's publication of one table": {
    prepare: (site) => site.sql("CREATE PUBLICATION warehouse FOR TABLE users", admin),
    refused: { inPlace: /^publication relation public.users in publication warehouse depends on/ },
  },
  "a publication with a subscriber": {
    byAdmin:
      "CREATE PUBLICATION warehouse FOR ALL TABLES; SELECT pg_create_logical_replication_slot('warehouse', 'pgoutput')",
    refused: { inPlace: /replication slot warehouse/ },
  },
  "an administrator's objects in its schema": {
    byAdmin: `CREATE TABLE private (id serial); INSERT INTO private DEFAULT VALUES; CREATE TABLE rates (rate int); GRANT SELECT ON rates TO shop;
      CREATE FUNCTION monitor() RETURNS int LANGUAGE sql AS 'SELECT 1'; CREATE SCHEMA closed; CREATE TABLE closed.secrets (id int)`,
  },
  "an administrator's view of its table": {
    prepare: (site) => site.sql("CREATE VIEW report AS TABLE users", admin),
    refused: { inPlace: /public.report depends on the application's objects/ },
  },
  "a table that it writes to but does not own": {
    byAdmin: "CREATE TABLE payments (id int); GRANT ALL ON payments TO shop",
    refused: { inPlace: /can write to payments \(role immunity\), but does not own/ },
  },
  "objects of a second role": {
    byAdmin:
      "CREATE ROLE reports; GRANT reports TO shop; ALTER SCHEMA public OWNER TO shop; REVOKE CREATE ON SCHEMA public FROM PUBLIC",
    byOwner:
      "GRANT CREATE ON SCHEMA public TO reports; CREATE VIEW report AS SELECT 1; ALTER VIEW report OWNER TO reports",
    change: `${migration}; ALTER TABLE added_table OWNER TO reports; REVOKE CREATE ON SCHEMA public FROM reports`,
  },
  "a role without temporary tables": {
    prepare: (site) => site.sql(`REVOKE TEMPORARY ON DATABASE ${site.database} FROM PUBLIC, shop`),
    refused: { inPlace: /run GRANT TEMPORARY ON DATABASE site\d+ TO shop$/ },
  },
  "a migration that changes the search path": {
    change: `CREATE SCHEMA app; ALTER TABLE users SET SCHEMA app;
      DO $$ BEGIN EXECUTE format('ALTER DATABASE %I SET search_path = app', current_database()); END $$`,
    refused: { inPlace: /the schema public is no longer on the search path/ },
  },
  "a tenant who signs up after the snapshot": {
    byOwner: "CREATE SCHEMA first; CREATE TABLE first.notes (id serial)",
    change: "CREATE SCHEMA second; CREATE TABLE second.notes (id serial)",
  },
  "a newer schema of unknown origin": {
    change: "CREATE SCHEMA billing; CREATE TABLE billing.invoices AS SELECT 1 AS id",
    refused: { inPlace: /the schema billing is newer than the snapshot/ },
  },
  "rows that break a constraint": {
    byOwner: `CREATE FUNCTION is_valid(text) RETURNS boolean LANGUAGE sql AS 'SELECT true'; ALTER TABLE visits ADD CHECK (is_valid(path));
      INSERT INTO visits VALUES ('/'); CREATE OR REPLACE FUNCTION is_valid(text) RETURNS boolean LANGUAGE sql AS 'SELECT false'`,
    refused: { beside: /violates check constraint/, inPlace: /violates check constraint/ },
  },
  TLS: {
    prepare({ server, postgres, port, database }) {
      const certificate = join(dirname(postgres.socket), "data/server.crt")
      server.variables.DATABASE_URL = `postgres://shop@localhost:${port}/${database}?sslmode=verify-full&sslrootcert=${certificate}`
    },
  },
  "PgBouncer for sessions": {
    prepare: async (site) =>
      Object.assign(site.server.variables, { DATABASE_URL: await behindPooler(site, "session") }),
    refused: { beside: /behind a pooler, set DIRECT_URL/ },
  },
  "PgBouncer for transactions": {
    prepare: async (site) =>
      Object.assign(site.server.variables, { DATABASE_URL: await behindPooler(site, "transaction") }),
    refused: { snapshot: /set DIRECT_URL/ },
  },
  "PgBouncer for transactions, and a direct address": {
    prepare: async (site) =>
      Object.assign(site.server.variables, {
        DATABASE_URL: await behindPooler(site, "transaction"),
        DIRECT_URL: site.url(),
      }),
  },
}

/** Defines a round trip for each case. `without`: the extensions whose cases this version cannot have. */
export function testCases(open: (owner?: string) => Promise<Site>, without: readonly string[]): void {
  const chosen = Object.entries(cases).filter(([, { extension = "" }]) => !without.includes(extension))
  it.for(chosen)("with %s is exact or refused", async ([name, one], { skip }) => {
    skip(name.includes("PgBouncer") && !pgbouncer)
    const { owner, extension, byAdmin = "", byOwner = "", change, prepare, refused = {} } = one
    const site = await open(owner)
    site.sql(`${extension ? `CREATE EXTENSION ${extension};` : ""}${byAdmin}`, admin)
    site.sql(`${shop}${writes(1)}${byOwner}`)
    await prepare?.(site)
    expect(await roundTrip(site, change)).toEqual(
      Object.fromEntries(
        Object.entries(refused).map(([step, reason]) => [step, expect.stringMatching(reason as RegExp)]),
      ),
    )
  })
}
