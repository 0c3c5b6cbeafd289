// Fills its process up to 100 MB of private memory, and reads its database for each request.
const pool = new (require("pg").Pool)({ connectionString: process.env.DATABASE_URL, max: 3 })
const status = require("node:fs").readFileSync("/proc/self/status", "utf8")
const cache = Buffer.alloc(100 * 1024 ** 2 - 1024 * /RssAnon:\s+(\d+)/.exec(status)[1], 1)

require("node:http")
  .createServer(async (_, response) => {
    const { rows } = await pool.query("SELECT count(*) FROM orders")
    response.setHeader("content-type", "text/html")
    response.end(`<h1>Shop</h1><p>${rows[0].count} orders in ${cache[0]} shop</p>`)
  })
  .listen(process.env.PORT, "127.0.0.1")
