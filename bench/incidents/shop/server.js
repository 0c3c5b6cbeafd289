import { createServer } from "node:http"
import { setTimeout as sleep } from "node:timers/promises"
import change, { release } from "./change.js"

const page = (title) => ({
  kind: "page",
  type: "text/html",
  body: `<!doctype html><title>${title}</title><script src="/assets/app-${release.length}f3a9c.js"></script><img src="/logo.png">${"<p>A product and its description.</p>".repeat(200)}`,
})
const json = (items) => ({
  kind: "api",
  type: "application/json",
  body: JSON.stringify(Array.from({ length: items }, (_, id) => ({ id, name: "A product", price: 1999 }))),
})
const asset = (type, bytes) => ({ kind: "asset", type, body: "x".repeat(bytes) })

const routes = [
  [/^GET \/(|cart|about|search|products\/\d+)$/, page("Shop")],
  [/^GET \/api\/products$/, json(40)],
  [/^GET \/api\/(products\/\d+|cart|me)$/, json(3)],
  [/^POST \/(api\/cart|checkout)$/, json(1)],
  [/^POST \/login$/, { status: 303, headers: { location: "/" } }],
  [/^GET \/api\/reports$/, { ...json(10), ms: 600 }],
  [/^GET \/api\/updates$/, { ...json(1), ms: 8000 }],
  [/^GET \/api\/legacy$/, { status: 500, log: "Error: legacy backend is unreachable" }],
  [/^GET \/download\/\d+$/, { status: 302, headers: { location: "/files/manual.pdf" } }],
  [/^GET \/files\/manual\.pdf$/, asset("application/pdf", 9000)],
  [new RegExp(`^GET /assets/app-${release.length}f3a9c\\.js$`), asset("text/javascript", 20000)],
  [/^GET \/logo\.png$/, asset("image/png", 3000)],
]

createServer(async (request, response) => {
  if (request.url === "/healthz") return response.end("ok")
  request.resume()
  const route = `${request.method} ${request.url.split("?")[0]}`
  const found = routes.find(([pattern]) => pattern.test(route))?.[1] ?? { status: 404, body: "Not found" }
  const usual = {
    route,
    url: request.url,
    status: 200,
    type: "text/plain",
    body: "",
    ms: 4 + Math.random() * 8,
    ...found,
  }
  // Every release has some background failures.
  if (Math.random() < 0.001)
    Object.assign(usual, { status: 503, log: `Error: connection ${Date.now()} was reset` })
  const r = { ...usual }
  if (change(r, response) === false) return
  if (r.log) console.error(r.log)
  await sleep(r.ms)
  const isChanged = Object.keys(r).some((key) => r[key] !== usual[key])
  response.writeHead(r.status, {
    "content-type": r.type,
    "x-release": release,
    "x-ms": r.ms,
    "x-changed": isChanged,
    ...r.headers,
  })
  response.end(r.body)
}).listen(process.env.PORT, "127.0.0.1")
