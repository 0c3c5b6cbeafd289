// A product with a proxy, a front end, an API and a worker. The API migrates, seeds and copies static files when it starts.

/** The place in the code that fails. It fails only once `POST /api/trigger` has changed the data. */
export type Fault = "save" | "one page in five" | "jobs" | "API crash" | "worker crash"

const composeFile = `services:
  proxy:
    image: nginx:1
    ports: ["80:80"]
    volumes: ["./proxy.conf:/etc/nginx/conf.d/default.conf:ro", "static:/srv/static:ro"]
    depends_on: [front, api]
    restart: always
  front:
    build: front
    restart: always
  api:
    build: api
    command: sh -c 'node migrate.js && cp site.css /static/ && exec node api.js'
    volumes: ["data:/data", "static:/static"]
    restart: always
  worker:
    build: api
    command: node worker.js
    volumes: ["data:/data"]
    depends_on: [api]
    restart: always
volumes: { data: {}, static: {} }
`

const proxy = `server {
  listen 80;
  location /static/ { root /srv; }
  location /api/ { proxy_pass http://api:8000; }
  location / { proxy_pass http://front; }
}
`

const store = (fault: Fault | undefined) => `const { DatabaseSync } = require("node:sqlite")
process.on("SIGTERM", () => process.exit(0))
const db = new DatabaseSync("/data/shop.db", { timeout: 10_000 })
exports.db = db
exports.failsAt = (place) =>
  place === ${JSON.stringify(fault ?? null)} && db.prepare("SELECT 1 FROM settings WHERE name = 'trigger'").get()
`

const migrate = `const { db } = require("./store.js")
db.exec(\`PRAGMA journal_mode = WAL;
  CREATE TABLE IF NOT EXISTS orders (id INTEGER PRIMARY KEY AUTOINCREMENT, note TEXT, invoice TEXT);
  CREATE TABLE IF NOT EXISTS settings (id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT UNIQUE);
  INSERT OR REPLACE INTO settings (name) VALUES ('currency')\`)
`

const api = (release: string) => `const { text } = require("node:stream/consumers")
const { db, failsAt } = require("./store.js")

async function handle(request) {
  const [, , what, id] = request.url.split("/")
  if (what === "release") return "${release}"
  if (what === "trigger") return db.prepare("INSERT INTO settings (name) VALUES ('trigger')").run().changes
  if (what === "export") return db.prepare("SELECT note, invoice FROM orders").all()
  if (request.method === "POST") {
    const note = await text(request)
    if (failsAt("save")) note.customer.name
    return { id: db.prepare("INSERT INTO orders (note) VALUES (?)").run(note).lastInsertRowid }
  }
  if (id % 5 === 0 && failsAt("one page in five")) id.customer.name
  return { id }
}

require("node:http").createServer(async (request, response) => {
  response.setHeader("content-type", "application/json")
  try {
    response.end(JSON.stringify(await handle(request)))
  } catch (error) {
    console.error(error)
    response.writeHead(500).end("{}")
  }
}).listen(8000)
setInterval(() => failsAt("API crash") && process.exit(1), 3_000)
`

const worker = `const { db, failsAt } = require("./store.js")
const take = "UPDATE orders SET invoice = 'lost' WHERE id = (SELECT min(id) FROM orders WHERE invoice ISNULL) RETURNING id"

setInterval(() => {
  if (!db.prepare("SELECT 1 FROM sqlite_schema WHERE name = 'settings'").get()) return
  const order = db.prepare(take).get()
  if (!order) return
  if (failsAt("worker crash")) order.customer.name
  try {
    if (failsAt("jobs")) order.customer.name
    db.prepare("UPDATE orders SET invoice = 'sent' WHERE id = ?").run(order.id)
  } catch (error) {
    console.error(error)
  }
}, 500)
`

export const filesOf = (release: string, fault?: Fault): Readonly<Record<string, string>> => ({
  "compose.yml": composeFile,
  "proxy.conf": proxy,
  "front/Dockerfile": "FROM nginx:1\nCOPY index.html /usr/share/nginx/html/\n",
  "front/index.html":
    '<!doctype html><title>Orders</title><link rel="stylesheet" href="/static/site.css"><h1>Orders</h1>\n',
  "api/Dockerfile": "FROM node:24\nWORKDIR /app\nCOPY . .\nEXPOSE 8000\n",
  "api/site.css": `/* ${release} */ h1 { color: teal }\n`,
  "api/store.js": store(fault),
  "api/migrate.js": migrate,
  "api/api.js": api(release),
  "api/worker.js": worker,
})
