// A product of four services: a proxy, a front end and an API that agree on a version, and a worker that calls the API.

export const composeFile = `services:
  proxy:
    image: nginx:1
    ports: ["80:80"]
    volumes: ["./proxy.conf:/etc/nginx/conf.d/default.conf:ro"]
    depends_on: { web: { condition: service_started }, api: { condition: service_healthy } }
    restart: always
  web:
    build: web
  api:
    build: api
    environment: { GREETING: "\${GREETING:-hello}" }
    volumes: ["notes:/app/notes"]
    healthcheck:
      test: ["CMD", "node", "-e", "fetch('http://127.0.0.1:8000/api/health').then((r) => process.exit(r.ok ? 0 : 1))"]
      interval: 10s
  bot:
    build: api
    command: node bot.js
    volumes: ["notes:/app/notes"]
    depends_on: [api]
volumes:
  notes:
`

export const roles = `compose:
  services:
    proxy: { role: instance, port: 80 }
    web: instance
    api: instance
    bot: worker
`

const proxy = `server {
  listen 80;
  location /api/ { proxy_pass http://api:8000; }
  location / { proxy_pass http://web; }
}
`

const page = (
  version: number,
) => `<!doctype html><title>Notes</title><link rel="icon" href="data:,"><h1>Notes ${version}</h1><output></output>
<script>
  window.calls = []
  setInterval(async () => {
    const response = await fetch("/api/v${version}/notes")
    calls.push(response.status)
    document.querySelector("output").textContent = await response.text()
  }, 300)
</script>`

/** `flaw` is a statement that runs for each request of a user. */
export const api = (version: number, flaw = "") => `const fs = require("node:fs")
process.on("SIGTERM", () => process.exit(0))
require("node:http").createServer((request, response) => {
  const [, , part, what, note] = request.url.split("/")
  if (part === "health") return response.end()
  if (part === "version") return response.end("${version} " + process.env.GREETING)
  ${flaw}
  if (part !== "v${version}" && part !== "any") return response.writeHead(410).end()
  if (request.method === "POST") fs.appendFileSync("notes/all", note + "\\n", { flush: true })
  response.end(fs.existsSync("notes/" + (what === "bot" ? what : "all")) ? fs.readFileSync("notes/" + (what === "bot" ? what : "all")) : "")
}).listen(8000)
`

const bot = (version: number) => `process.on("SIGTERM", () => process.exit(0))
let last
setInterval(async () => {
  const seen = await fetch("http://api:8000/api/version").then((response) => response.text(), () => last)
  if (seen !== last) require("node:fs").appendFileSync("notes/bot", "bot ${version} saw " + (last = seen) + "\\n")
}, 200)
`

export const filesOf = (version: number): Readonly<Record<string, string>> => ({
  "compose.yml": composeFile,
  "proxy.conf": proxy,
  "web/Dockerfile": "FROM nginx:1\nCOPY index.html /usr/share/nginx/html/\n",
  "web/index.html": page(version),
  "api/Dockerfile": `FROM node:24\nWORKDIR /app\nCOPY . .\nRUN mkdir notes\nUSER node\nCMD ["node", "api.js"]\n`,
  "api/api.js": api(version),
  "api/bot.js": bot(version),
})
