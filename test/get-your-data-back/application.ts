// Keeps orders in PostgreSQL, and a receipt for each in a volume. With an argument, it applies the new migrations.
import { readdirSync, readFileSync, writeFileSync } from "node:fs"
import { createServer } from "node:http"
import pg from "pg"

const database = new pg.Pool({ connectionString: process.env.DATABASE_URL })
database.on("error", () => undefined)
process.on("SIGTERM", () => process.exit(0))

async function migrate(): Promise<void> {
  await database.query("CREATE TABLE IF NOT EXISTS migrations (name text PRIMARY KEY)")
  for (const name of readdirSync("migrations").sort()) {
    const { rowCount } = await database.query("INSERT INTO migrations VALUES ($1) ON CONFLICT DO NOTHING", [
      name,
    ])
    if (rowCount) await database.query(readFileSync(`migrations/${name}`, "utf8"))
  }
  await database.end()
}

async function respond({ pathname, searchParams }: URL): Promise<unknown> {
  const [item, note] = [searchParams.get("item"), searchParams.get("note")]
  if (item) {
    await database.query("INSERT INTO orders (item, note) VALUES ($1, $2)", [item, note])
    writeFileSync(`receipts/${item}`, item)
  }
  if (pathname === "/receipts")
    return readdirSync("receipts")
      .map((name) => readFileSync(`receipts/${name}`, "utf8"))
      .sort()
  if (pathname === "/orders")
    return (await database.query({ text: "SELECT item, note FROM orders ORDER BY id", rowMode: "array" }))
      .rows
  return "shop"
}

if (process.argv[2]) await migrate()
else
  createServer((request, response) =>
    respond(new URL(request.url ?? "", "http://shop")).then(
      (body) => response.end(JSON.stringify(body)),
      (error: unknown) => response.writeHead(500).end(JSON.stringify(String(error))),
    ),
  ).listen(8000)
