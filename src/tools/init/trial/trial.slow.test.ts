import { readdirSync } from "node:fs"
import { expect, it } from "vitest"
import { processesOf } from "../../demo/leftovers.ts"
import { init, server, start } from "./trial.fixture.ts"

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
  expect(stdout).toMatch(/This file works once you have provided.*\n {2}SIGNING_KEY= +# random/s)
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
  const { stdout, stderr } = await init({ "server.js": 'throw new Error("ran")' }, { args: ["--no-trial"] })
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
