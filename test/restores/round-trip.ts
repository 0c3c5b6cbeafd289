import { expect } from "vitest"
import { admin, type Site } from "./site.ts"

/** Adds rows to every table that accepts them, whatever its columns are, and uses every sequence. */
export const writes = (first: number): string => `SET client_min_messages = error; DO $$
DECLARE t record; statement text;
BEGIN
  FOR pass IN 0..3 LOOP FOR t IN ${tables} LOOP
    SELECT format('INSERT INTO %s (%s) OVERRIDING SYSTEM VALUE SELECT %s', t.name, string_agg(quote_ident(attname), ','), string_agg(coalesce(
      (SELECT format('(SELECT %I FROM %s ORDER BY 1 DESC LIMIT 1)', p.attname, confrelid::regclass) FROM pg_constraint
       JOIN pg_attribute p ON (p.attrelid, p.attnum) = (confrelid, confkey[array_position(conkey, a.attnum)]) WHERE conrelid = t.oid LIMIT 1),
      format('CAST(%L AS %s)', CASE
        WHEN typcategory = 'A' OR typname IN ('json', 'jsonb') THEN '{}'
        WHEN typcategory = 'E' THEN (SELECT min(enumlabel::text) FROM pg_enum WHERE enumtypid = y.oid)
        WHEN typcategory = 'D' THEN '2026-01-02 03:04:05' WHEN typcategory = 'B' THEN 't' WHEN typcategory = 'I' THEN '10.0.0.1'
        WHEN typname = 'uuid' THEN md5(n::text) ELSE n::text END, format_type(atttypid, atttypmod))), ','))
    INTO statement FROM pg_attribute a JOIN pg_type y ON y.oid = atttypid, (VALUES (${first} + pass)) v(n)
    WHERE attrelid = t.oid AND attnum > 0 AND NOT attisdropped AND attgenerated = '' AND NOT atthasdef
      AND (attnotnull OR typcategory = 'S');
    BEGIN
      EXECUTE CASE WHEN statement LIKE '%() OVERRIDING%' THEN format('INSERT INTO %s DEFAULT VALUES', t.name) ELSE statement END;
      SET CONSTRAINTS ALL IMMEDIATE;
    EXCEPTION WHEN OTHERS THEN NULL;
    END;
  END LOOP; END LOOP;
  PERFORM nextval(oid) FROM pg_class WHERE relkind = 'S' AND relowner = current_user::regrole;
END $$;`

const tables = `SELECT oid, oid::regclass AS name FROM pg_class c
  WHERE relkind = 'r' AND relowner = current_user::regrole AND NOT relispartition AND relnamespace = ANY (SELECT oid FROM pg_namespace WHERE nspname !~ '^pg_|^information_schema$')
    AND NOT EXISTS (SELECT FROM pg_depend WHERE objid = c.oid AND deptype = 'e') AND NOT EXISTS (SELECT FROM pg_inherits WHERE inhrelid = c.oid)`

/** Empties one table, drops another, and adds objects and privileges. */
export const migration = `SET client_min_messages = error; DO $$
DECLARE names regclass[] := ARRAY(SELECT name FROM (${tables}) t ORDER BY name::text);
BEGIN
  EXECUTE format('TRUNCATE %1$s CASCADE; ALTER TABLE %1$s ADD added_by_migration text; GRANT ALL ON %1$s TO anon', names[1]);
  IF cardinality(names) > 2 THEN EXECUTE format('DROP TABLE %s CASCADE', names[cardinality(names)]); END IF;
END $$;
CREATE TYPE added_kind AS ENUM ('a'); CREATE TABLE added_table (id serial PRIMARY KEY, kind added_kind, note text);
CREATE FUNCTION added_function() RETURNS bigint LANGUAGE sql AS 'SELECT count(*) FROM added_table';`

/** The reason for each step that was refused. */
export type Refusals<Reason = string> = Partial<Record<"snapshot" | "beside" | "inPlace", Reason | undefined>>

/**
 * Takes a database through a snapshot, a migration, writes, both kinds of restore and the undo. It fails unless each
 * restore is exact and issues no ID again, or is refused before the application would stop, with nothing changed.
 */
export async function roundTrip(site: Site, change = migration): Promise<Refusals> {
  const original = site.dump()
  const { taken, failure } = await site.server
    .snapshot()
    .catch((error) => ({ taken: undefined, failure: error.message }))
  if (taken === undefined || failure !== undefined) {
    expectDump(site, original)
    return { snapshot: String(failure) }
  }
  const names = site.sql(`SET search_path = ''; SELECT name FROM (${tables}) t`).split("\n").filter(Boolean)
  const rows = site.rows(names)
  site.sql(`${change}; ${writes(100)}`)
  const [migrated, issued] = [site.dump(), site.sequences()]
  expect(migrated === original).toBe(false)

  const beside = await restoreBeside(site, taken, (copy) => expect(site.rows(names, copy)).toBe(rows))
  const inPlace = await site.server.check(taken)
  expect([site.dump() === migrated, site.sequences()]).toEqual([true, issued])
  if (inPlace !== undefined) return { beside, inPlace }
  const restored = await site.server.restore(taken, true)
  expect(restored.failure).toBeUndefined()
  expectDump(site, original)
  expectNotRewound(site, issued)

  expect(await site.server.check(restored.taken ?? "")).toBeUndefined()
  expect((await site.server.restore(restored.taken ?? "", true)).failure).toBeUndefined()
  expectDump(site, migrated)
  expectNotRewound(site, issued)
  return { beside }
}

/** Returns the reason for a refusal. If one asks for an administrator to create the database, it follows that advice. */
async function restoreBeside(
  site: Site,
  snapshot: string,
  verify: (copy: string) => void,
): Promise<string | undefined> {
  const copy = `${site.database}_restored_${snapshot.replace("-", "_")}`
  let { failure } = await site.server.restore(snapshot, false)
  if (failure !== undefined) expect(site.sql(`SELECT 1 FROM pg_database WHERE datname = '${copy}'`)).toBe("")
  if (failure?.includes(`have an administrator create the database ${copy}`)) {
    site.sql(`CREATE DATABASE ${copy} OWNER ${site.owner}`, admin)
    site.sql(
      site.sql("SELECT format('CREATE EXTENSION IF NOT EXISTS %I;', extname) FROM pg_extension"),
      admin,
      copy,
    )
    failure = (await site.server.restore(snapshot, false)).failure
  }
  if (failure === undefined) verify(copy)
  return failure
}

/** pg_dump orders objects of the same name by their age. */
const sorted = (dump: string): string => dump.split("\n--\n-- ").sort().join("\n-- ")

export function expectDump(site: Site, expected: string, database = site.database): void {
  const actual = sorted(site.dump(database))
  if (actual === sorted(expected)) return
  const reloaded = site.reloaded(expected)
  // The undo of a restore has been through two dumps.
  if (actual !== sorted(reloaded) && actual !== sorted(site.reloaded(reloaded)))
    expect(actual).toBe(sorted(expected))
}

function expectNotRewound(site: Site, issued: Record<string, number>): void {
  const moved = Object.entries(site.sequences()).filter(([name, value]) => value !== (issued[name] ?? value))
  expect(moved).toEqual([])
}
