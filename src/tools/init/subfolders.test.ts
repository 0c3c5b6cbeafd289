import { expect, it } from "vitest"
import { commandsFor, planFor } from "./detect.fixture.ts"
import { leftOutOfPlan } from "./left-out.ts"

const listens = "app.listen(process.env.PORT)"
const frontend = {
  "client/package.json": { scripts: { build: "vite build" }, devDependencies: { vite: "8" } },
  "client/package-lock.json": "{}",
}
const backend = (source: string) => ({
  "backend/package.json": { scripts: { start: "node server.js" }, dependencies: { express: "5" } },
  "backend/server.js": `${source}\n${listens}`,
  "backend/uploads/.keep": "",
})

it("builds the front end that a server in another folder publishes", () => {
  const root = {
    "package.json": { scripts: { start: "cd client && npm run build && cd ../backend && npm start" } },
  }
  expect(commandsFor({ ...root, ...frontend, ...backend('express.static("../client/dist")') })).toMatchObject(
    {
      folder: "backend",
      start: "cd backend && npm start",
      build: expect.stringMatching(/^\(cd client .*npm ci.*npm run build.*cd backend .*npm install/),
      data: ["backend/uploads"],
    },
  )
})

it("says that a front end which the server does not publish is another application", () => {
  const files = {
    ...frontend,
    "backend/requirements.txt": "flask",
    "backend/app.py": "app = Flask(__name__)",
  }
  const known = planFor(files)
  expect(commandsFor(files)).toMatchObject({
    folder: "backend",
    build: expect.not.stringContaining("client"),
  })
  expect(known && leftOutOfPlan(known, [])).toEqual([expect.stringMatching(/^client is another application/)])
})

it("installs a front end that the root's script only builds", () => {
  const scripts = { start: "node server.js", build: "npm run build --prefix client" }
  const known = commandsFor({ ...frontend, "package.json": { scripts }, "server.js": listens })
  expect(known?.build).toBe("(cd client && { test -d node_modules || npm ci; }) && npm run build")
})

const workspace = {
  "apps/web/package.json": {
    name: "web",
    scripts: { start: "next start", build: "next build" },
    dependencies: { next: "16", db: "*" },
  },
  "apps/admin/package.json": { name: "admin", scripts: { start: "node server.js", build: "tsc" } },
  "apps/admin/server.js": "process.env.SESSION_SECRET",
  "packages/db/package.json": { name: "db", scripts: { build: "tsc" }, dependencies: { pg: "8" } },
  "packages/db/index.ts": "new Pool({ connectionString: process.env.DATABASE_URL })",
}

it.each([
  [
    { "package.json": { workspaces: ["apps/*", "packages/*"] }, "package-lock.json": "{}" },
    "npm ci && npm run build --if-present -w packages/db -w apps/web",
  ],
  [
    { "pnpm-workspace.yaml": "packages: [apps/*, packages/*]", "pnpm-lock.yaml": "" },
    "pnpm install --frozen-lockfile && pnpm --filter '{./apps/web}...' run build",
  ],
])("builds a package with those that it uses from the root of %j", (root, build) => {
  expect(commandsFor({ ...root, ...workspace }, undefined, "apps/web")).toMatchObject({
    build,
    folder: "apps/web",
    start: "cd apps/web && npm start",
    writable: ["apps/web/.next/cache", "apps/web/.next/server"],
    services: [{ name: "postgresql" }],
    variables: [],
  })
})
