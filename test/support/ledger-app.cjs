// Stores each posted number in PostgreSQL and in Redis, and acknowledges it once both have.
const { Pool } = require("pg")

const pool = new Pool({ connectionString: process.env.DATABASE_URL, max: 2, connectionTimeoutMillis: 5000 })
pool.on("error", () => undefined)

async function talk(host, port, lines) {
  const socket = require("node:net").connect(port, host)
  socket.setTimeout(10000, () => socket.destroy(new Error("timeout")))
  socket.write(`${[...lines, "quit"].join("\r\n")}\r\n`)
  return Buffer.concat(await socket.toArray()).toString()
}

async function redis(command) {
  const { hostname, port, password } = new URL(process.env.REDIS_URL)
  const reply = await talk(hostname, port, [`AUTH ${password}`, command])
  if (!/^\+OK\r\n[:*]/.test(reply)) throw new Error(reply)
  return reply
}

async function respond({ method, url }) {
  if (url === "/healthz") return "ok"
  if (url === "/host") return new URL(process.env.DATABASE_URL).hostname
  if (url === "/memo") return talk(process.env.MEMO_HOST, process.env.MEMO_PORT, ["version"])
  if (method === "POST") {
    await pool.query("INSERT INTO entries VALUES ($1)", [url.slice(1)])
    return redis(`SADD entries ${Number(url.slice(1))}`)
  }
  const { rows } = await pool.query("SELECT id FROM entries")
  return {
    db: rows.map(({ id }) => id),
    cache: ((await redis("SMEMBERS entries")).match(/^\d+/gm) ?? []).map(Number),
  }
}

process.on("SIGTERM", () => process.exit(0))
console.log(`connecting to ${process.env.DATABASE_URL}`)
if (process.argv[2]) pool.query("CREATE TABLE IF NOT EXISTS entries (id integer)").then(() => pool.end())
else
  require("node:http")
    .createServer((request, response) =>
      respond(request).then(
        (body) => response.end(JSON.stringify(body)),
        (error) => response.writeHead(500).end(JSON.stringify(String(error))),
      ),
    )
    .listen(process.env.PORT, process.env.HOST)
