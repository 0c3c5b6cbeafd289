import type { BreakingChange, Schema } from "./observation.ts"

type Edits = Partial<Record<BreakingChange, string>>

const general: Readonly<Record<BreakingChange, string>> = {
  required: "Give the column a DEFAULT in the migration, or allow NULL.",
  distinct: "Allow NULL in the column for now, and require it in a later release.",
  tightened: "First release code that always writes the column, and require it in a later release.",
  drop: "First release code that does not use it, and drop it in a later release.",
  rename: "Keep the old name in the database, or add the new column and drop the old one in a later release.",
}

/** By the table in which the framework records its migrations. */
const byFramework: Readonly<Record<string, Edits>> = {
  django_migrations: {
    required: "Use db_default= for this field (Django 5 or newer), or null=True.",
    distinct: "Use null=True for this field, and remove that in a later release.",
    drop: "Move the operation into SeparateDatabaseAndState(state_operations=[...]), allow NULL in a field that is required, and drop it in a later release.",
    rename: "Keep the old name in the database with db_column= or db_table.",
  },
  alembic_version: {
    required: "Pass server_default= for this column and keep it, or nullable=True.",
    distinct: "Pass nullable=True for this column, and require it in a later release.",
    rename: 'Keep the old name in the database, as in mapped_column("old_name").',
  },
  ar_internal_metadata: {
    required: "Pass default: for this column and keep it, or leave out null: false.",
    distinct: "Leave out null: false for this column, and require it in a later release.",
    drop: "First release a commit that adds a column to ignored_columns or stops using the table, and drop it in a later release.",
    rename: "Keep the old name in the database, and use alias_attribute or table_name=.",
  },
  knex_migrations: {
    required: "Add .defaultTo() to this column and keep it, or leave out .notNullable().",
    distinct: "Leave out .notNullable() for this column, and require it in a later release.",
  },
  _prisma_migrations: {
    required: "Add @default() with a constant to this field, or make it optional.",
    distinct: "Make this field optional, and require it in a later release.",
    drop: "First release it with @ignore or @@ignore, and drop it in a later release.",
    rename: "Keep the old name in the database with @map() or @@map().",
  },
  SequelizeMeta: {
    required: "Set defaultValue for this column in the migration, or allowNull: true.",
    distinct: "Set allowNull: true for this column, and require it in a later release.",
    rename: "Keep the old name in the database with the option field or tableName.",
  },
}

/** The edit that makes a change safe, in the terms of the framework that manages the schema. */
export function editFor(change: BreakingChange, { tables }: Schema): string {
  const [, edits] =
    Object.entries(byFramework).find(([history]) =>
      tables.some(({ name }) => name === history || name.endsWith(`.${history}`)),
    ) ?? []
  return edits?.[change] ?? general[change]
}
