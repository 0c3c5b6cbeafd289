import { mkdirSync } from "node:fs"
import { DatabaseSync } from "node:sqlite"

mkdirSync("data", { recursive: true })
export const database = new DatabaseSync("data/notes.db", { timeout: 5_000 })
database.exec("PRAGMA journal_mode = WAL")
