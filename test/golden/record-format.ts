/**
 * Records what a released program stores, as the fixture of a format:
 * `node test/golden/record-format.ts FORMAT BUILD_FOLDER`. It needs root, PostgreSQL, Redis, restic and xz.
 */
import { execFile, execFileSync } from "node:child_process"
import { mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { promisify } from "node:util"
import { gzipSync } from "node:zlib"
import type { SnapshotsView } from "../../src/api/contract/views.ts"
import { Cluster, git } from "../support/cluster.ts"

const [format = "", build = ""] = process.argv.slice(2)
const program = join(build, "bin", "immunity")
const output = join(import.meta.dirname, `../fixtures/format-${format}`)
const key = `a-key-that-protects-only-the-fixture-of-format-${format}`

const pipeline = ([port]: readonly number[], cache = "redis"): string => `version: 1
app: papi
start: node server.js
run: { data: data }
release: { run: node migrate.cjs, copy: { bridge: true } }
services: { db: postgresql, cache: ${cache} }
regions:
  - { name: production, listen: ${port}, size: 2, compare: { for: 15s, warmup: 2s }, bake: 5s }
`
const psql = (sql: string): string[] => [
  "sh",
  "-c",
  'psql -Xq -v ON_ERROR_STOP=1 -c "$0" "$DATABASE_URL"',
  sql,
]
const tables = "CREATE TABLE IF NOT EXISTS orders (id serial PRIMARY KEY, note text);"
const requiredColumn = `${tables} ALTER TABLE orders ADD IF NOT EXISTS paid boolean NOT NULL DEFAULT false;
ALTER TABLE orders ALTER paid DROP DEFAULT`
/** A snapshot has only the databases that change, so the second release also adds a table to SQLite. */
const migration = (sql: string, table = "notes") => ({
  "migrate.cjs": `require("node:child_process").execFileSync("sh", ${JSON.stringify(psql(sql).slice(1))})
new (require("node:sqlite").DatabaseSync)("data/app.db").exec("CREATE TABLE IF NOT EXISTS ${table} (text)")
`,
})

const cluster = await Cluster.open(1, pipeline, { program, args: ["--engine", "none"] })
const { dir } = cluster.plane.options
const traffic = setInterval(() => {
  fetch(`http://127.0.0.1:${cluster.ports[1]}/orders`, { method: "POST", body: "{}" })
    .then((response) => response.text())
    .catch(() => undefined)
}, 40)

try {
  mkdirSync(output, { recursive: true })
  mkdirSync(dir, { mode: 0o711 })
  writeFileSync(join(dir, "secrets-key"), `${key}\n`, { mode: 0o600 })
  await release()
  await operate()
  await save()
} finally {
  clearInterval(traffic)
  await cluster.close()
}

/** Two good releases, of which the second has a bridge and a snapshot, and a rollback. */
async function release(): Promise<void> {
  const first = cluster.commit("First", "none", migration(tables))
  cluster.serve()
  await cluster.add()
  await cluster.climb(first, "succeeded")
  await write("one")
  await cluster.climb(
    cluster.commit("Add a required column", "none", migration(requiredColumn, "tags")),
    "succeeded",
  )
  await cluster.climb(cluster.commit("Lose batches", "errors", migration(tables)), "rolled-back")
  await cluster.quiet()
  await write("two")
}

async function operate(): Promise<void> {
  await cli("lock", "release", "papi", "--reason", "investigated", "--yes")
  const file = pipeline(cluster.ports.slice(1), "{ engine: redis, args: [--maxmemory, 5mb] }")
  await cluster.climb(cluster.commit("Limit the cache", "none", { "immunity.yaml": file }), "succeeded")
  await cluster.quiet()
  await cli("services", "apply", "papi", "cache", "--region", "production", "--yes")
  await cli("scale", "papi", "web=3", "--yes")
  await cluster.quiet()
  git(cluster.repository, "branch", "stable")
  await cli("app", "source", "papi", "--branch", "stable", "--reason", "release from stable", "--yes")
  const { snapshots } = await cluster.call<SnapshotsView>("GET", "/v1/apps/papi/snapshots")
  await cli("snapshot", "restore", "papi", snapshots[0]?.id ?? "", "--in-place", "--yes")
  await cluster.quiet()
  await write("three")
  await cli("config", "set", "papi", "--secret", "TOKEN", "--reason", "add the token", "--yes")
  await cli("app", "rename", "papi", "shop", "--reason", "a better name", "--yes")
  await cli("app", "rename", "shop", "papi", "--reason", "the former name", "--yes")
  await cli("backup", "set", join(cluster.dir, "restic"))
  await cli("backup", "now", "--verify")
  const isReported = async () => (await cluster.app()).backup?.sentence.includes("passed") || undefined
  await cluster.until("the report of a test restore", isReported, 120_000)
}

/** Writes to both services, to SQLite and to a file, with the application's variables. */
async function write(note: string): Promise<void> {
  const sqlite = `new (require('node:sqlite').DatabaseSync)('data/app.db').prepare('INSERT INTO notes VALUES (?)').run('${note}')`
  const script = `set -e; psql -Xq -v ON_ERROR_STOP=1 -c "INSERT INTO orders (note) VALUES ('${note}')" "$DATABASE_URL"
redis-cli -e -u "$(echo "$REDIS_URL" | sed 's|//:|//default:|')" rpush notes ${note}
node -e "${sqlite}"; echo ${note} >>data/upload.txt`
  await cli("run", "papi", "--", "sh", "-c", script)
}

async function save(): Promise<void> {
  await cluster.plane.end("SIGTERM")
  await cli("backup", join(cluster.dir, "backup.jsonl"))
  await cli("agent", "stop", "--yes")
  for (const [folder, name] of [
    [dir, "immunity.db"],
    [cluster.dir, "backup.jsonl"],
  ] as const)
    writeFileSync(join(output, `${name}.gz`), gzipSync(readFileSync(join(folder, name)), { level: 9 }))
  pack("services", join(dir, "agent"))
  pack("snapshots", join(dir, "agent"))
  pack("restic", cluster.dir)
}

/** PostgreSQL's databases resemble each other, which only a large dictionary exploits. */
function pack(name: string, parent: string): void {
  const file = join(output, `${name}.tar.xz`)
  execFileSync("tar", ["--numeric-owner", "--sort=name", "-I", "xz -9", "-cf", file, "-C", parent, name])
}

async function cli(...args: readonly string[]): Promise<void> {
  const own = { IMMUNITY_SERVER: cluster.url, IMMUNITY_DIR: dir, IMMUNITY_ACTOR: "operator" }
  const env = { ...process.env, ...own, RESTIC_PASSWORD: key }
  const running = promisify(execFile)(program, args, { env, timeout: 600_000 })
  running.child.stdin?.on("error", () => undefined).end("fixture-secret")
  console.log(args.slice(0, 3).join(" "), (await running).stdout)
}
