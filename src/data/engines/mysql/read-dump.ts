// Reads the SQL of mysqldump, mariadb-dump and phpMyAdmin, and adapts it to a server that has other users.
import { serviceLogin } from "../../../core/model/services.ts"
import { type Edit, editFile, endsOf, fromBytes, incompleteDump, toBytes } from "../dump-file.ts"
import type { Dump, OwnNames } from "../engine.ts"
import { type Statement, scanStatements } from "../sql-statements.ts"
import { lastingEngines, systemDatabases } from "./scripts.ts"

const name = "(?:`(?:[^`]|``)+`|[\\w$\\x80-\\xff]+)"
const pattern = (source: string, flags = "s"): RegExp => new RegExp(source.replaceAll("NAME", name), flags)
const unquoted = (text: string): string => fromBytes(text.replace(/^`(.*)`$/s, "$1").replaceAll("``", "`"))

const createTable = pattern(
  String.raw`^CREATE TABLE (?:IF NOT EXISTS )?(NAME).*\n\) ENGINE=(?:${lastingEngines.join("|")})\b`,
)
const addRows = pattern("^(?:INSERT|REPLACE) +(?:DELAYED +)?(?:IGNORE +)?INTO (NAME)")
const onDatabase = pattern(
  String.raw`^((?:/\*!\d+ )?(USE|(?:CREATE|ALTER|DROP) DATABASE) (?:/\*.*?\*/ |IF (?:NOT )?EXISTS )?)(NAME)`,
)
/** The accounts and the replication of the old server. */
const needless =
  /^((CREATE|ALTER) (USER|ROLE) |GRANT |SET (DEFAULT )?ROLE |SET @@GLOBAL\.GTID_PURGED|CHANGE (MASTER|REPLICATION) )/
/** A view or a trigger fails if the user that defined it does not exist. */
const definer = pattern("DEFINER=NAME(?:@NAME|@``)?")

/** `database`: the one in use. */
type Placed = Statement & { readonly database: string }

export async function readDump(file: string, signal: AbortSignal, own?: OwnNames): Promise<Dump> {
  const app = own?.database ?? serviceLogin
  const { head, tail } = await endsOf(file)
  // The second is the last statement that a dump without comments always has.
  if (!/-- Dump completed|=@OLD_COLLATION_CONNECTION/.test(tail)) throw incompleteDump()
  const tables = new Map<string, { readonly database: string; readonly name: string; rows: number }>()
  const statements: Placed[] = []
  const used = new Set<string>()
  let database = app
  function visit(statement: Statement): void {
    const { text, rows } = statement
    const [, , verb, named = ""] = onDatabase.exec(text) ?? []
    if (verb === "USE") {
      database = unquoted(named)
      used.add(database)
    }
    const [created, filled] = [createTable.exec(text)?.[1], addRows.exec(text)?.[1]]
    const table = { database, name: unquoted(created ?? filled ?? ""), rows: 0 }
    const [key, isSystem] = [JSON.stringify([database, table.name]), systemDatabases.includes(database)]
    if (created && !isSystem) tables.set(key, table)
    const known = tables.get(key)
    if (known) known.rows += rows
    if (!filled) statements.push({ ...statement, database })
    else if (isSystem) statements.push({ ...statement, text: "INSERT", database })
  }
  await scanStatements(file, "mysql", visit, signal)
  // A dump of one database names it only in a comment.
  const origin = used.size === 0 ? /^-- (?:Host: .*)?Database: `?(.+?)`?\r?$/m.exec(head)?.[1] : undefined
  // Only recent clients of MariaDB understand this line.
  const sandbox = /^\/\*M?!999999.*/.exec(head)?.[0] ?? ""
  return {
    isOwn: used.has(app) && !used.has("mysql"),
    tables: [...tables.values()].map(({ rows, ...table }) => ({ ...table, min: rows, max: rows })),
    prepare: (renamed) =>
      editFile(
        file,
        [
          ...(sandbox ? [{ start: 0, end: sandbox.length, text: "" }] : []),
          ...editsFor(statements, app, renamed ?? (origin && fromBytes(origin)), used.size === 0),
        ],
        signal,
      ),
  }
}

function editsFor(
  statements: readonly Placed[],
  app: string,
  renamed: string | undefined,
  isSingle: boolean,
): readonly Edit[] {
  const appName = `\`${toBytes(app).replaceAll("`", "``")}\``
  let isAppCreated = false
  function adapt({ text, database }: Placed): string {
    const [whole, before = "", verb, named = ""] = onDatabase.exec(text) ?? []
    const target = whole ? unquoted(named) : database
    if (needless.test(text) || systemDatabases.includes(target)) return nothing
    if (!whole)
      return /^\/\*M?!|^CREATE (?!TABLE)/.test(text)
        ? requalified(text.replace(definer, ""), renamed, appName)
        : text
    if (target !== app && target !== renamed && !isSingle) return text
    const own = `${before}${appName}${text.slice(whole.length)}`
    if (verb !== "CREATE DATABASE" || isAppCreated) return verb === "DROP DATABASE" ? nothing : own
    // The empty one would keep its own character set.
    isAppCreated = true
    return `DROP DATABASE ${appName}; ${own}`
  }
  return statements.flatMap((statement) => {
    const text = adapt(statement)
    return text === statement.text ? [] : { start: statement.start, end: statement.end, text }
  })
}

/** The client rejects an empty statement. */
const nothing = "DO 0"

/** Makes a view, a trigger or a routine refer to the application's database where it named the old one. */
function requalified(text: string, renamed: string | undefined, app: string): string {
  if (renamed === undefined) return text
  const own = RegExp.escape(toBytes(renamed))
  const strings = String.raw`'(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*"`
  const uses = pattern(
    String.raw`${strings}|(?<![.\w$\x60])(\x60${own}\x60|${own}(?![\w$]))((?:\.NAME)*)|\x60[^\x60]*\x60`,
    "gs",
  )
  // If a table or an alias has the same name, only a name of three parts is sure to begin with the database.
  const namesTable = pattern(
    String.raw`\b(?:FROM|JOIN|INTO|UPDATE|ON|AS)\s+\(*(?:NAME\.)?\x60?${own}\x60?(?![\w$.\x60])`,
    "i",
  )
  const parts = namesTable.test(text) ? /^(\.[^.]+){2}/ : /^\./
  return text.replace(uses, (whole, database?: string, rest = "", at = 0) => {
    const followsKeyword = /\b(FROM|JOIN|INTO|UPDATE)\s+\(*$/i.test(text.slice(Math.max(0, at - 20), at))
    return database && rest && (followsKeyword || parts.test(rest)) ? `${app}${rest}` : whole
  })
}
