// Reads the SQL of pg_dump and pg_dumpall, and adapts it to a server that has other roles, locales and versions.
import { serviceLogin } from "../../../core/model/services.ts"
import { quoted } from "../../../core/model/sql-names.ts"
import { type Edit, editFile, endsOf, fromBytes, incompleteDump, toBytes } from "../dump-file.ts"
import type { Dump, OwnNames } from "../engine.ts"
import { reportFile } from "../shell.ts"
import { type Statement, scanStatements } from "../sql-statements.ts"

const name = String.raw`(?:"(?:[^"]|"")+"|[^\s".,;()]+)`
const pattern = (source: string): RegExp =>
  new RegExp(`^${source.replaceAll("QUALIFIED", "(?:NAME\\.)?NAME").replaceAll("NAME", name)}`, "s")
const unquoted = (text: string): string =>
  text.replace(/"((?:[^"]|"")+)"/g, (_, inner: string) => inner.replaceAll('""', '"'))
const literal = (text: string): string => `E'${text.replace(/['\\]/g, "$&$&")}'`

const createTable = pattern("CREATE (?:UNLOGGED )?TABLE (?:IF NOT EXISTS )?(QUALIFIED)")
const addRows = pattern("(?:COPY|INSERT INTO) (QUALIFIED)")
const attachPartition = pattern("ALTER TABLE ONLY QUALIFIED ATTACH PARTITION (QUALIFIED)")
/** Dumps from before 2018 name the schema of their tables only here. */
const setSchema = pattern("SET search_path = (NAME)")
const isQualified = pattern(String.raw`NAME\.`)
const createDatabase = pattern("CREATE DATABASE (NAME)")
const createRole = pattern("CREATE ROLE (NAME)")
const setOwner = pattern("ALTER (?!TABLESPACE).* OWNER TO (NAME)$")
const ownSchema = pattern(String.raw`ALTER SCHEMA (NAME) OWNER TO \1$`)
const roleSearchPath = pattern("ALTER ROLE (NAME) (?:IN DATABASE NAME )?SET search_path TO (.*)")
const privilege = /^(GRANT|REVOKE|ALTER DEFAULT PRIVILEGES) /
const namedRoles = new RegExp(` (?:TO|FROM|FOR ROLE|USER MAPPING FOR) (${name}(?:, ${name})*)`, "g")

/** The new server is empty, has no tablespaces, and may be older than the program that wrote the dump. */
const needless = pattern(
  String.raw`(?:DROP |ALTER TABLE (?:IF EXISTS )?(?:ONLY )?QUALIFIED (?:DROP CONSTRAINT|ALTER COLUMN NAME DROP DEFAULT)|\\(?:un)?restrict |SET (?:transaction_timeout|default_tablespace) |(?:CREATE|ALTER|COMMENT ON) TABLESPACE )`,
)
const definedRole = pattern("(?:CREATE|ALTER) ROLE (NAME)(?:$| WITH )")

/** `hasOthers`: an extension or a partitioned table may add rows that the dump does not list for this table. */
type Table = {
  readonly database: string
  readonly name: string
  rows: number
  hasOthers: boolean
  isPartitioned: boolean
}

export async function readDump(
  file: string,
  signal: AbortSignal,
  own: OwnNames = { user: serviceLogin, database: serviceLogin },
): Promise<Dump> {
  const { head, tail, size } = await endsOf(file)
  const isCluster = head.includes("PostgreSQL database cluster dump")
  if (!tail.includes(`PostgreSQL database ${isCluster ? "cluster " : ""}dump complete`))
    throw incompleteDump()
  const tables = new Map<string, Table>()
  const others: Statement[] = []
  let [database, schema, encoding] = [own.database, "public", "utf-8"]
  function tableNamed(text: string): Table {
    const name = fromBytes(unquoted(isQualified.test(text) ? text : `${schema}.${text}`), encoding)
    const key = JSON.stringify([database, name])
    const table = tables.get(key) ?? { database, name, rows: 0, hasOthers: true, isPartitioned: false }
    tables.set(key, table)
    return table
  }
  function visit(statement: Statement): void {
    const { text, rows } = statement
    const [filled, created, partition] = [addRows, createTable, attachPartition].map(
      (one) => one.exec(text)?.[1],
    )
    schema = setSchema.exec(text)?.[1] ?? schema
    if (filled) tableNamed(filled).rows += rows
    else if (created)
      Object.assign(tableNamed(created), {
        hasOthers: /^[^(]* PARTITION OF /.test(text),
        isPartitioned: text.includes("\nPARTITION BY "),
      })
    else if (partition) tableNamed(partition).hasOthers = true
    else if (text.startsWith("\\connect ")) database = connectedDatabase(text)
    else if (text.startsWith("SET client_encoding "))
      encoding = encodings[text.split("'")[1] ?? ""] ?? "utf-8"
    else if (!text.startsWith("SELECT ")) others.push(statement)
  }
  await scanStatements(file, "postgresql", visit, signal)
  const isOwn =
    isCluster &&
    [own, own.former ?? own].some((one) => creates(createRole, one.user, others) && hasDatabase(one, others))
  return {
    isOwn,
    tables: [...tables.values()].map(({ database, name, rows, hasOthers, isPartitioned }) => ({
      database,
      name,
      min: isPartitioned ? 0 : rows,
      max: hasOthers ? Infinity : rows,
    })),
    prepare: (renamed) => editFile(file, editsFor(others, { own, isOwn, renamed, size }), signal),
  }
}

const names = (what: RegExp, wanted: string, text: string): boolean =>
  unquoted(what.exec(text)?.[1] ?? "") === toBytes(wanted)

const creates = (what: RegExp, wanted: string, statements: readonly Statement[]): boolean =>
  statements.some(({ text }) => names(what, wanted, text))

/** Every server has the database postgres, so no dump creates it. */
const hasDatabase = ({ database }: OwnNames, statements: readonly Statement[]): boolean =>
  database === "postgres" || creates(createDatabase, database, statements)

const encodings: Readonly<Record<string, string>> = {
  LATIN1: "iso-8859-1",
  LATIN2: "iso-8859-2",
  LATIN9: "iso-8859-15",
  WIN1250: "windows-1250",
  WIN1251: "windows-1251",
  WIN1252: "windows-1252",
}

function connectedDatabase(command: string): string {
  const argument = unquoted(command.replace(/^\\connect (-reuse-previous=on )?/, ""))
  return fromBytes(/^dbname='(.*)'$/s.exec(argument)?.[1]?.replace(/\\(.)/g, "$1") ?? argument)
}

type Plan = {
  readonly own: OwnNames
  readonly isOwn: boolean
  readonly renamed: string | undefined
  readonly size: number
}

function editsFor(statements: readonly Statement[], { own, isOwn, renamed, size }: Plan): readonly Edit[] {
  const texts = statements.map(({ text }) => text)
  const edits = statements.flatMap(({ start, end, text }) => {
    // The server has its administrator already, with the password that is in effect.
    const adapted = names(definedRole, own.user, text) ? "" : adapt(text, isOwn)
    return adapted === text ? [] : { start, end, text: adapted }
  })
  const [app, createsApp] = [toBytes(quoted(own.database)), hasDatabase(own, statements)]
  // The script begins in the database postgres.
  const before = [
    ...(isOwn ? [] : rolesIn(texts)).map((role) =>
      unless("duplicate_object OR reserved_name", `CREATE ROLE ${role}`),
    ),
    ...(createsApp ? [] : [`CREATE DATABASE ${app}`]),
  ].map((text) => `${text};\n`)
  const searchPath = isOwn ? undefined : searchPathIn(texts)
  const after = [
    ...(renamed
      ? [`DROP DATABASE ${app}`, `ALTER DATABASE ${toBytes(quoted(renamed))} RENAME TO ${app}`]
      : []),
    ...(renamed === "postgres" ? ["CREATE DATABASE postgres TEMPLATE template0"] : []),
    ...(searchPath ? [`ALTER DATABASE ${app} SET search_path TO ${searchPath}`] : []),
  ].map((text) => `${text};\n`)
  return [
    { start: 0, end: 0, text: `${before.join("")}${createsApp ? "" : `\\connect ${app}\n`}` },
    ...edits,
    { start: size, end: size, text: `\n\\connect template1\n${after.join("")}` },
  ]
}

/** A dump of another server gives its objects to the application, and none of its roles can sign in. */
function adapt(text: string, isOwn: boolean): string {
  if (needless.test(text)) return ""
  if (/^CREATE DATABASE (template1|postgres) /.test(text)) return ""
  if (createDatabase.test(text)) return withAvailableLocale(text)
  if (text === "CREATE SCHEMA public") return "CREATE SCHEMA IF NOT EXISTS public"
  if (isOwn) return text
  if (setOwner.test(text) || /^(RE)?SET SESSION AUTHORIZATION|^ALTER TABLESPACE/.test(text)) return ""
  if (/^ALTER ROLE .* WITH /.test(text))
    return text.replace(/ LOGIN /, " NOLOGIN ").replace(/ PASSWORD '.*?'/, "")
  // The functions of an extension, and the predefined roles, differ between versions.
  return privilege.test(text)
    ? unless(
        "undefined_object OR undefined_function OR undefined_table",
        text.replace(/ GRANTED BY \S+$/, ""),
      )
    : createRole.test(text)
      ? unless("duplicate_object", text)
      : text
}

const unless = (errors: string, sql: string): string =>
  `DO ${literal(`BEGIN EXECUTE ${literal(sql)}; EXCEPTION WHEN ${errors} THEN NULL; END`)}`

/** The roles of privileges and policies, which a dump of one database does not create. */
function rolesIn(texts: readonly string[]): readonly string[] {
  const lists = texts
    .filter((text) => privilege.test(text) || /^CREATE (POLICY|USER MAPPING) /.test(text))
    .flatMap((text) => [...text.replace(/ (USING|WITH CHECK) \(.*/s, "").matchAll(namedRoles)])
  const roles = lists.flatMap(([, list = ""]) => list.match(new RegExp(name, "g")) ?? [])
  return [...new Set(roles)].filter((role) => role.toUpperCase() !== "PUBLIC")
}

/** The search path with which the former owner of the tables found them, unless it is the usual one. */
function searchPathIn(texts: readonly string[]): string | undefined {
  const owner = setOwner.exec(
    texts.find((text) => /^ALTER TABLE /.test(text) && setOwner.test(text)) ?? "",
  )?.[1]
  if (owner === undefined || texts.some((text) => /^ALTER DATABASE .* SET search_path /.test(text)))
    return undefined
  const declared = texts.map((text) => roleSearchPath.exec(text)).find((found) => found?.[1] === owner)?.[2]
  const hasOwnSchema = texts.some((text) => ownSchema.exec(text)?.[1] === owner)
  return declared?.replace("'$user'", owner) ?? (hasOwnSchema ? `${owner}, public` : undefined)
}

/**
 * A bare server has few locales. The indexes are built anew, so the database can use ICU's rules for the same language
 * instead, or else sort by code point.
 */
function withAvailableLocale(create: string): string {
  const setting = / (?:LOCALE|LC_COLLATE|LC_CTYPE) = '([^']*)'/g
  const locales = [...create.matchAll(setting)].map(([, locale = ""]) => locale)
  const [locale] = locales
  if (locale === undefined) return create
  const withLocale = (sql: string, other: string): string =>
    `${sql} LC_COLLATE = '${other}' LC_CTYPE = '${other}'`
  const [bare, language] = [create.replace(setting, ""), /^[a-z]+_[A-Z]+/.exec(locale)?.[0].replace("_", "-")]
  const isUnicode = bare.includes("ENCODING = 'UTF8'")
  const plain = withLocale(bare, isUnicode ? "C.UTF-8" : "C")
  const hasProvider = /LOCALE_PROVIDER = (?!libc)/.test(bare)
  const icu = `${plain.replace(" LOCALE_PROVIDER = libc", "")} LOCALE_PROVIDER = icu ICU_LOCALE = '${language}'`
  const note = (order: string): string =>
    literal(
      `note\tThis server lacks the locale ${locale}, so the database ${createDatabase.exec(create)?.[1]} sorts text ${order}. To get the former order, install the locale, and load the data again.`,
    )
  return `CREATE OR REPLACE FUNCTION pg_temp.has_locale(locale text) RETURNS boolean LANGUAGE plpgsql
  AS 'BEGIN PERFORM set_config(''lc_time'', locale, true); RETURN true; EXCEPTION WHEN invalid_parameter_value THEN RETURN false; END';
SELECT * FROM (VALUES
  (1, ${locales.map((one) => `pg_temp.has_locale(${literal(one)})`).join(" AND ")}, ${literal(create)}, ''),
  (2, ${hasProvider}, ${literal(plain)}, ''),
  (3, ${isUnicode} AND current_setting('server_version_num')::int >= 150000 AND EXISTS (SELECT FROM pg_collation WHERE collname = '${language}-x-icu'), ${literal(icu)}, ${note(`by the rules of ICU for ${language}`)}),
  (4, true, ${literal(plain)}, ${note("by code point")})
) AS choice (rank, fits, sql, note) WHERE fits ORDER BY rank LIMIT 1 \\gset choice_
SELECT :'choice_note' \\g |cat >>${reportFile}
:choice_sql`
}
