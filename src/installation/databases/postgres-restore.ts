import { once } from "node:events"
import { rm, writeFile } from "node:fs/promises"
import { pipeline } from "node:stream/promises"
import { errorText } from "../../lib/error-text.ts"
import type { Address } from "./addresses.ts"
import { quoted, type Replacement } from "./database.ts"
import { isOwn, isOwnRelation, storageIn } from "./postgres-catalog.ts"
import { connect, programOf, toolOptions } from "./postgres-client.ts"
import { outputOf, startTool } from "./tool.ts"

const forEach = (statements: string): string =>
  `DO $$ DECLARE statement text; BEGIN FOR statement IN ${statements} LOOP EXECUTE statement; END LOOP; END $$;\n`

/** This mode lets others read, and so lets pg_dump save the present state. */
const lockTables = forEach(
  `SELECT format('LOCK %s IN EXCLUSIVE MODE', c.oid::regclass) FROM pg_class c WHERE relkind IN ('r', 'p') AND ${isOwnRelation}`,
)

/** pg_restore drops only what the archive has, and would leave what the migration has added. */
const dropObjects = [
  `SELECT format('DROP %s IF EXISTS %s CASCADE', CASE relkind WHEN 'v' THEN 'VIEW' WHEN 'm' THEN 'MATERIALIZED VIEW' ELSE 'TABLE' END, c.oid::regclass)
   FROM pg_class c WHERE relkind IN ('r', 'p', 'v', 'm') AND ${isOwnRelation}`,
  `SELECT format('DROP SEQUENCE IF EXISTS %s CASCADE', c.oid::regclass) FROM pg_class c WHERE relkind = 'S' AND ${isOwnRelation}`,
  `SELECT format('DROP TYPE IF EXISTS %s CASCADE', t.oid::regtype) FROM pg_type t WHERE typtype IN ('e', 'd', 'c', 'r') AND ${isOwn("pg_type", "t", "typnamespace")}`,
  `SELECT format('DROP ROUTINE IF EXISTS %s CASCADE', p.oid::regprocedure) FROM pg_proc p WHERE ${isOwn("pg_proc", "p", "pronamespace")}`,
].map(forEach)

/** Opens the transaction in which a database is replaced. The server undoes it if the connection ends first. */
export async function beginReplacement(address: Address, signal: AbortSignal): Promise<Replacement> {
  const options = toolOptions(address, signal)
  const psql = startTool([programOf("psql"), "--no-psqlrc", "--quiet", "--set=ON_ERROR_STOP=1"], {
    ...options,
    isUrgent: true,
  })
  const { stdin, stdout } = psql.child
  stdin.write(
    `SET client_min_messages = error; SET lock_timeout = '30s'; SET statement_timeout = 0;
     SET idle_in_transaction_session_timeout = 0; BEGIN; ${lockTables}\\echo locked\n`,
  )
  await Promise.race([once(stdout, "data"), psql.done])
  stdout.resume()
  return {
    async commit(file) {
      const list = `${file}.list`
      try {
        await writeFile(list, await entriesToRestore(address, file, signal))
        stdin.write(dropObjects.join(""))
        const script = startTool(
          [programOf("pg_restore"), "--clean", "--if-exists", `--use-list=${list}`, "--file=-", file],
          options,
        )
        const written = pipeline(script.child.stdout, forOlderServers, stdin, { end: false })
        // A script that breaks off must never be committed.
        await Promise.race([Promise.all([written, script.done]), psql.done]).catch(async (error: unknown) => {
          script.child.kill("SIGKILL")
          stdin.end()
          await psql.done
          throw error
        })
        stdin.end("\nCOMMIT;\nANALYZE;\n")
        await psql.done
      } finally {
        await rm(list, { force: true })
      }
    },
    async [Symbol.asyncDispose]() {
      stdin.end()
      await psql.done.catch(() => undefined)
    },
  }
}

/** Leaves out the schemas and extensions that exist, which the application's role may not own. */
async function entriesToRestore(address: Address, file: string, signal: AbortSignal): Promise<string> {
  await using session = await connect(address, signal)
  const existing = await session.rows<{ readonly entry: string }>(
    "SELECT 'SCHEMA ' || nspname AS entry FROM pg_namespace UNION SELECT 'EXTENSION ' || extname FROM pg_extension",
  )
  const entries = await outputOf([programOf("pg_restore"), "--list", file], { signal })
  const isPresent = (line: string): boolean => {
    const [, kind, name] =
      /^\d+; \d+ \d+ (?:(?:COMMENT|ACL) - )?(SCHEMA|EXTENSION) (?:- )?"?([^\s"]+)/.exec(line) ?? []
    return (
      existing.some(({ entry }) => entry === `${kind} ${name}`) || /^\d+; \d+ \d+ DEFAULT ACL /.test(line)
    )
  }
  return entries
    .split("\n")
    .filter((line) => !isPresent(line))
    .join("\n")
}

/** From version 17, a script begins with a setting that older servers reject. */
async function* forOlderServers(chunks: AsyncIterable<Buffer>): AsyncIterable<Buffer> {
  let head: Buffer | undefined = Buffer.alloc(0)
  const adapted = (start: Buffer): Buffer =>
    Buffer.from(start.toString("latin1").replace("\nSET transaction_timeout = 0;", ""), "latin1")
  for await (const chunk of chunks) {
    if (!head) {
      yield chunk
      continue
    }
    head = Buffer.concat([head, chunk])
    if (head.length < 1_024) continue
    yield adapted(head)
    head = undefined
  }
  if (head) yield adapted(head)
}

/** Restores an archive into a new database on the same server, and returns its name. */
export async function restoreBeside(
  address: Address,
  file: string,
  snapshot: string,
  signal: AbortSignal,
): Promise<string> {
  const database = `${address.database.slice(0, 36)}_restored_${snapshot.replace("-", "_")}`
  // It must outlast a cancellation, in order to drop the new database.
  await using session = await connect(address, new AbortController().signal)
  if ((await session.rows("SELECT FROM pg_database WHERE datname = $1", [database])).length === 0)
    await session.rows(`CREATE DATABASE ${quoted(database)} TEMPLATE template0`).catch((error: unknown) => {
      throw new Error(
        `${errorText(error)}; run ALTER ROLE ${quoted(address.user)} CREATEDB, or have an administrator create the database ${database} for that role`,
      )
    })
  const beside = { ...address, database }
  {
    // An interrupted restore leaves it empty.
    await using inside = await connect(beside, signal)
    if ((await storageIn(inside)).length > 0)
      throw new Error(`the database ${database} exists; use it, or drop it first`)
  }
  try {
    await session.rows(`REVOKE ALL ON DATABASE ${quoted(database)} FROM PUBLIC`)
    await using replacement = await beginReplacement(beside, signal)
    await replacement.commit(file)
    return database
  } catch (error) {
    await session.rows(`DROP DATABASE ${quoted(database)}`).catch(() => undefined)
    throw error
  }
}
