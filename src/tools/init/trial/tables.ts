import { type Guess, union } from "../guess.ts"
import type { Project } from "../project.ts"
import { isTest } from "../source.ts"
import { sqlService, withService } from "./connections.ts"
import type { Correction } from "./trial-state.ts"

/** The next migration to try, for a project that has several. */
export function withOtherRelease(found: Guess): Correction | undefined {
  const [release, ...otherReleases] = found.otherReleases ?? []
  return release === undefined
    ? undefined
    : { found: { ...found, release, otherReleases }, because: `it may need another migration: ${release}` }
}

/** Another way to create the tables, for an application that serves with none or few. */
export function withTables(found: Guess, project: Project, tableCount: number): Correction | undefined {
  return (
    (tableCount === 0 ? withOtherRelease(found) : undefined) ??
    (found.release === undefined ? withSchemaFile(found, project, tableCount) : undefined)
  )
}

/** Loads the project's file of `CREATE TABLE` statements, unless the database already has most of those tables. */
export function withSchemaFile(found: Guess, project: Project, tableCount = 0): Correction | undefined {
  const use = sqlService(found)
  if (!use || use.schemaFile !== undefined) return undefined
  const other = use.name === "mysql" ? /sqlite|postgres|pgsql|migrat/i : /sqlite|mysql|maria|migrat/i
  const tablesIn = (file: string): number => project.read(file)?.match(/CREATE TABLE/gi)?.length ?? 0
  const [single] = project.files
    .filter(
      (file) =>
        file.endsWith(".sql") && !isTest(file) && !other.test(file) && tablesIn(file) > 2 * tableCount,
    )
    .toSorted((a, b) => tablesIn(b) - tablesIn(a))
  const schemaFile = single ?? (tableCount === 0 ? migrationFiles(project) : undefined)
  if (schemaFile === undefined) return undefined
  const selected = /^(?:USE|\\c(?:onnect)?) [`"]?([\w-]+)/im.exec(project.read(schemaFile) ?? "")?.[1]
  const databases = union(selected === undefined ? [] : [selected], use.databases)
  return {
    found: withService(found, { ...use, schemaFile, databases }),
    because: `its tables are missing, so the trial loads ${schemaFile}`,
  }
}

/** Numbered migrations in plain SQL, unless they also contain the statements that undo them. */
function migrationFiles({ files, read }: Project): string | undefined {
  const first = files.find((file) => /^[\w/-]*migrations\/\d[\w-]*(\.up)?\.sql$/.test(file))
  const hasUndo =
    /^--.*\bdown\b/im.test(read(first ?? "") ?? "") || files.some((file) => /[_-]down\.sql$/.test(file))
  return hasUndo ? undefined : first?.replace(/[\w-]+(?=(\.up)?\.sql$)/, "*")
}
