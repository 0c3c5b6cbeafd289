import pg from "pg"
import type { SchemaObject } from "../../../core/migration/observation.ts"
import { isOwnRelation, nameOf, relations, sqlNameOf } from "./catalog.ts"
import type { Session } from "./client.ts"
import { describedCatalogs, firstUserOid, isUserRelation, rowWithout, sequenceOwner } from "./objects.ts"
import { type PostgresSchema, schemaIn } from "./schema.ts"

/** The definitions of a copy, and all of its content except the rows of its tables. `roles`: those of its source. */
export async function stateOf(superuser: Session, roles: readonly string[]): Promise<PostgresSchema> {
  const schema = await schemaIn(superuser)
  const [largeObjects] = await superuser.values("SELECT count(*) FROM pg_largeobject_metadata")
  const contents = [
    ...(await positionsIn(superuser)),
    ...(await otherRowsIn(superuser)),
    ...(await otherCatalogsIn(superuser, roles)),
  ]
  return { ...schema, objects: [...schema.objects, ...contents], largeObjects: Number(largeObjects) }
}

type Named = { readonly name: string; readonly sqlName: string }

async function positionsIn(session: Session): Promise<readonly SchemaObject[]> {
  const sequences = await session.rows<Named & { readonly table: string | null; readonly start: string }>(`
    SELECT ${nameOf} AS name, ${sqlNameOf} AS "sqlName", ${sequenceOwner} AS "table", seqstart AS start
    FROM ${relations} JOIN pg_sequence ON seqrelid = c.oid WHERE ${isUserRelation}`)
  const positions: SchemaObject[] = []
  for (const { name, sqlName, table, start } of sequences) {
    const [value, isCalled] = await session.values(`SELECT last_value, is_called FROM ${sqlName}`)
    const definition = `${name} ${value} ${isCalled}`
    if (isCalled || value !== start)
      positions.push({
        kind: "position",
        name: `of ${name}`,
        table: table ?? undefined,
        definition,
        position: Number(value),
      })
  }
  return positions
}

/** A hash of the rows of a query, in any order. */
async function hashOf(session: Session, query: string): Promise<string> {
  const hash = `hashtextextended(ROW(hashed.*)::text COLLATE "C", 0)`
  return String(await session.values(`SELECT count(*), sum(${hash}) FROM (${query}) hashed`))
}

/** Materialized views, and the tables of extensions. */
async function otherRowsIn(session: Session): Promise<readonly SchemaObject[]> {
  const stored = await session.rows<Named>(`
    SELECT ${nameOf} AS name, ${sqlNameOf} AS "sqlName" FROM ${relations}
    WHERE ${isUserRelation} AND (relkind = 'm' AND relispopulated OR relkind = 'r' AND NOT (${isOwnRelation}))`)
  const contents: SchemaObject[] = []
  for (const { name, sqlName } of stored)
    contents.push({
      kind: "content",
      name: `of ${name}`,
      definition: await hashOf(session, `TABLE ${sqlName}`),
    })
  return contents
}

/** These follow from the other catalogs, or from the rows. */
const derivedCatalogs: readonly string[] = [
  ...["pg_depend", "pg_shdepend", "pg_init_privs"],
  ...["pg_statistic", "pg_statistic_ext_data"],
]

/** Every catalog that nothing else describes, so that no kind of object goes unnoticed in any version. */
async function otherCatalogsIn(session: Session, roles: readonly string[]): Promise<readonly SchemaObject[]> {
  const catalogs = await session.rows<{ readonly name: string }>(
    "SELECT relname AS name FROM pg_class WHERE relnamespace = 'pg_catalog'::regnamespace AND relkind = 'r' AND relname <> ALL ($1)",
    [[...describedCatalogs, ...derivedCatalogs]],
  )
  const queries = new Map([
    ...catalogs.map(({ name }) => [name, `TABLE pg_catalog.${name}`] as const),
    ...partsOf(roles),
  ])
  const objects: SchemaObject[] = []
  for (const [name, query] of queries) {
    const kind = name === "pg_description" || name === "pg_shdescription" ? "comments" : "catalog"
    objects.push({ kind, name, definition: await hashOf(session, query) })
  }
  return objects
}

/** The catalogs of which only a part counts. The copy of another database adds itself and superusers to the server. */
function partsOf(roles: readonly string[]): ReadonlyMap<string, string> {
  const current = "FROM pg_database d WHERE datname = current_database()"
  const ofSystem = `WHERE oid < ${firstUserOid}`
  return new Map([
    ["pg_database", `SELECT ${rowWithout("d", "oid datfrozenxid datminmxid")} ${current}`],
    [
      "pg_db_role_setting",
      `SELECT setrole, setconfig FROM pg_db_role_setting WHERE setdatabase IN (0, (SELECT oid ${current}))`,
    ],
    [
      "pg_authid",
      `SELECT * FROM pg_authid WHERE NOT rolsuper OR rolname = ANY (ARRAY[${roles.map(pg.escapeLiteral)}]::name[])`,
    ],
    ["pg_file_settings", "SELECT name, setting FROM pg_file_settings"],
    ["pg_class", `SELECT oid, relname, relacl FROM pg_class ${ofSystem}`],
    ["pg_proc", `SELECT oid, xmin FROM pg_proc ${ofSystem}`],
    ["pg_type", `SELECT oid, xmin FROM pg_type ${ofSystem}`],
  ])
}
