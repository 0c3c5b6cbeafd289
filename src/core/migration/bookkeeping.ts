import type { DatabaseChange, Schema, TableChange } from "./observation.ts"

/** Tools add a row to these for each migration, or in Django's case for each model. */
const histories: ReadonlySet<string> = new Set([
  ...["django_migrations", "django_content_type", "auth_permission", "alembic_version", "aerich"],
  ...["schema_migrations", "ar_internal_metadata", "migrations", "doctrine_migration_versions", "phinxlog"],
  ...["knex_migrations", "_prisma_migrations", "sequelizemeta", "__drizzle_migrations", "kysely_migration"],
  ...["mikro_orm_migrations", "pgmigrations", "flyway_schema_history", "databasechangelog", "schema_version"],
  ...["__efmigrationshistory", "goose_db_version", "gorp_migrations", "atlas_schema_revisions"],
  ...["_sqlx_migrations", "__diesel_schema_migrations", "seaql_migrations"],
])

/** Tools keep the schema's version or their lock in the only row of these. */
const registers: ReadonlySet<string> = new Set([
  ...["alembic_version", "schema_migrations", "schema_version", "schema_info", "db_version", "version"],
  ...["knex_migrations_lock", "kysely_migration_lock", "databasechangeloglock"],
])

const unqualified = (table: string): string => table.slice(table.lastIndexOf(".") + 1).toLowerCase()

export const isToolTable = (table: string): boolean =>
  histories.has(unqualified(table)) || registers.has(unqualified(table))

/** Whether the rows of a table have changed only as they do when a migration tool records its work. */
export const isBookkeeping = ({ name, rows, rowsAfter, altered }: TableChange): boolean =>
  (histories.has(unqualified(name)) && altered === 0) ||
  (registers.has(unqualified(name)) && rows <= 1 && rowsAfter === 1)

/** Django and Prisma reorder the columns when they rebuild a SQLite table, and name them in every statement. */
export const ignoresColumnOrder = ({ tables }: Schema): boolean =>
  tables.some(({ name }) => name === "django_migrations" || name === "_prisma_migrations")

/** Whether a command has changed a definition, or a migration tool's record of its work. */
export const hasMigrated = ({ before, after, tables }: DatabaseChange): boolean =>
  before.digest !== after.digest ||
  tables.some(
    ({ name, rows, rowsAfter, altered }) => isToolTable(name) && (rows !== rowsAfter || altered > 0),
  )
