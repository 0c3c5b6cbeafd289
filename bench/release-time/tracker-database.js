// Replaces the tracker's database.js, so that real processes share their sessions and tickets.
import { mkdirSync } from "node:fs"
import { DatabaseSync } from "node:sqlite"

mkdirSync("data", { recursive: true })
const sqlite = new DatabaseSync("data/tracker.sqlite", { timeout: 5_000 })
sqlite.exec("pragma journal_mode = wal; pragma synchronous = off")

/** The part of a Map that the tracker uses. */
function table(name) {
  sqlite.exec(`create table if not exists ${name} (key text primary key, value text)`)
  const get = (key) => {
    const row = sqlite.prepare(`select value from ${name} where key = ?`).get(String(key))
    return row && JSON.parse(row.value)
  }
  return {
    get,
    has: (key) => get(key) !== undefined,
    set: (key, value) =>
      sqlite.prepare(`replace into ${name} values (?, ?)`).run(String(key), JSON.stringify(value)),
    delete: (key) => sqlite.prepare(`delete from ${name} where key = ?`).run(String(key)),
    get size() {
      return sqlite.prepare(`select count(*) as size from ${name}`).get().size
    },
  }
}

export const database = { sessions: table("sessions"), tickets: table("tickets"), failing: new Set() }
