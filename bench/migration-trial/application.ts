// An application with its users: 50 requests a second, of which every fifth writes. A message returns and resets the figures.

import { once } from "node:events"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { DatabaseSync } from "node:sqlite"
import { setTimeout } from "node:timers/promises"
import pg from "pg"

export type Figures = { readonly p95: number; readonly max: number; readonly failed: number }

const [database = "", rows = ""] = process.argv.slice(2)
const pool = database.startsWith("postgres") ? new pg.Pool({ connectionString: database }) : undefined
const file = pool ? undefined : new DatabaseSync(database, { timeout: 5_000 })

let nextId = Number(rows) + 1
const server = createServer(async ({ method }, response) => {
  const sql =
    method === "POST"
      ? `INSERT INTO orders (id, user_id, note, price) VALUES (${nextId++}, 1, 'new', 1)`
      : `SELECT * FROM orders WHERE id > ${Math.floor(Math.random() * Number(rows))} ORDER BY id LIMIT 20`
  try {
    response.end(JSON.stringify(pool ? (await pool.query(sql)).rows : file?.prepare(sql).all()))
  } catch {
    response.writeHead(500).end()
  }
})
await once(server.listen(0, "127.0.0.1"), "listening")
const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`

let [times, failed]: [number[], number] = [[], 0]
process.on("disconnect", () => process.exit())
process.on("message", () => {
  times.sort((a, b) => a - b)
  process.send?.({
    p95: times[Math.floor(times.length * 0.95)] ?? 0,
    max: times.at(-1) ?? 0,
    failed,
  } satisfies Figures)
  ;[times, failed] = [[], 0]
})

// A request counts from when it was due, so that a blocked process does not hide its own delay.
for (let [count, due] = [0, performance.now()]; ; count++, due += 20) {
  await setTimeout(Math.max(0, due - performance.now()))
  const since = Math.min(due, performance.now())
  void fetch(url, { method: count % 5 === 0 ? "POST" : "GET" }).then(async (response) => {
    await response.arrayBuffer()
    times.push(performance.now() - since)
    failed += Number(!response.ok)
  })
}
