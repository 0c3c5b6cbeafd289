import type { Schema, Table } from "../../core/migration/observation.ts"
import { isOwn, isOwnRelation, nameOf, relations, sqlNameOf } from "./postgres-catalog.ts"
import type { Session } from "./postgres-client.ts"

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
