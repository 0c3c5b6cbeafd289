import type { Schema, Table } from "../../core/migration/observation.ts"
import { smallTableBytes, withReferrers } from "./database.ts"
import type { Session } from "./postgres-client.ts"

/** A condition: the object `alias` of a catalog belongs to the application, and neither to the system nor to an extension. */
export const isOwn = (catalog: string, alias: string, namespace: string): string =>
  `${alias}.${namespace} IN (SELECT oid FROM pg_namespace WHERE nspname !~ '^pg_' AND nspname <> 'information_schema')
   AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = '${catalog}'::regclass AND objid = ${alias}.oid AND deptype = 'e')`

export const isOwnRelation = isOwn("pg_class", "c", "relnamespace")

/** The name of the relation `c` in findings, and in statements. */
const [nameOf, sqlNameOf] = [
  "CASE WHEN n.nspname = 'public' THEN c.relname::text ELSE n.nspname || '.' || c.relname END",
  `'"' || replace(n.nspname, '"', '""') || '"."' || replace(c.relname, '"', '""') || '"'`,
]
const relations = "pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace"
const rootOf = (oid: string): string => `coalesce(pg_partition_root(${oid})::oid, ${oid})`

/** The tables that hold rows. `root`: the table itself, or the one of which it is a partition. */
export type Storage = {
  readonly oid: number
  readonly sqlName: string
  readonly root: string
  readonly bytes: number
  readonly totalBytes: number
  /** The roots to which its foreign keys refer. */
  readonly refersTo: readonly string[]
}

export const storageIn = (session: Session): Promise<readonly Storage[]> =>
  session.rows<Storage>(`
    WITH names AS (SELECT c.oid, ${nameOf} AS name FROM ${relations})
    SELECT c.oid, ${sqlNameOf} AS "sqlName", (SELECT name FROM names WHERE oid = ${rootOf("c.oid")}) AS root,
      (CASE WHEN pg_relation_size(c.oid) > 0 THEN pg_table_size(c.oid) ELSE 0 END)::float8 AS bytes,
      pg_total_relation_size(c.oid)::float8 AS "totalBytes",
      ARRAY(SELECT name FROM pg_constraint k JOIN names ON names.oid = ${rootOf("k.confrelid")} WHERE k.conrelid = c.oid) AS "refersTo"
    FROM ${relations} WHERE c.relkind = 'r' AND ${isOwnRelation}`)

/** The tables whose rows a partial copy leaves out. */
export function largeTables(storage: readonly Storage[]): readonly string[] {
  const filled = storage.filter(({ bytes }) => bytes > 0)
  return withReferrers(
    filled.flatMap(({ root, bytes }) => (bytes > smallTableBytes ? root : [])),
    filled.flatMap(({ root: from, refersTo }) => refersTo.map((to) => ({ from, to }))),
  )
}

export type PostgresTable = Table & { readonly sqlName: string }

export async function schemaIn(
  session: Session,
): Promise<Schema & { readonly tables: readonly PostgresTable[] }> {
  const tables = await session.rows<PostgresTable>(`
    SELECT ${nameOf} AS name, ${sqlNameOf} AS "sqlName", c.relkind IN ('v', 'm') AS "isView",
      EXISTS (SELECT FROM pg_trigger WHERE tgrelid = c.oid AND NOT tgisinternal AND tgtype & 7 = 7) AS "hasInsertTrigger",
      (SELECT coalesce(json_strip_nulls(json_agg(json_build_object(
         'name', attname, 'kind', typcategory, 'type', format_type(atttypid, atttypmod), 'isRequired', attnotnull,
         'maxLength', CASE WHEN typcategory = 'S' AND atttypmod > 0 THEN atttypmod - 4 END,
         'hasDefault', atthasdef OR attidentity <> '' OR typdefault IS NOT NULL,
         'isKey', EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND indisprimary AND attnum = ANY (indkey))
       ) ORDER BY attnum)), '[]')
       FROM pg_attribute JOIN pg_type t ON t.oid = atttypid WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped) AS columns
    FROM ${relations} WHERE c.relkind IN ('r', 'p', 'v', 'm') AND NOT c.relispartition AND ${isOwnRelation} ORDER BY 1`)
  const routines = await session.rows<{ readonly hash: string }>(`
    SELECT md5(pg_get_functiondef(p.oid)) AS hash FROM pg_proc p WHERE prokind <> 'a' AND ${isOwn("pg_proc", "p", "pronamespace")}
    UNION SELECT md5(pg_get_triggerdef(oid)) FROM pg_trigger WHERE NOT tgisinternal ORDER BY 1`)
  const [others] = await session.values(`
    WITH own AS (SELECT c.oid, c.relkind, ${sqlNameOf} AS name FROM ${relations} WHERE ${isOwnRelation})
    SELECT md5(string_agg(definition, ' ' ORDER BY definition)) FROM (
      SELECT concat(name, pg_get_indexdef(oid), pg_get_viewdef(oid)) AS definition FROM own
      UNION ALL SELECT name || pg_get_constraintdef(k.oid) FROM pg_constraint k JOIN own ON own.oid = conrelid
      UNION ALL SELECT name || adnum || pg_get_expr(adbin, adrelid) FROM pg_attrdef JOIN own ON own.oid = adrelid
      UNION ALL SELECT concat(name, polname, pg_get_expr(polqual, polrelid)) FROM pg_policy JOIN own ON own.oid = polrelid
      UNION ALL SELECT enumtypid::regtype::text || enumlabel FROM pg_enum
      UNION ALL SELECT extname || extversion FROM pg_extension) definitions`)
  return {
    tables,
    routines: routines.map(({ hash }) => hash),
    digest: JSON.stringify([tables, routines, others]),
  }
}
