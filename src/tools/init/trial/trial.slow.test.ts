import { execFile, execFileSync } from "node:child_process"
import { once } from "node:events"
import { chmodSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs"
import { type AddressInfo, createServer } from "node:net"
import { dirname, join, resolve } from "node:path"
import { promisify } from "node:util"
import { expect, it, onTestFinished } from "vitest"
import { parse } from "yaml"
import { testFolder } from "../../../testing/folders.ts"
import { processesOf } from "../../demo/leftovers.ts"
import { canIsolate } from "./isolated.ts"

const server = (before: string, port = "process.env.PORT"): string => `const fs = require("node:fs")
${before}
require("node:http").createServer((request, response) => {
  response.statusCode = ["/", "/api/health"].includes(request.url) ? 200 : 404
  response.end()
}).listen(${port}, "127.0.0.1")
`

function start(files: Readonly<Record<string, string>>, ...args: readonly string[]) {
  const root = testFolder()
  const [folder, temporary] = [join(root, "shop"), join(root, "tmp")]
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true })
    writeFileSync(join(folder, name), text)
  }
  mkdirSync(temporary)
  for (const open of [root, temporary]) chmodSync(open, 0o755)
  execFileSync("git", ["init", "--quiet"], { cwd: folder })
  const env = {
    ...process.env,
    TMPDIR: temporary,
    DOCKER_HOST: "unix:///missing",
    IMMUNITY_SERVER: "http://127.0.0.1:1",
    SHELL_SECRET: "private",
  }
  const running = promisify(execFile)(
    process.execPath,
    [resolve("src/main.ts"), "init", ...args, ...(canIsolate() ? [] : ["--trial-network"])],
    {
      cwd: folder,
      env,
    },
  )
  const leftovers = () => [
    ...readdirSync(temporary).filter((name) => name.startsWith("immunity-trial")),
    ...processesOf(temporary),
  ]
  return { running, folder, temporary, leftovers }
}

async function init(files: Readonly<Record<string, string>>, ...args: readonly string[]) {
  const { running, folder, leftovers } = start(files, ...args)
  const { stdout, stderr } = await running
  expect(leftovers()).toEqual([])
  return { stdout, stderr, folder, file: parse(readFileSync(join(folder, "immunity.yaml"), "utf8")) }
}

it("finds the port option, the health path, the folders and a variable of a program without a start script", async () => {
  const { stdout, stderr, file, folder } = await init({
    "main.js": server(
      `const flag = "--" + "http-addr", at = process.argv.indexOf(flag)
if (process.argv.includes("--help")) console.log("Options:\\n  " + flag + " ADDRESS  where to listen"), process.exit()
fs.mkdirSync(process.env.HOME + "/.server")
process.chdir(process.env.HOME + "/.server"), require("node:net").createServer().listen("control").unref(), process.chdir(__dirname)
if (!process.env.SIGNING_KEY) throw new Error("SIGNING_KEY is not set")
for (const name of ["attachments", "cache"]) fs.mkdirSync(name, { recursive: true }), fs.writeFileSync(name + "/" + process.pid, "")`,
      'at < 0 ? 0 : process.argv[at + 1].split(":")[1]',
    ),
  })
  expect(stderr).toMatch(/^Trial run: this builds and starts the project's code.*--no-trial\n/s)
  expect(stdout).toContain("This file works once you have set SIGNING_KEY")
  expect(stdout).not.toContain("all interfaces")
  expect(file).toMatchObject({
    start: expect.stringMatching(/^node main.js --http-addr .*:\$PORT$/),
    run: { health: { path: "/api/health" }, data: ["attachments"], writable: ["cache"] },
    regions: [{ sticky: "sessions" }, { size: 2, sticky: "sessions" }],
  })
  expect(readdirSync(folder).sort()).toEqual([".git", ".immunity.schema.json", "immunity.yaml", "main.js"])
})

it("runs one instance at a time of an application that locks its data", async () => {
  const { file } = await init({
    "server.js": server(`fs.mkdirSync("data", { recursive: true })
fs.writeFileSync("data/lock", "", { flag: "wx" })
process.on("SIGTERM", () => (fs.rmSync("data/lock"), process.exit()))`),
  })
  expect(file.regions).toMatchObject([{ strategy: "recreate" }, { size: 1, strategy: "recreate" }])
})

it("passes neither the database of a .env file nor the user's variables to a migration", async () => {
  const { stdout } = await init({
    ".env": "DATABASE_URL=postgres://db.example/shop\nGREETING=hello\n",
    ".env.local": "DATABASE_URL=postgres://db.example/local\n",
    ".gitignore": ".env.local\n",
    Procfile: "web: node server.js\nrelease: node migrate.js\n",
    "server.js": server(""),
    "migrate.js": `for (const file of [".env", ".env.local"]) if (require("node:fs").existsSync(file)) process.loadEnvFile(file)
console.log("saw", process.env.GREETING, process.env.DATABASE_URL, process.env.SHELL_SECRET)
throw new Error("DATABASE_URL is not set")`,
  })
  if (canIsolate())
    expect(stdout).toMatch(
      /saw hello undefined undefined.*does not work yet: it needs its database.*Set DATABASE_URL/s,
    )
  else expect(stdout).not.toContain("saw ")
})

it("keeps a migration from a database that the code itself names", async () => {
  let connections = 0
  const database = createServer((socket) => socket.end(String(connections++))).listen(0, "127.0.0.1")
  onTestFinished(() => void database.close())
  await once(database, "listening")
  const { stdout } = await init({
    Procfile: "web: node server.js\nrelease: node migrate.js\n",
    "server.js": server(""),
    "migrate.js": `require("node:net").connect(${(database.address() as AddressInfo).port}, "127.0.0.1").resume()`,
  })
  expect(connections).toBe(0)
  if (canIsolate())
    expect(stdout).toMatch(/does not work yet: the release command exited with code 1: .*ECONNREFUSED/)
})

it.each([
  ["the release command", "release: node migrate.js\n", []],
  ["the build", "", ["--build", "node migrate.js"]],
])("keeps %s from a database on a Unix socket", async (_, release, args) => {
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
      Procfile: `web: node server.js\n${release}`,
      "server.js": server(""),
      "migrate.js": `require("node:net").connect(${JSON.stringify(path)}).resume()`,
    },
    ...args,
  )
  expect(connections).toBe(0)
  if (canIsolate()) expect(stdout).toContain("ECONNREFUSED")
})

it("warns of an application that listens on all interfaces", async () => {
  const { stdout } = await init({ "server.js": server("").replace(', "127.0.0.1"', "") })
  expect(stdout).toContain("it listens on all interfaces")
})

it("writes no command that it has seen fail, and still exits with 0", async () => {
  const { stdout, file } = await init({ "app.js": 'throw new Error("a library")', "index.php5": "" })
  expect(stdout).toMatch(/\| Error: a library.*no start command was found/s)
  expect(file.start).toContain("Set start in immunity.yaml")
})

it("runs no code with --no-trial", async () => {
  const { stdout, stderr } = await init({ "server.js": 'throw new Error("ran")' }, "--no-trial")
  expect(stdout + stderr).not.toMatch(/ran|Trial run|This file/)
})

it.for(["SIGINT", "SIGKILL"] as const)("leaves nothing behind after %s", async (signal) => {
  const { running, temporary, leftovers, folder } = start({
    "server.js": "setInterval(() => console.log(1), 100)",
  })
  await expect
    .poll(() => processesOf(temporary).some(({ name }) => name.endsWith("node server.js")))
    .toBe(true)
  running.child.kill(signal)
  await expect(running).rejects.toThrow()
  await expect.poll(leftovers).toEqual([])
  expect(readdirSync(folder)).not.toContain("immunity.yaml")
})
