import { execFileSync } from "node:child_process"
import { existsSync, readdirSync, writeFileSync } from "node:fs"
import { join, resolve } from "node:path"
import { afterAll, expect, it } from "vitest"
import { realEngine } from "../../../test/support/engine.ts"
import { artifactFolder } from "../../agent/artifacts/artifacts.ts"
import { readPolicy } from "../../config/read-policy.ts"
import { type EngineName, engines } from "../../data/engines/index.ts"
import { pathOf } from "../../data/services/programs.ts"
import { testFolder } from "../../testing/folders.ts"
import { processesOf } from "../../tools/demo/leftovers.ts"
import { throwawayFolder } from "./folder.ts"
import { findNamespaces } from "./namespaces.ts"
import type { ServiceRequest } from "./service-script.ts"
import { connectionStandIn, serviceHost } from "./stand-ins.ts"
import { openThrowaway } from "./throwaway.ts"
import { ThrowawayUnavailable } from "./unavailable.ts"

process.env.PATH += `:${resolve("node_modules/.cache/mongodb/bin")}`

const canIsolate = !("missing" in findNamespaces())
const never = new AbortController().signal

/** Runs a script in the environment, and returns its output from an HTTP server inside. */
async function outputOf(script: string, request: ServiceRequest, engine?: string, priority?: "low") {
  await using folder = throwawayFolder()
  const { dir } = folder
  const tree = testFolder()
  writeFileSync(join(tree, "script.sh"), script)
  writeFileSync(
    join(tree, "server.js"),
    `const output = require("child_process").execSync("sh script.sh 2>&1; true")
require("http").createServer((_, response) => response.end(output)).listen(process.env.PORT)`,
  )
  const { digest } = await artifactFolder(join(dir, "artifacts")).add(tree)
  const read = readPolicy(
    "version: 1\napp: shop\nstart: node server.js\nregions: [{ name: a, listen: 8101 }]",
    {
      file: "immunity.yaml",
    },
  )
  if ("problems" in read) throw new Error(read.problems[0]?.message)
  await using throwaway = await openThrowaway({ dir, services: [request], isImage: false, engine, priority })
  const spec = {
    id: "first",
    server: "local",
    region: "a",
    release: "0".repeat(40),
    digest,
    run: read.policy.run,
  }
  await throwaway.compute.start(spec, { app: "shop", epoch: 1, generation: 1 }, never)
  const [instance] = await throwaway.compute.list(never)
  let output = ""
  await expect
    .poll(async () => (output = await (await fetch(`http://${instance?.address}`)).text()))
    .not.toBe("")
  return { output: output.trim(), connections: throwaway.connections(), dir }
}

const lacks = (name: EngineName): boolean => !canIsolate || pathOf(name) === undefined
const sql = "CREATE TABLE orders (id int); INSERT INTO orders VALUES (7);"

/** Sends bytes to a service, and prints the response. */
const exchange = (name: EngineName, hex: string): string =>
  `node -e 'const client = net.connect(${engines[name].port}, "${serviceHost}"); client.write("${hex}", "hex"); client.once("data", (data) => (console.log(String(data)), client.destroy()))'`
const redisPing = exchange("redis", Buffer.from("PING\r\n").toString("hex"))

it.skipIf(lacks("postgresql"))(
  "has PostgreSQL with TLS, and with the names that an application expects",
  async () => {
    const { output, connections, dir } = await outputOf(
      `psql '${connectionStandIn("postgresql", "url")}?sslmode=require' -Atc 'select current_database()'
psql -h localhost -U owner shop -qAtc '${sql} select id from orders'
psql -U owner shop -Atc 'select id + 1 from orders'`,
      { name: "postgresql", databases: ["shop", 'not"; valid'], users: ["owner"] },
    )
    expect(output).toBe("throwaway\n7\n8")
    expect(connections).toContainEqual({ service: "postgresql", isAtStandIn: true })
    expect(connections).toContainEqual({ service: "postgresql", isAtStandIn: false })
    expect([existsSync(dir), processesOf(dir)]).toEqual([false, []])
  },
)

it.skipIf(lacks("mysql"))("has MySQL, which accepts any user", async () => {
  const script = `mariadb --no-defaults --skip-ssl -h ${serviceHost} -u owner -psecret throwaway -Ne '${sql} select id from orders'`
  expect((await outputOf(script, { name: "mysql" })).output).toBe("7")
})

it.skipIf(lacks("mongodb"))("has MongoDB", async () => {
  // An OP_MSG with the document { isMaster: 1, $db: "admin" }.
  const isMaster = `3700000001000000 00000000dd070000 0000000000 22000000 10 ${Buffer.from("isMaster\0").toString("hex")} 01000000 02 24646200 06000000 61646d696e00 00`
  const { output } = await outputOf(exchange("mongodb", isMaster.replaceAll(" ", "")), { name: "mongodb" })
  expect(output).toContain("maxBsonObjectSize")
})

it.skipIf(lacks("redis"))(
  "has Redis, and reports a connection to a service that was not requested",
  async () => {
    const { output, connections } = await outputOf(
      `${redisPing}; node -e 'net.connect(3306).on("error", () => {}).resume()'`,
      { name: "redis" },
    )
    expect(output).toBe("+PONG")
    expect(connections).toEqual([
      { service: "redis", isAtStandIn: true },
      { service: "mysql", isAtStandIn: false },
    ])
  },
)

/** Changes an entry as if its program were not installed, until the end of the scope. */
function withoutProgram(name: EngineName, image: string): Disposable {
  const before = { ...engines[name] }
  Object.assign(engines[name], { programs: ["not-installed"], image })
  return { [Symbol.dispose]: () => void Object.assign(engines[name], before) }
}

it("says what to install, and leaves nothing", async () => {
  using _ = withoutProgram("redis", "")
  await using folder = throwawayFolder()
  const opening = openThrowaway({
    dir: folder.dir,
    services: [{ name: "redis" }],
    isImage: false,
    engine: undefined,
  })
  await expect(opening).rejects.toThrow(ThrowawayUnavailable)
  await expect(opening).rejects.toThrow("install the package redis-server, or Docker or Podman")
  expect(readdirSync(folder.dir).filter((name) => !name.startsWith("cleaner"))).toEqual([])
})

const programs = lacks("redis")
  ? undefined
  : ["sh", "mktemp", "touch", "sleep", "chmod", "redis-server"].map((name) =>
      execFileSync("sh", ["-c", `command -v ${name}`], {
        encoding: "utf8",
        env: { PATH: "/usr/bin" },
      }).trim(),
    )
const engine = programs && (await realEngine(undefined, programs))
afterAll(() => engine?.close())

it.skipIf(!engine)("starts a service from its image if its program is not installed", async () => {
  engine?.command("tag", engine.base.replace("sha256:", ""), "localhost/redis:test")
  using _ = withoutProgram("redis", "localhost/redis:test")
  expect((await outputOf(redisPing, { name: "redis" }, engine?.socket)).output).toBe("+PONG")
  expect(engine?.command("ps", "--all", "--quiet")).toBe("")
})

it.skipIf(lacks("postgresql"))("makes its instances and servers the kernel's first victims", async () => {
  const { output } = await outputOf(
    `cat /proc/self/oom_score_adj; psql '${connectionStandIn("postgresql", "url")}' -Atc "select pg_read_file('/proc/self/oom_score_adj')"`,
    { name: "postgresql" },
  )
  expect(output.split("\n")).toEqual(["1000", "1000"])
})

it.skipIf(lacks("redis"))("yields the CPU at a low priority", async () => {
  const nicenessWith = async (priority?: "low") =>
    Number((await outputOf("nice", { name: "redis" }, undefined, priority)).output)
  expect(await nicenessWith("low")).toBe(Math.min(19, (await nicenessWith()) + 10))
})
