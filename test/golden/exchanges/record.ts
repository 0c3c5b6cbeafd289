/**
 * Records the agent and router exchanges of a released commit, and their state files:
 * `node test/golden/exchanges/record.ts COMMIT [BUILD_FOLDER]`. An existing build in that folder is reused.
 */
import { spawn, spawnSync } from "node:child_process"
import { once } from "node:events"
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, writeFileSync } from "node:fs"
import { request } from "node:http"
import { tmpdir } from "node:os"
import { join } from "node:path"
import type { SnapshotsView } from "../../../src/api/contract/views.ts"
import { buildCommit } from "../../support/build-commit.ts"
import { Cluster } from "../../support/cluster.ts"
import { type Exchange, readExchanges, recordingFolder } from "./recordings.ts"

const [commit = "", build = mkdtempSync(join(tmpdir(), "immunity-build-"))] = process.argv.slice(2)
const program = existsSync(join(build, "dist")) ? join(build, "bin", "immunity") : buildCommit(commit, build)
const capture = join(mkdtempSync(join(tmpdir(), "immunity-capture-")), "exchanges.jsonl")
const output = recordingFolder(commit)
// Backups came with the same release.
const hasServices = /^ +services /m.test(spawnSync(program, ["app", "--help"], { encoding: "utf8" }).stdout)

const pipeline = ([port]: readonly number[]): string => `version: 1
app: papi
start: node server.js
regions:
  - { name: production, listen: ${port}, size: 2, compare: { for: 15s, warmup: 2s }, bake: 5s }
${hasServices ? "services: { db: postgresql, cache: { engine: redis, args: [--maxmemory, 5mb] } }\n" : ""}`
const env = { NODE_OPTIONS: `--import=${join(import.meta.dirname, "tap.ts")}`, IMMUNITY_RECORD_TO: capture }
const cluster = await Cluster.open(1, pipeline, { program, env })
const dir = join(cluster.dir, "server")
const traffic = setInterval(() => {
  fetch(`http://127.0.0.1:${cluster.ports[1]}/orders`, { method: "POST", body: "{}" })
    .then((response) => response.text())
    .catch(() => undefined)
}, 40)

try {
  mkdirSync(output, { recursive: true })
  await operate()
  await cluster.plane.end("SIGTERM")
  writeFileSync(join(output, "agent.json.txt"), anonymized(readFileSync(find("agent.json"), "utf8")))
  writeFileSync(join(output, "state.json.txt"), readFileSync(find("state.json")))
  await provokeErrors()
} finally {
  clearInterval(traffic)
  await cluster.close()
}
const lines = distinctShapes(readExchanges(capture)).map((exchange) => `${JSON.stringify(exchange)}\n`)
writeFileSync(join(output, "exchanges.jsonl"), anonymized(lines.join("")))

async function operate(): Promise<void> {
  const first = cluster.commit("First", "none")
  cluster.serve()
  await cluster.add()
  await cluster.climb(first, "succeeded")
  const phase = await cluster.climb(cluster.commit("Lose batches", "errors"), ["rolled-back", "succeeded"])
  // The first release has no canary in a region of this size, and accepts the bad commit.
  if (phase === "succeeded") await cli("rollback", "papi#2", "--reason", "errors", "--yes")
  await cluster.quiet()
  await cli("scale", "papi", "web=3", "--yes")
  await cluster.quiet()
  await cli("maintenance", "on", "papi", "--yes")
  await cli("run", "papi", "--", "echo", "hello")
  await cli("maintenance", "off", "papi", "--yes")
  await cli("logs", "papi")
  await cli("config", "set", "papi", "--secret", "TOKEN", "--reason", "add the token", "--yes")
  await new Promise((resolve) => setTimeout(resolve, 4_000))
  if (await cli("snapshot", "list", "papi")) await migrateAndRestore()
  if (hasServices) await useServicesAndBackups()
}

/** Provokes a trial, a snapshot and a restore. */
async function migrateAndRestore(): Promise<void> {
  await cli("lock", "release", "papi", "--reason", "investigated", "--yes")
  const file = `${pipeline(cluster.ports.slice(1))}run: { data: data }\nrelease: { run: node migrate.cjs, copy: true }\n`
  for (const table of ["orders", "coupons"]) {
    const script = `new (require("node:sqlite").DatabaseSync)("data/app.db").exec("CREATE TABLE IF NOT EXISTS ${table} (id)")`
    const files = { "immunity.yaml": file, "migrate.cjs": script }
    await cluster.climb(cluster.commit(`Add ${table}`, "none", files), "succeeded")
  }
  const { snapshots } = await cluster.call<SnapshotsView>("GET", "/v1/apps/papi/snapshots")
  await cli("snapshot", "restore", "papi", snapshots[0]?.id ?? "", "--yes")
}

/** Backups have no method: the agent reports them in its observations. */
async function useServicesAndBackups(): Promise<void> {
  await cli("services", "apply", "papi", "cache", "--region", "production", "--yes")
  await cli("logs", "papi.production.db")
  await cli("backup", "set", join(cluster.dir, "backups"))
  await cli("backup", "now", "--verify")
  const isReported = async () => (await cluster.app()).backup?.sentence.includes("passed") || undefined
  await cluster.until("the report of a test restore", isReported, 120_000)
  await cli("doctor")
}

/** Older releases lack some of these commands, so a failure is only reported. */
async function cli(...args: readonly string[]): Promise<boolean> {
  const child = spawn(program, args, {
    env: { ...process.env, IMMUNITY_SERVER: cluster.url, IMMUNITY_DIR: dir, IMMUNITY_ACTOR: "operator" },
    stdio: ["pipe", "ignore", "inherit"],
    timeout: 120_000,
  })
  child.stdin.on("error", () => undefined).end("fixture-secret")
  const [code] = await once(child, "exit")
  console.log(args.join(" "), code)
  return code === 0
}

/** Sends what a single healthy control plane never does: stale fences, invalid bodies and rare methods. */
async function provokeErrors(): Promise<void> {
  const stale = { app: "papi", epoch: 0, generation: 1 }
  const current = { app: "papi", epoch: 1_000, generation: 1 }
  const digest = `sha256:${"0".repeat(64)}`
  const [instance] = Object.keys(JSON.parse(readFileSync(find("agent.json"), "utf8")).specs)
  const calls: readonly (readonly [Exchange["socket"], string, unknown?])[] = [
    ["agent.sock", "POST /v1/fence", { app: "papi", epoch: 0 }],
    ["agent.sock", "POST /v1/fence", { app: "papi", epoch: "one" }],
    ["agent.sock", "POST /v1/set-routes", { fence: stale, routes: [] }],
    ["agent.sock", "POST /v1/release-instance", { fence: stale, instance, drain: 0 }],
    ["agent.sock", "POST /v1/keep-artifacts", { fence: stale, keep: [digest] }],
    ["agent.sock", "POST /v1/stop-task", { fence: stale, job: "papi-task", reason: "cancelled" }],
    ["agent.sock", `GET /v1/has-artifact?digest=${digest}`],
    ["agent.sock", `GET /v1/artifact?digest=${digest}&lean`],
    ["agent.sock", `GET /v1/log?of=instance&id=${instance}&from=0&limit=200`],
    ["agent.sock", "GET /v1/log?of=job&id=missing&from=0&limit=200"],
    ["agent.sock", "GET /v1/certificates"],
    ["agent.sock", "POST /v1/access-log", { app: "papi", from: 0 }],
    ["agent.sock", "POST /v1/unknown", {}],
    ["control.sock", "POST /fence", { app: "papi", epoch: 0 }],
    ["control.sock", "PUT /table", { ...stale, routes: [] }],
    ["control.sock", "PUT /table", { ...current, routes: [{ route: "papi/broken" }] }],
    ["control.sock", "POST /release", { ...stale, instance, deadlineMs: 0 }],
    ["control.sock", "GET /snapshot"],
    ["control.sock", "POST /unknown", {}],
    ["agent.sock", "POST /v1/stop-instance", { fence: current, instance, grace: 0 }],
    ["agent.sock", "POST /v1/release-instance", { fence: current, instance, drain: 0 }],
  ]
  for (const [socket, endpoint, body] of calls) {
    const [method, path] = endpoint.split(" ")
    const outgoing = request({ socketPath: find(socket), method, path, agent: false })
    const [response] = await once(outgoing.end(JSON.stringify(body)), "response")
    await once(response.resume(), "end")
  }
}

function find(name: string): string {
  const paths = readdirSync(dir, { recursive: true, encoding: "utf8" })
  const path = paths.find((one) => one.endsWith(`/${name}`))
  if (path === undefined) throw new Error(`${commit} wrote no ${name}`)
  return join(dir, path)
}

function anonymized(text: string): string {
  return text.replaceAll(cluster.dir, "/data").replaceAll(build, "/program")
}

/** Keeps the exchanges that show a field, a type or a variant that their endpoint has not shown before. */
function distinctShapes(exchanges: readonly Exchange[]): readonly Exchange[] {
  const seen = new Set<string>()
  return exchanges.filter(({ endpoint, request, status, response }) => {
    const prefix = `${endpoint.split("?")[0]} ${status}`
    const before = seen.size
    for (const path of pathsOf([JSON.parse(request || "null"), JSON.parse(response || "null")], prefix))
      seen.add(path)
    return seen.size > before
  })
}

function pathsOf(value: unknown, path: string): readonly string[] {
  if (value === null || typeof value !== "object")
    return [/\.(kind|code|state|by|released)$/.test(path) ? `${path}=${value}` : `${path}:${typeof value}`]
  return Object.entries(value).flatMap(([key, inner]) =>
    pathsOf(inner, `${path}.${key.replace(/.*\d.*/, "*")}`),
  )
}
