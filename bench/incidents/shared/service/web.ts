import { createServer, get } from "node:http"
import { json } from "node:stream/consumers"
import { connect } from "./database.ts"
import { type Fault, recountStock, startTimers } from "./faults.ts"
import { Redis } from "./redis.ts"

const cacheSeconds = 45

/** Serves the shop's API. The health check touches neither the database nor the cache. */
export function serve(fault: Fault | undefined): void {
  const [database, redis] = [connect({ lock_timeout: 1_000 }), new Redis(Number(process.env.REDIS_PORT))]
  const leaked: Buffer[] = []
  const routes: Readonly<Record<string, (id: number) => Promise<unknown>>> = {
    "GET /products": listProducts,
    "GET /products/:id": showProduct,
    "GET /account": async () => (await database.query("select max(id) as last_order from orders")).rows,
    "GET /shipping": quoteShipping,
    "POST /checkout": checkOut,
  }
  startTimers(fault)
  createServer(async (request, response) => {
    request.resume()
    const { method, url = "" } = request
    if (url === "/healthz") return response.end("ok")
    const route = `${method} ${url.replace(/\d+$/, ":id")}`
    const handle = routes[route]
    response.setHeader("content-type", "application/json")
    if (!handle) return response.writeHead(404).end('{"error":"not found"}')
    if (fault === "memory-leak") leaked.push(Buffer.alloc(8 * 1024, 1))
    try {
      await checkToken(route)
      return response.end(JSON.stringify(await handle(Number(/\d+$/.exec(url)?.[0]))))
    } catch (error) {
      console.error(`${route}: ${error}`)
      return response.writeHead(500).end('{"error":"internal"}')
    }
  }).listen(Number(process.env.PORT), "127.0.0.1")

  async function checkToken(route: string): Promise<void> {
    const isNeeded =
      fault === "expiring-token" || (fault === "expiring-account-token" && route === "GET /account")
    if (isNeeded && !(await redis.send("GET", "token"))) throw new Error("the service token has expired")
  }

  async function listProducts(): Promise<unknown> {
    const { rows } = await database.query("select * from products order by id limit 10")
    if (fault === "locking-query") void recountStock()
    return rows
  }

  /** A release with the new cache format reads both formats, and replaces entries of the old one. */
  async function showProduct(id: number): Promise<unknown> {
    const isNewFormat = fault === "new-cache-format"
    const entry = await redis.send("GET", `product:${id}`)
    if (entry && !isNewFormat) return JSON.parse(entry)
    if (entry?.startsWith("v2:")) return JSON.parse(entry.slice(3))
    const { rows } = await database.query("select * from products where id = $1", [id])
    const text = (isNewFormat ? "v2:" : "") + JSON.stringify(rows)
    await redis.send("SET", `product:${id}`, text, "EX", cacheSeconds)
    return rows
  }

  async function checkOut(): Promise<unknown> {
    const { rows } = await database.query<{ id: number }>(
      "insert into orders (cents) select cents from products where id = 1 returning id",
    )
    for (const { id } of rows) await redis.send("RPUSH", "jobs", id)
    return rows
  }
}

function quoteShipping(): Promise<unknown> {
  return new Promise((resolve, reject) => {
    get(process.env.CARRIER_URL ?? "", (response) => resolve(json(response))).on("error", reject)
  })
}
