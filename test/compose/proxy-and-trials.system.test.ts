import { once } from "node:events"
import { existsSync } from "node:fs"
import { request } from "node:http"
import { text as textOf } from "node:stream/consumers"
import { afterAll, describe, expect, it } from "vitest"
import { slowMinute } from "../../src/testing/wait.ts"
import { openSite } from "./site.ts"
import { dockerWithStandIns } from "./stand-ins.ts"

const engine = await dockerWithStandIns()
afterAll(() => engine?.close())

const nodeImage = 'FROM node:24\nWORKDIR /app\nCOPY . .\nCMD ["node", "server.js"]\n'
const serve = (handler: string) => `const fs = require("node:fs")
process.on("SIGTERM", () => process.exit(0))
require("node:http").createServer(async (request, response) => { ${handler} }).listen(8000)\n`

describe.skipIf(!engine)("a group", () => {
  if (!engine) return

  it("keeps its proxy's TLS, password and files, and reports what no volume keeps", {
    timeout: 10 * slowMinute,
  }, async () => {
    const { cluster, site, text } = await openSite(engine, {
      keys: `compose:
  services:
    proxy: { role: instance, port: 443, tls: { host: shop.example.com } }
    api: { role: instance, writable: [/app/static], prepare: cp logo.txt static/ }
    files: { role: instance, port: 8000, host: "files.*" }
    certbot: none`,
      region: "compare: none, bake: 0s",
      values: ["file.htpasswd=ana:{PLAIN}swordfish", "file.secrets_token.txt=from a file"],
      files: {
        "compose.yml": `services:
  proxy:
    image: nginx:1
    volumes: [./conf.d:/etc/nginx/conf.d, "./htpasswd:/etc/nginx/htpasswd:ro", "./certbot:/etc/letsencrypt:ro", "static:/srv/static:ro"]
    restart: always
  api: { build: api, volumes: ["static:/app/static"], secrets: [token] }
  files: { image: "node:24", command: node server.js, working_dir: /app, volumes: ["./api:/app"] }
  certbot: { image: certbot/certbot, volumes: ["./certbot:/etc/letsencrypt"] }
volumes: { static: }
secrets: { token: { file: secrets/token.txt } }
`,
        "conf.d/site.conf": `server { listen 80; return 301 https://$host$request_uri; }
server {
  listen 443 ssl; server_name shop.example.com;
  ssl_certificate /etc/letsencrypt/live/shop.example.com/fullchain.pem;
  ssl_certificate_key /etc/letsencrypt/live/shop.example.com/privkey.pem;
  include /etc/letsencrypt/options-ssl-nginx.conf; ssl_dhparam /etc/letsencrypt/ssl-dhparams.pem;
  location /static/ { root /srv; }
  location /admin { auth_basic shop; auth_basic_user_file /etc/nginx/htpasswd; proxy_pass http://api:8000; }
  location / { proxy_set_header X-Forwarded-Proto $scheme; proxy_pass http://api:8000; }
}`,
        "api/Dockerfile": nodeImage,
        "api/logo.txt": "logo",
        "api/server.js": serve(`
  if (request.method === "POST") fs.mkdirSync("uploads", { recursive: true }), fs.writeFileSync("uploads/a.png", "x")
  response.end(fs.existsSync("/run/secrets/token") ? request.headers["x-forwarded-proto"] + " " + fs.readFileSync("/run/secrets/token") : "files")`),
      },
    })
    const atFiles = async (method: string) =>
      textOf(
        (await once(request(site, { method, headers: { host: "files.example.com" } }).end(), "response"))[0],
      )

    expect([await text("/"), await text("/static/logo.txt"), await atFiles("GET")]).toEqual([
      "https from a file",
      "logo",
      "files",
    ])
    const headers = { authorization: `Basic ${btoa("ana:swordfish")}` }
    expect([
      (await fetch(`${site}/admin`)).status,
      (await fetch(`${site}/admin`, { headers })).status,
    ]).toEqual([401, 200])

    await atFiles("POST")
    await expect
      .poll(async () => JSON.stringify(await cluster.app()), { timeout: 3 * slowMinute })
      .toContain("compose.services.files: { data: [/app/uploads] }")
  })

  it.skipIf(!existsSync("/usr/bin/chromium"))(
    "is explored as a whole, and its migration at the start is tried on a copy",
    { timeout: 20 * slowMinute },
    async () => {
      const api = (
        migration: string,
        body = "JSON.stringify(notes())",
      ) => `const db = new (require("node:sqlite").DatabaseSync)("/data/app.db", { timeout: 60000 })
db.exec("PRAGMA journal_mode = WAL; CREATE TABLE IF NOT EXISTS entries (id integer PRIMARY KEY, note text); ${migration}")
const notes = () => db.prepare("SELECT note FROM entries").all().map(({ note }) => note)
${serve(`if (request.method === "POST") db.exec("INSERT INTO entries (note) VALUES ('milk')")
  try { response.end(request.url === "/api/notes" ? ${body} : "") } catch { response.writeHead(500).end() }`)}`
      const { cluster, text, unlock } = await openSite(engine, {
        keys: "compose: { services: { web: { role: instance, port: 80 }, api: instance } }\nrelease: { atStart: true, copy: true }\nexplore: { steps: 20 }",
        region: "compare: none, bake: 0s",
        files: {
          "compose.yml": `services:
  web: { image: "nginx:1", volumes: ["./site.conf:/etc/nginx/conf.d/default.conf", "./public:/srv:ro"], depends_on: [api] }
  api: { build: api, volumes: ["./data:/data"] }\n`,
          "site.conf": "server { listen 80; root /srv; location /api/ { proxy_pass http://api:8000; } }",
          "public/index.html": `<!doctype html><title>Notes</title><link rel="icon" href="data:,"><h1>Notes</h1><p></p>
<script>fetch("/api/notes").then((response) => response.json()).then((notes) => (document.querySelector("p").textContent = notes.length + " notes"))</script>`,
          "api/Dockerfile": nodeImage,
          "api/server.js": api(""),
        },
      })
      const outcomeOf = (number: number) =>
        cluster.until(
          `the end of rollout ${number}`,
          async () => {
            const { summary } = await cluster.rollout(number)
            return summary.word === "Halted" || summary.endedAt ? summary.sentence : undefined
          },
          8 * slowMinute,
        )
      expect(await text("/api/notes", "POST")).toBe('["milk"]')

      cluster.commit("Break the API", "none", { "api/server.js": api("", "missing()") })
      expect(await outcomeOf(2)).toMatch(/(api\/notes.* 500|500 .*api\/notes).* only api has a new image/)
      await unlock()

      cluster.commit("Tidy the notes", "none", { "api/server.js": api("UPDATE entries SET note = ''") })
      expect(await outcomeOf(3)).toContain("its migration would empty entries.note in 1 of 1 row")
      expect(await text("/api/notes")).toBe('["milk"]')
    },
  )
})
