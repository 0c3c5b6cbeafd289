import { splitLine } from "../model/compose/logs.ts"
import { listOf } from "../model/format-numbers.ts"
import type { Schema } from "./observation.ts"

/** The errors of SQLite and PostgreSQL that are caused by the rows, and never by the throwaway environment. */
const rowErrors: readonly (readonly [RegExp, string])[] = [
  [/UNIQUE constraint failed|could not create unique index|violates unique constraint/, "duplicate values"],
  [
    /NOT NULL constraint failed|contains null values|violates not-null constraint|add a NOT NULL column/,
    "missing values",
  ],
  [/FOREIGN KEY constraint failed|violates foreign key constraint|invalid foreign key/, "a foreign key"],
  [/CHECK constraint failed|violates check constraint|is violated by some row/, "a check constraint"],
  [
    /invalid input (syntax|value) for|value too long for type|out of range for type|field overflow/,
    "values of another type",
  ],
  // A bridge leaves a default that the application's migrations do not know.
  [
    /default for column .* cannot be cast/,
    "a default that must be dropped before its column changes its type",
  ],
]

/** Errors of migration tools whose exception, such as Django's `CommandError`, says nothing by itself. */
const toolErrors: readonly (readonly [RegExp, string])[] = [
  [
    /Conflicting migrations detected|Multiple head revisions are present/,
    "two migrations follow the same one, and need a migration that merges them",
  ],
  [
    /reference nonexistent parent node|Cannot find a migration matching|Can't locate revision identified by/,
    "it needs a migration that is not in the commit",
  ],
  [/is applied before its dependency/, "a migration that has run already depends on one that has not"],
  [/No installed app with label/, "it names an application that is not installed"],
  [/SystemCheckError: /, "the framework's checks reject the code"],
]

const exceptionName = /\b[A-Z][a-z]+(?:[A-Z][a-z]+)*(?:Error|Exception)\b/g

/** `clause` has only names that the schema has too. */
export type FailureCause = { readonly isCausedByRows: boolean; readonly clause: string | undefined }

/** Explains a command's failure without quoting its output, which may contain values. */
export function causeOfFailure(output: string, schemas: readonly Schema[]): FailureCause {
  const lines = output.split("\n")
  for (const [pattern, cause] of rowErrors) {
    const at = lines.findLastIndex((line) => pattern.test(line))
    if (at < 0) continue
    const names = namesIn(lines.slice(at, at + 2).join("\n"), schemas)
    return { isCausedByRows: true, clause: names.length > 0 ? `${cause} in ${listOf(names)}` : cause }
  }
  const explained = (line: string): string | undefined =>
    toolErrors.find(([pattern]) => pattern.test(line))?.[1]
  const { container, text } = splitLine(
    lines.findLast((line) => explained(line) ?? line.match(exceptionName)) ?? "",
  )
  const [exception, cause] = [text.match(exceptionName)?.at(-1), explained(text)]
  const place = exception && container ? `${exception} in its container ${container}` : exception
  return { isCausedByRows: false, clause: [place, cause].filter(Boolean).join(": ") || undefined }
}

/** Names of indexes and of temporary tables contain those of the table and the column, between underscores. */
function namesIn(text: string, schemas: readonly Schema[]): readonly string[] {
  const words = (name: string): string => ` ${name.replaceAll(/[^\p{L}\p{N}]+/gu, " ")} `
  const has = (name: string): boolean => words(text).includes(words(name))
  return schemas
    .flatMap(({ tables }) => tables.filter(({ name }) => has(name)))
    .flatMap(({ name, columns }) => {
      const named = columns.filter((column) => has(column.name) && !words(name).includes(words(column.name)))
      return named.length > 0 ? named.map((column) => `${name}.${column.name}`) : name
    })
}
