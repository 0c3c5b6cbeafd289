// Replaces the tracker's database.js, so that real processes share their sessions and tickets.
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs"

/** The part of a Map that the tracker uses, with a file for each entry. */
function table(name) {
  const folder = `data/${name}`
  mkdirSync(folder, { recursive: true })
  const fileOf = (key) => `${folder}/${encodeURIComponent(key)}.json`
  const has = (key) => existsSync(fileOf(key))
  return {
    has,
    get: (key) => (has(key) ? JSON.parse(readFileSync(fileOf(key), "utf8")) : undefined),
    set(key, value) {
      writeFileSync(`data/${process.pid}.new`, JSON.stringify(value))
      renameSync(`data/${process.pid}.new`, fileOf(key))
    },
    delete: (key) => rmSync(fileOf(key), { force: true }),
    get size() {
      return readdirSync(folder).length
    },
  }
}

export const database = { sessions: table("sessions"), tickets: table("tickets"), failing: new Set() }
