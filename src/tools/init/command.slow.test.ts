import { execFile, execFileSync } from "node:child_process"
import { mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { join, resolve } from "node:path"
import { promisify } from "node:util"
import { afterAll, beforeAll, expect, it, vi } from "vitest"
import { sharedFolder } from "../../testing/folders.ts"

const dir = sharedFolder()
/** The ports of a control plane's only application. */
let given: readonly number[] = []
const plane = createServer((request, response) => {
  const regions = given.map((port) => ({ listen: `127.0.0.1:${port}` }))
  response.setHeader("content-type", "application/json")
  response.end(JSON.stringify(request.url === "/v1/apps" ? [{ app: "papi" }] : { regions }))
})
beforeAll(() => new Promise<void>((done) => plane.listen(0, "127.0.0.1", done)))
afterAll(() => {
  plane.close()
})

const immunity = async (folder: string, ...args: readonly string[]): Promise<string> => {
  const env = {
    ...process.env,
    IMMUNITY_SERVER: `http://127.0.0.1:${(plane.address() as AddressInfo).port}`,
  }
  const flags = args[0] === "init" ? ["--no-trial"] : []
  return (
    await promisify(execFile)(process.execPath, [resolve("src/main.ts"), ...args, ...flags], {
      cwd: folder,
      env,
    })
  ).stdout
}

function repository(name: string): string {
  const folder = join(dir, name)
  mkdirSync(folder)
  execFileSync("git", ["init", "--quiet", "--initial-branch=trunk"], { cwd: folder })
  writeFileSync(join(folder, "server.js"), "http.createServer(answer).listen(process.env.PORT)\n")
  writeFileSync(join(folder, "package.json"), '{ "name": "@shops/other" }')
  return folder
}

const fileIn = (folder: string): string => readFileSync(join(folder, "immunity.yaml"), "utf8")
const portsIn = (folder: string): readonly number[] =>
  [...fileIn(folder).matchAll(/listen: (\d+)/g)].map(([, port]) => Number(port))

it("describes a project by its folder, says how to add it, and never writes over a file", async () => {
  const folder = repository("My Shop")
  expect(await immunity(folder, "init")).toMatch(/immunity app add \. --name my-shop$/m)
  const written = fileIn(folder)
  expect(written).toContain('app: my-shop\nstart: "node server.js"')
  expect(await immunity(folder, "validate")).toMatch(/^immunity.yaml is valid\n/)
  await expect(immunity(folder, "init", "--app", "other")).rejects.toMatchObject({
    code: 2,
    stderr: expect.stringContaining("already exists"),
  })
  expect(fileIn(folder)).toBe(written)
})

it("keeps the values of an existing production.env out of git, and out of the file", async () => {
  const folder = repository("own-values")
  writeFileSync(join(folder, "production.env"), "PARTNER_URL=https://partner.example/private\n")
  writeFileSync(join(folder, "server.js"), "fetch(process.env.PARTNER_URL), app.listen(process.env.PORT)\n")
  expect(`${await immunity(folder, "init")}${fileIn(folder)}`).not.toContain("private")
  expect(execFileSync("git", ["status", "--porcelain"], { cwd: folder, encoding: "utf8" })).not.toContain(
    "production.env",
  )
})

it("names the branch that is checked out where another one would be followed", async () => {
  const folder = repository("branches")
  const git = (...args: readonly string[]) => execFileSync("git", ["-C", folder, ...args])
  git(
    "-c",
    "user.name=Ana",
    "-c",
    "user.email=ana@example.com",
    "commit",
    "--quiet",
    "--allow-empty",
    "-m",
    "first",
  )
  git("branch", "main")
  expect(await immunity(folder, "init")).toContain("immunity app add . --branch trunk")
})

it("chooses ports that are neither in use nor assigned to an application", async () => {
  const [one, two, three] = [repository("one"), repository("two"), repository("three")]
  await immunity(one, "init")
  const server = createServer()
  await new Promise<void>((done) => server.listen(portsIn(one)[0], "127.0.0.1", done))
  await immunity(two, "init", "--app", "one")
  given = portsIn(two)
  await immunity(three, "init", "--app", "one")
  server.close()
  expect(given).toHaveLength(2)
  expect(given).not.toContain(portsIn(one)[0])
  expect(portsIn(three).filter((port) => given.includes(port) || port === portsIn(one)[0])).toEqual([])
})

it("gives undeployed projects different ports, and points to the import of a .env file", async () => {
  const [blog, wiki] = [repository("blog"), repository("wiki")]
  writeFileSync(join(blog, ".env"), "A=1\n")
  expect(await immunity(blog, "init")).toMatch(
    /app add.*config import blog \.env.*Commit immunity.yaml last/s,
  )
  await immunity(wiki, "init")
  expect(new Set([...portsIn(blog), ...portsIn(wiki)]).size).toBe(4)
})

it.each([
  ["installed", process.execPath],
  ["missing", "/missing/chrome"],
])("builds and serves a Vite project when a browser is %s", async (state, executable) => {
  vi.stubEnv("IMMUNITY_BROWSER", executable)
  const folder = repository(`vite-${state}`)
  const manifest = { scripts: { start: "vite", build: "vite build" }, devDependencies: { vite: "8" } }
  writeFileSync(join(folder, "package.json"), JSON.stringify(manifest))
  const output = await immunity(folder, "init").finally(() => vi.unstubAllEnvs())
  expect(fileIn(folder)).toMatch(
    /npm run build.*\nstatic: "dist" {3}# from package.json\nrun:\n {2}config: env.*keepFor: 1h/s,
  )
  expect(fileIn(folder).includes("browser: { pages: [/] }")).toBe(state === "installed")
  expect(output.includes("install Chromium")).toBe(state === "missing")
})
