import { deepEqual, doesNotMatch, equal, match } from "node:assert/strict"
import { until } from "../../../src/testing/wait.ts"
import { nextGenerator } from "../generators.ts"
import { request } from "../traffic.ts"
import type { Framework } from "./framework.ts"

const image = "/_next/image?url=%2Fphoto.png&w=640&q=75"

export const next: Framework = {
  storage: "postgres",
  secretKey: "SESSION_SECRET",
  paths: ["/", "/status", image],
  async generate(project) {
    await project.run("npx", ...nextGenerator)
    await project.run("npm", "install", "--no-audit", "--no-fund", "pg")
    project.write(sources)
    await project.run(
      "node",
      "-e",
      'require("sharp")({ create: { width: 1280, height: 720, channels: 3, background: "teal" } }).toFile("public/photo.png")',
    )
    project.append(".gitignore", "\n!.env.production\n")
  },
  async upgrade(project) {
    project.replace("app/version.js", "v1", "v2")
    project.append("schema.sql", "alter table notes add column if not exists priority integer default 0;\n")
    project.replace("app/status/route.js", "select name", "select name, priority")
  },
  addBug: (project) => project.replace("app/status/route.js", "from notes", "from note"),
  async verify(project, expected) {
    const { url, name } = project
    deepEqual(JSON.parse((await request(`${url}/status`)).text), expected)
    const since = Date.now()
    await until("a regenerated page from the cache", async () => {
      const { text, headers } = await request(url)
      const [, version, at] = /(v\d) rendered at (\d+)/.exec(text) ?? []
      equal(version, expected.version)
      return Number(at) > since && headers.get("x-nextjs-cache") === "HIT"
    })
    await until("an optimized image from the cache", async () => {
      const { headers } = await request(`${url}${image}`, { headers: { accept: "image/webp" } })
      equal(headers.get("content-type"), "image/webp")
      return headers.get("x-nextjs-cache") === "HIT"
    })
    // Next.js falls back to its memory cache if it cannot write, so only the log shows that.
    const log = await project.immunity("logs", name)
    match(log, /Next\.js/)
    doesNotMatch(log, /EACCES|EROFS/)
  },
}

const sources: Readonly<Record<string, string>> = {
  ".env.production": "NEXT_TELEMETRY_DISABLED=1\n",
  Procfile: "release: node migrate.mjs\n",
  "public/robots.txt": "User-agent: *\n",
  "schema.sql": "create table if not exists notes (name text);\n",
  "migrate.mjs": `import { readFileSync } from "node:fs"
import { pool } from "./app/pool.mjs"
await pool.query(readFileSync("schema.sql", "utf8"))
await pool.end()
`,
  "app/pool.mjs": `import pg from "pg"
export const pool = new pg.Pool({ connectionString: process.env.DATABASE_URL }).on("error", console.error)
`,
  "app/version.js": 'export const version = "v1"\n',
  "app/page.js": `import { cacheLife } from "next/cache"
import Image from "next/image"
import { version } from "./version.js"
export default async function Home() {
  "use cache"
  cacheLife({ stale: 300, revalidate: 5, expire: 3600 })
  return <main><p>{version + " rendered at " + Date.now()}</p><Image src="/photo.png" alt="" width={640} height={360} /></main>
}
`,
  "app/status/route.js": `import { connection } from "next/server"
import { pool } from "../pool.mjs"
import { version } from "../version.js"
export async function GET() {
  await connection()
  await pool.query("select name from notes limit 1")
  return Response.json({ version, secret: process.env.SESSION_SECRET })
}
`,
  "app/notes/route.js": `import { connection } from "next/server"
import { pool } from "../pool.mjs"
export async function GET() {
  await connection()
  return Response.json((await pool.query("select name from notes")).rows.map((row) => row.name))
}
export async function POST(request) {
  await pool.query("insert into notes (name) values ($1)", [await request.text()])
  return new Response(null, { status: 201 })
}
`,
}
