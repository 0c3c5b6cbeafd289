import { once } from "node:events"
import { chmodSync, globSync, readFileSync, writeFileSync } from "node:fs"
import { type AddressInfo, createServer } from "node:net"
import { networkInterfaces } from "node:os"
import { dirname, join } from "node:path"
import { afterAll, describe, expect, it, onTestFinished } from "vitest"
import { realEngine } from "../../../../test/support/engine.ts"
import { pathOf } from "../../../data/services/programs.ts"
import { closedAbove } from "../../../lib/closed-folders.ts"
import { testFolder } from "../../../testing/folders.ts"
import { processesOf } from "../../demo/leftovers.ts"
import { canIsolate, init, server, start } from "./trial.fixture.ts"

const engine = await realEngine()
afterAll(() => engine?.close())
if (engine) {
  for (const folder of closedAbove(dirname(engine.socket))) chmodSync(folder, 0o711)
  chmodSync(engine.socket, 0o666)
}

const isRoot = process.getuid?.() === 0
const hasRedis = pathOf("redis") !== undefined

/** A TCP server, a Unix socket and a file outside the environment, which every user can reach. */
async function mocks() {
  const folder = testFolder()
  chmodSync(folder, 0o777)
  const [path, file] = [join(folder, "database.sock"), join(folder, "orders.db")]
  writeFileSync(file, "real")
  chmodSync(file, 0o666)
  let connections = 0
  const listen = async (address: object) => {
    const server = createServer((socket) => socket.on("error", () => undefined).end(String(connections++)))
    onTestFinished(() => void server.close())
    await once(server.listen(address), "listening")
    return server
  }
  const { port } = (await listen({ port: 0 })).address() as AddressInfo
  await listen({ path, writableAll: true })
  return { port, path, file, connections: () => connections }
}

/** It calls the mocks at each address of this machine, and serves only if its own Redis responds. */
function application(
  { port, path, file }: Awaited<ReturnType<typeof mocks>>,
  isImage: boolean,
  usesRedis = true,
) {
  // A call would leave this machine for another interface's link-local address, or for a test's bridge that is gone.
  const hosts = Object.entries(networkInterfaces())
    .flatMap(([name, all = []]) => (name.startsWith("imm-") ? [] : all))
    .flatMap(({ address, scopeid }) => (scopeid ? [] : address))
  return {
    ...(isImage
      ? {
          Dockerfile: `FROM ${engine?.base}
COPY server.js ./
VOLUME /data
HEALTHCHECK CMD ["node", "-e", "fetch('http://127.0.0.1:' + process.env.PORT)"]
CMD ["node", "server.js"]`,
        }
      : { Procfile: "web: node server.js\nrelease: node server.js migrate" }),
    "server.js": `const [fs, net] = [require("fs"), require("net")]
const bridge = (${isImage} && require("os").networkInterfaces().eth0?.[0].address.replace(/\\d+$/, "1")) || []
const targets = [...${JSON.stringify(hosts)}.concat(bridge).map((host) => ({ host, port: ${port} })), { path: ${JSON.stringify(path)} }]
const calls = targets.map((target) => new Promise((done) => net.connect(target).resume().on("error", () => {}).on("close", done)))
fs.appendFile(${JSON.stringify(file)}, " changed", () => {})
if (${isImage}) fs.mkdirSync("/data/cache/" + process.env.IMMUNITY_INSTANCE, { recursive: true })
if (${usesRedis}) {
  const url = new URL(process.env.REDIS_URL ?? "redis://localhost:6379")
  const redis = net.connect(url.port, url.hostname)
  redis.write("PING\\r\\n")
  calls.push(new Promise((done) => redis.once("data", done)))
}
Promise.all(calls).then(() => {
  if (process.argv[2]) process.exit()
  require("http").createServer((_, response) => response.end()).listen(process.env.PORT)
})
process.on("SIGTERM", () => process.exit())`,
  }
}

describe.for([
  ["a process", false],
  ["a container", true],
] as const)("%s", ([, isImage]) => {
  const cannotRun = !canIsolate || !hasRedis || (isImage && !engine)
  const options = { engine: isImage ? engine?.socket : undefined }

  it.skipIf(cannotRun).for([
    ["as root", undefined],
    ["without root", isRoot ? 65_534 : undefined],
  ] as const)("reaches its disposable service, but nothing outside, %s", async ([title, uid], { skip }) => {
    skip(title === "as root" && !isRoot)
    const outside = await mocks()
    const { stdout } = await init(application(outside, isImage), { ...options, uid })
    expect(stdout).toMatch(/This file works.*it used a disposable Redis.*Immunity sets REDIS_URL/s)
    expect([outside.connections(), readFileSync(outside.file, "utf8")]).toEqual([0, "real"])
    if (isImage) expect(engine?.command("ps", "--all", "--quiet")).toBe("")
  })

  it.skipIf(cannotRun)("reaches the mock with --trial-network", async () => {
    const outside = await mocks()
    const { stdout } = await init(application(outside, isImage, false), {
      ...options,
      args: ["--trial-network"],
    })
    expect(stdout).toContain("This file works")
    expect(outside.connections()).toBeGreaterThan(0)
  })

  it.skipIf(cannotRun)("leaves nothing but its cached image after SIGKILL", async () => {
    const list = (...args: readonly string[]) => (isImage ? engine?.command(...args, "--all", "--quiet") : "")
    const images = (isCache: boolean) =>
      ((isImage && engine?.command("images", "--format", "{{.Repository}} {{.ID}}")) || "")
        .split("\n")
        .filter((image) => image && image.includes("000000000000-cache ") === isCache)
    const before = images(false)
    const { running, leftovers, temporary } = start(application(await mocks(), isImage), options)
    const exists = (path: string) => globSync(join(temporary, "*", path)).length > 0
    const isRunning = () => exists("environment/shared/service.redis/ready") && exists("logs/first.log")
    await expect.poll(isRunning, { timeout: 240_000, interval: 20 }).toBe(true)
    running.child.kill("SIGKILL")
    await expect(running).rejects.toThrow()
    await expect.poll(leftovers).toEqual([])
    expect([list("ps"), images(false)]).toEqual(["", before])
    // It replaces that of the previous trial.
    expect(images(true)).toHaveLength(isImage ? 1 : 0)
  })
})

it.skipIf(!canIsolate)(
  "passes neither the database of a .env file nor the user's variables to a build",
  async () => {
    const { stdout } = await init(
      {
        ".env": "CACHE=redis://cache.example/1\nDB_PASSWORD=real\nGREETING=hello\n",
        ".env-production": "DB_HOST=db.example\n",
        ".env.local": "GREETING=local\n",
        ".gitignore": ".env.local\n",
        "server.js": server(""),
        "scripts/test.js": `for (const file of [".env.local", ".env", ".env-production"]) if (require("node:fs").existsSync(file)) process.loadEnvFile(file)
console.log("saw", ...["GREETING", "CACHE", "DB_HOST", "DB_PASSWORD", "FROM_SHELL"].map((name) => process.env[name]))
process.exit(1)`,
      },
      { args: ["--build", "node scripts/test.js"] },
    )
    expect(stdout).toMatch(/saw hello redis:\/\/\S+\.invalid\/1 \S+\.invalid undefined undefined/)
  },
)

it.skipIf(!canIsolate)("keeps the build from a database on a Unix socket", async () => {
  let connections = 0
  const path = join(testFolder(), "the database")
  chmodSync(dirname(path), 0o755)
  const database = createServer((socket) => socket.end(String(connections++))).listen({
    path,
    writableAll: true,
  })
  onTestFinished(() => void database.close())
  await once(database, "listening")
  const { stdout } = await init(
    {
      "server.js": server(""),
      "migrate.js": `require("node:net").connect(${JSON.stringify(path)}).resume()`,
    },
    { args: ["--build", "node migrate.js"] },
  )
  expect(connections).toBe(0)
  expect(stdout).toContain("ECONNREFUSED")
})

it.skipIf(!canIsolate)("does not make a build look like a process of a socket's owner", async () => {
  const folder = testFolder()
  const database = createServer().listen(join(folder, "database.sock"))
  onTestFinished(() => void database.close())
  await once(database, "listening")
  const { running, temporary } = start(
    { "server.js": server("") },
    { args: ["--build", "env | grep -c SOCKET; sleep 600"] },
  )
  const build = () => processesOf(temporary).find(({ name }) => name.endsWith(": sleep 600"))
  await expect.poll(build).toBeDefined()
  const ofOwner = processesOf(folder)
  process.kill(build()?.pid ?? Number.NaN, "SIGKILL")
  const { stdout } = await running
  expect(ofOwner).toEqual([])
  expect(stdout).toContain("  | 0\n")
  expect(stdout).toContain("This file does not work yet: the build was killed by SIGKILL")
})

describe.skipIf(!engine)("an image", () => {
  const options = { engine: engine?.socket }

  it("runs although it is slow, exposes no port and writes among its code", async () => {
    const { stdout, file } = await init(
      {
        Dockerfile: `FROM ${engine?.base}\nWORKDIR /app\nCOPY *.js ./\nVOLUME /invoices\nCMD ["node", "server.js"]`,
        "cache.js": "",
        "server.js": `const fs = require("node:fs")
new (require("node:sqlite").DatabaseSync)("shop.db").exec("create table if not exists orders (id)")
fs.appendFileSync("cache.js", "\\n")
const delay = fs.existsSync("/invoices/started.log") ? 0 : 4000
fs.writeFileSync("/invoices/started.log", "")
setTimeout(() => require("node:http").createServer((_, response) => response.end()).listen(3000), delay)
process.on("SIGTERM", () => process.exit())`,
      },
      options,
    )
    expect(stdout).toMatch(/This file works: .*\nNot tried:\n.*- saving something/s)
    expect(file).toMatchObject({
      run: { env: { PORT: "3000" }, data: [{ file: "/app/shop.db" }], writable: ["/"] },
    })
  })

  it.skipIf(engine?.kind !== "podman")("takes the place of a Compose file on Podman", async () => {
    const { stdout, file } = await init(
      {
        Dockerfile: `FROM ${engine?.base}\nCOPY server.js ./\nCMD ["node", "server.js"]`,
        "compose.yaml": "services: { web: { build: ., ports: [3000] }, worker: { build: . } }",
        "server.js": "",
      },
      { ...options, args: ["--no-trial"] },
    )
    expect(stdout).toMatch(
      /the service worker .* does not run\n! compose.yaml is not run, because .* has Podman/,
    )
    expect([file.compose, file.build.dockerfile]).toEqual([undefined, "Dockerfile"])
  })

  it("is kept with its log if it fails, although the source would run", async () => {
    const { stdout, file } = await init(
      {
        Dockerfile: `FROM ${engine?.base}\nCOPY server.js ./\nCMD ["node", "-e", "throw new Error('no entry')"]`,
        "package.json": { scripts: { start: "node server.js" } },
        "server.js": server(""),
      },
      options,
    )
    expect(stdout).toMatch(/\| Error: no entry.*does not work yet: it exited with code 1/s)
    expect([file.build.dockerfile, file.start]).toEqual(["Dockerfile", undefined])
  })
})
