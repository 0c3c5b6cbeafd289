import { execFileSync } from "node:child_process"
import { readdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { expect, it } from "vitest"
import { processesOf } from "../../demo/leftovers.ts"
import { check, init, server, start } from "./trial.fixture.ts"

it("finds the health path, the folders and a variable of a program without a start script", async () => {
  const { stdout, stderr, file, folder } = await init({
    "main.js": server(
      `fs.mkdirSync(process.env.HOME + "/.server")
process.chdir(process.env.HOME + "/.server"), require("node:net").createServer().listen("control").unref(), process.chdir(__dirname)
if (!process.env.SIGNING_KEY) throw new Error("SIGNING_KEY is not set")
for (const name of ["attachments", "cache"]) fs.mkdirSync(name, { recursive: true }), fs.writeFileSync(name + "/" + process.pid, "")`,
    ),
  })
  expect(stderr).toMatch(/^Trial run: this builds and starts the project's code.*--no-trial\n/s)
  expect(stdout).toMatch(
    /This file works: .*\nNot tried:\n.*- saving something.*\n {2}SIGNING_KEY +# generated/s,
  )
  expect(stdout).not.toContain("all interfaces")
  expect(file).toMatchObject({
    start: "node main.js",
    run: { health: { path: "/api/health" }, data: ["attachments"], writable: ["cache"] },
    regions: [{ sticky: "sessions" }, { size: 2, sticky: "sessions" }],
  })
  const added = execFileSync("git", ["ls-files", "--others", "--exclude-standard"], { cwd: folder })
  expect(String(added)).toBe(".immunity.schema.json\nimmunity.yaml\nmain.js\n")
  expect(readFileSync(join(folder, "production.env"), "utf8")).toMatch(/^SIGNING_KEY=[\da-f]{64} /)
  expect(readFileSync(join(folder, "immunity.yaml"), "utf8")).toMatch(/- "attachments" +# from the trial run/)
})

it("runs one instance at a time of an application that locks its data", async () => {
  const { file } = await init({
    "server.js": server(`fs.mkdirSync("data", { recursive: true })
fs.writeFileSync("data/lock", "", { flag: "wx" })
process.on("SIGTERM", () => (fs.rmSync("data/lock"), process.exit()))`),
  })
  expect(file.regions).toMatchObject([{ strategy: "recreate" }, { size: 1, strategy: "recreate" }])
})

it("passes the port to a program whose options only the build installs", async () => {
  const { stdout, file } = await init({
    "package.json": { scripts: { build: "cp program.txt program.cjs", start: "node program.cjs" } },
    "program.txt": server("", 'process.argv[2] === "--port" ? process.argv[3] : 0'),
  })
  expect(stdout).toContain("This file works")
  expect(file.start).toBe("npm start -- --port $PORT")
})

it("keeps the command of a program that ignores a port option", async () => {
  const { stdout, file } = await init({ "server.js": server("", "0") })
  expect(stdout).toMatch(/does not work yet: it listens on port \d+ instead of \$PORT/)
  expect(file.start).toBe("node server.js")
})

it("warns of an application that listens on all interfaces", async () => {
  const { stdout } = await init({ "server.js": server("").replace(', "127.0.0.1"', "") })
  expect(stdout).toContain("it listens on all interfaces")
})

it("shows the log of a guess that fails, exits with 0, and lets --check name each next thing", async () => {
  const { stdout, folder } = await init({
    "app.js": 'throw new Error("a library")',
    "web.js": server('fs.mkdirSync("uploads", { recursive: true }), fs.writeFileSync("uploads/a", "")'),
  })
  expect(stdout).toMatch(/\| Error: a library.*immunity init --check.*"node app.js" is a guess/s)
  const edit = (from: string, to: string): string => {
    const text = readFileSync(join(folder, "immunity.yaml"), "utf8").replace(from, to)
    writeFileSync(join(folder, "immunity.yaml"), text)
    return text
  }

  edit("node app.js", "node web.js")
  await expect(check(folder)).rejects.toMatchObject({
    code: 7,
    stdout: expect.stringMatching(/does not work yet: .*run: \{ data: \[uploads\] \}/),
  })

  const text = edit("run:\n", "run:\n  data: uploads\n")
  expect((await check(folder)).stdout).toMatch(/^This file works: /)
  expect(readFileSync(join(folder, "immunity.yaml"), "utf8")).toBe(text)
})

it("does not call a file working whose worker exits", async () => {
  const { stdout } = await init({
    Procfile: "web: node server.js\nworker: node worker.js",
    "server.js": server(""),
    "worker.js": 'throw new Error("no queue")',
  })
  expect(stdout).toContain("does not work yet: its process type worker exited with code 1: Error: no queue")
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
