import { readdirSync, readFileSync } from "node:fs"
import pg from "pg"
import { connect } from "./database.ts"

/** Applies each new file of migrations/ in a transaction. */
export async function migrate(): Promise<void> {
  const database = connect()
  await database.query("create table if not exists migrations (name text primary key)")
  for (const name of readdirSync("migrations").sort()) {
    const { rowCount } = await database.query("select from migrations where name = $1", [name])
    if (rowCount) continue
    const sql = readFileSync(`migrations/${name}`, "utf8")
    await database.query(`${sql}; insert into migrations values (${pg.escapeLiteral(name)})`)
    console.log(`applied ${name}`)
  }
  await database.end()
}
