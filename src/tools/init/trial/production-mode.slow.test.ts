import { expect, it } from "vitest"
import { init, server, start } from "./trial.fixture.ts"

/** A server whose `handler` is the body of a function of `request` and `response`. */
const serving = (handler: string): string =>
  `require("node:http").createServer((request, response) => { ${handler} }).listen(process.env.PORT, "127.0.0.1")`

it("leaves a development server out of the file", async () => {
  const { stdout, file } = await init({
    "server.js": serving(`response.end('<script src="/@vite/client"></script>')`),
  })
  expect(stdout).toContain("does not work yet: it is a development server")
  expect(file.start).toContain("Set start in immunity.yaml")
})

it("runs a start script that builds unchanged, and calls its output no data", async () => {
  const { stdout, file } = await init({
    "package.json": {
      scripts: { start: "mkdir -p frontend/out && touch frontend/out/app.js && node server.js" },
    },
    "server.js": server(""),
  })
  expect(stdout).toContain("This file works")
  expect([file.start, file.run.writable, file.run.data]).toEqual(["npm start", ["frontend"], undefined])
})

it("checks the health of a path that is served, not of one that redirects to an error page or acts", async () => {
  const { file } = await init({
    "server.js": `// app.get("/healthz") app.get("/seed") app.use("/api/books")
${serving(`if (!["/404", "/seed", "/api/books"].includes(request.url)) response.writeHead(302, { location: "/404" }); response.end(request.url)`)}`,
  })
  expect(file.run.health.path).toBe("/api/books")
})

it("finds the health path of an application that limits its requests", async () => {
  const limit =
    "const isLimited = Date.now() < (globalThis.next ?? 0); if (!isLimited) globalThis.next = Date.now() + 200"
  const { file } = await init({
    "server.js": serving(
      `${limit}; response.writeHead(isLimited ? 429 : request.url === "/v1/health" ? 200 : 404).end()`,
    ),
  })
  expect(file.run.health.path).toBe("/v1/health")
})

it("does not take an error page with status 200 for success, and names the missing settings file", async () => {
  const { stdout } = await init({
    "config.example.json": "{}",
    "server.js": serving(
      `response.setHeader("content-type", "text/html").end("<p>Fatal error: config.json was not found</p>")`,
    ),
  })
  expect(stdout).toContain("does not work yet: it needs config.json, which is not committed")
})

it("lists only those credentials without which the application does not start", async () => {
  const { stdout } = await init({
    "server.js": server(`const client = { id: process.env.GITHUB_CLIENT_ID, pay: process.env.STRIPE_KEY }
const { id } = client${"\n".repeat(5)}
if (!id) throw new Error("OAuth2Strategy requires a clientID option")`),
  })
  expect(stdout).toMatch(/This file works once.*\nIt also reads STRIPE_KEY.*\n {2}GITHUB_CLIENT_ID=/s)
  expect(stdout).not.toContain("STRIPE_KEY=")
})

it("builds a package of a workspace from its root", async () => {
  const { stdout, file } = await init(
    {
      ".npmrc": "offline=true\n",
      "package.json": { workspaces: ["apps/*", "packages/*"] },
      "packages/brand/package.json": {
        name: "@shop/brand",
        version: "1.0.0",
        scripts: { build: "touch index.js" },
      },
      "apps/web/package.json": {
        name: "web",
        scripts: { start: "node server.js" },
        dependencies: { "@shop/brand": "*" },
      },
      "apps/web/server.js": server(
        `require("@shop/brand"), fs.mkdirSync("uploads", { recursive: true }), fs.writeFileSync("uploads/a", "")`,
      ),
    },
    { folder: "apps/web" },
  )
  expect(stdout).toContain("This file works")
  expect(file).toMatchObject({ app: "web", build: { root: "../.." }, run: { data: ["apps/web/uploads"] } })
})

it("builds the front end beside a server's folder, which the server publishes", async () => {
  const { stdout, file } = await init(
    {
      "client/package.json": { scripts: { build: "mkdir dist && touch dist/index.html" } },
      "server/package.json": { scripts: { start: "node server.js" } },
      "server/server.js": server('fs.readFileSync("../client/dist/index.html")'),
    },
    { folder: "server" },
  )
  expect([stdout, file.build.root]).toEqual([expect.stringContaining("This file works"), ".."])
})

it("keeps an ignored data folder, unless the build fills it", async () => {
  const { file } = await init({
    ".gitignore": "/data\n/media\n",
    "package.json": { scripts: { start: "node server.js", build: "mkdir media && touch media/logo.svg" } },
    "server.js": server(""),
  })
  expect(file.run.data).toEqual(["data"])
})

it("names the error in a package.json that is not valid", async () => {
  const { running } = start(
    { "package.json": '{ "scripts": { "start": "node server.js", } }' },
    { args: ["--no-trial"] },
  )
  await expect(running).rejects.toMatchObject({
    code: 2,
    stderr: expect.stringContaining("package.json is not valid JSON"),
  })
})
