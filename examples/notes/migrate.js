// Applies each file of migrations/ once, in the order of their names.
import { readdirSync, readFileSync } from "node:fs"
import { database } from "./database.js"

database.exec("CREATE TABLE IF NOT EXISTS migrations (name TEXT PRIMARY KEY)")
for (const name of readdirSync("migrations").sort()) {
  database.exec("BEGIN IMMEDIATE")
  const { changes } = database.prepare("INSERT OR IGNORE INTO migrations VALUES (?)").run(name)
  if (changes > 0) database.exec(readFileSync(`migrations/${name}`, "utf8"))
  database.exec("COMMIT")
}
