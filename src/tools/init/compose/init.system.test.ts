// biome-ignore-all lint/suspicious/noTemplateCurlyInString: Compose files use this syntax for variables.
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { afterAll, describe, expect, it } from "vitest"
import { dockerWithStandIns } from "../../../../test/compose/stand-ins.ts"
import { findBrowser } from "../../../browser/find-browser.ts"
import { parseEnvFile } from "../../../lib/env-file.ts"
import { canIsolate, check, init } from "../trial/trial.fixture.ts"

const engine = await dockerWithStandIns()
afterAll(() => engine?.close())

const socket = engine?.socket
const host = ["--host", "shop.example.com"]

/** It copies the folder into which init writes its files. The random file shows a layer that was built again. */
const nodeImage = `FROM node:24
WORKDIR /app
COPY . .
RUN node -p "Math.random()" >/built
CMD ["node", "server.js"]
`

const api = `if (!process.env.SESSION_SECRET) throw new Error("SESSION_SECRET is not set")
require("node:http").createServer((request, response) => {
  response.writeHead(request.url === "/api/items" ? 200 : 404, { "content-type": "application/json" }).end('["tea"]')
}).listen(3000)
process.on("SIGTERM", () => process.exit())`

const apiService = `api:
    build: .
    expose: [3000]
    environment: { SESSION_SECRET: "\${SESSION_SECRET}", SITE_URL: "http://localhost:8080" }`

/** `head` goes into its page, and `rules` into the settings of nginx. */
const shop = ({ head = "", rules = "" } = {}) => ({
  "compose.yaml": `services:\n  web: { build: web, ports: ["8080:80"], depends_on: [api] }\n  ${apiService}\n`,
  Dockerfile: nodeImage,
  "server.js": api,
  "web/Dockerfile":
    "FROM nginx:1\nCOPY nginx.conf /etc/nginx/conf.d/default.conf\nCOPY users /etc/nginx/\nCOPY site /usr/share/nginx/html\n",
  "web/nginx.conf": `server {
  listen 80;
  root /usr/share/nginx/html;
  ${rules}
  location /api/ { proxy_pass http://api:3000; }
}`,
  "web/users": "ana:{PLAIN}open-sesame\n",
  "web/site/index.html": `<!doctype html><link rel="stylesheet" href="/shop.css">${head}<h1>Shop</h1>`,
  "web/site/shop.css": "h1 { color: teal }",
  "web/site/shop.js": 'fetch("/api/items").then(async (items) => document.body.append(await items.text()))',
})

function layers(): readonly string[] {
  const images = engine?.command("images", "--all", "--quiet").trim().split("\n") ?? []
  const listed = engine?.command("image", "inspect", "--format", "{{.RootFS.Layers}}", ...images)
  return [...new Set(listed?.match(/sha256:\w+/g))].sort()
}

describe.skipIf(!canIsolate || !engine)("init for a Compose file", () => {
  it("runs a front end and an API under the domain, and --check builds no layer again", async () => {
    const before = layers()
    const { stdout, file, folder } = await init(shop(), { engine: socket, args: host })
    expect(stdout).toMatch(
      /This file works: .*https:\/\/shop.example.com\/ returned HTTP 200.*its script or style loaded.\nNot tried:\n/,
    )
    expect(file.compose.services).toEqual({ web: { role: "instance", port: 80 }, api: "instance" })
    expect(readFileSync(join(folder, "production.env"), "utf8")).toContain(
      "api.SITE_URL=https://shop.example.com ",
    )
    const built = layers()
    expect(built.length).toBeGreaterThan(before.length)

    expect((await check(folder, socket, [], { explores: true })).stdout).toMatch(
      /^This file works: .*immunity.yaml has no explore/s,
    )
    expect(layers()).toEqual(built)
    expect(engine?.command("ps", "--all", "--quiet")).toBe("")
  })

  it.skipIf("problem" in findBrowser())("sees in a browser that the page reaches its API", async () => {
    const files = shop({ head: '<script defer src="/shop.js"></script>' })
    const { stdout } = await init(files, { engine: socket, args: host, explores: true })
    expect(stdout).toMatch(/This file works: .*its 2 scripts and styles loaded.*its API call got a response/)
  })

  it.skipIf("problem" in findBrowser())(
    "turns the exploration on although the product does not work yet",
    async () => {
      const files = {
        ...shop(),
        "server.js": "throw new Error(\"Invalid HTTP_HOST header: 'localhost:3000'\")",
      }
      const { stdout, file } = await init(files, { engine: socket, args: host, explores: true })
      expect(stdout).toMatch(/This file does not work yet.*Add localhost to the hosts/s)
      expect(file.explore).toBeDefined()
    },
  )

  it("accepts a front page that returns 404 only with --api, and prints no secret as JSON", async () => {
    const { stdout, folder } = await init(
      { "compose.yaml": `services:\n  ${apiService}\n`, Dockerfile: nodeImage, "server.js": api },
      { engine: socket, args: [...host, "--json", "--set", "MAIL_PASSWORD=of-the-owner"] },
    )
    expect(JSON.parse(stdout)).toMatchObject({
      works: false,
      verdict: { kind: "fails", because: expect.stringMatching(/returns HTTP 404.*add --api/) },
      values: expect.arrayContaining([{ name: "SESSION_SECRET", isMissing: false }]),
    })
    const secret = new Map(parseEnvFile(readFileSync(join(folder, "production.env"))).values).get(
      "SESSION_SECRET",
    )
    expect(secret).toMatch(/^[\da-f]{64}$/)
    expect(stdout).not.toMatch(new RegExp(`${secret}|of-the-owner`))

    expect((await check(folder, socket, ["--api"])).stdout).toMatch(/^This file works: /)
  })

  it("keeps a proxy's password, and confirms the file only with --login", async () => {
    const files = shop({ rules: 'auth_basic "Shop"; auth_basic_user_file /etc/nginx/users;' })
    const { stdout, file, folder } = await init(files, { engine: socket, args: host })
    expect(stdout).toMatch(/asks for a password \(auth_basic\).*This file is not confirmed: .*--login/s)
    expect(stdout).not.toContain("This file works")
    expect(file.compose.services).toEqual({ web: { role: "instance", port: 80 }, api: "instance" })

    const behind = await check(folder, socket, ["--login", "ana:open-sesame"])
    expect(behind.stdout).toMatch(/^This file works: .*returned HTTP 200/)
  })

  it("restarts a product of which only one copy may run, and removes a guessed migration that fails", async () => {
    const { stdout, stderr, file } = await init(
      {
        "compose.yaml": `services:\n  ${apiService}\n`,
        "README.md": "Run `docker compose exec api node migrate.js`.",
        Dockerfile: nodeImage,
        "server.js": api,
      },
      { engine: socket, args: [...host, "--api", "--copies", "1"] },
    )
    expect(file.regions).toEqual([expect.objectContaining({ name: "production", strategy: "recreate" })])
    expect(stderr).toContain("api: node migrate.js fails, so it is removed")
    expect([stdout, file.release]).toEqual([expect.stringContaining("This file works"), undefined])
  })

  it("runs a worker, and keeps a database that the application writes among its code", async () => {
    const { stdout, file } = await init(
      {
        "docker/Dockerfile": `FROM node:24 AS app\nWORKDIR /app\nCOPY *.js ./\nCMD ["node", "server.js"]\nFROM app AS test`,
        "compose.yaml": `services:
  web:
    build: &build { context: ., dockerfile: docker/Dockerfile, target: app }
    ports: ["3000:3000"]
    volumes: ["invoices:/invoices"]
  worker: { build: *build, command: node worker.js }
volumes: { invoices: {} }`,
        "worker.js": 'setInterval(() => {}, 1000), process.on("SIGTERM", () => process.exit())',
        "server.js": `const fs = require("node:fs")
new (require("node:sqlite").DatabaseSync)("shop.db").exec("create table if not exists orders (id)")
fs.appendFileSync("worker.js", "\\n")
const delay = fs.existsSync("/invoices/started.log") ? 0 : 4000
fs.writeFileSync("/invoices/started.log", "")
setTimeout(() => require("node:http").createServer((_, response) => response.end()).listen(3000), delay)
process.on("SIGTERM", () => process.exit())`,
      },
      { engine: socket },
    )
    expect(stdout).toMatch(/This file works: web, worker kept running.*\nNot tried:\n.*- saving something/s)
    expect(file.compose.services).toEqual({
      web: { role: "instance", port: 3000, data: [{ file: "/app/shop.db" }] },
      worker: "worker",
    })
  })
})
