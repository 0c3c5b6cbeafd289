import { execFile } from "node:child_process"
import { mkdirSync, readFileSync, realpathSync } from "node:fs"
import { join, resolve, sep } from "node:path"
import { promisify } from "node:util"
import { afterAll, expect, it } from "vitest"
import { findBrowser } from "../../src/agent/browser/find-browser.ts"
import { removeFolder, temporaryFolder } from "../../src/tools/demo/leftovers.ts"
import { progress } from "../support/steps.ts"

const run = promisify(execFile)
const checkout = resolve(".")
const dir = temporaryFolder("immunity-install")
afterAll(() => removeFolder(dir))

/** The environment of a user, without the programs of this checkout and the settings that npm passes on. */
const env = {
  ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^npm_/i.test(name))),
  PATH: (process.env.PATH ?? "")
    .split(":")
    .filter((folder) => !folder.startsWith(checkout))
    .join(":"),
}

async function packed(): Promise<string> {
  const { stdout } = await run("npm", ["pack", "--silent", "--pack-destination", dir])
  return join(dir, stdout.trim().split("\n").at(-1) ?? "")
}

async function committed(): Promise<string> {
  const { stdout } = await run("git", ["rev-parse", "HEAD"])
  return `git+file://${checkout}#${stdout.trim()}`
}

it.each([
  ["tarball", packed],
  ["git", committed],
])("installs from %s into an empty folder, and runs the demo there", async (name, source) => {
  const cwd = join(dir, name)
  mkdirSync(cwd)
  const output = async (file: string, ...args: readonly string[]): Promise<string> =>
    (await run(file, args, { cwd, env, maxBuffer: 2 ** 26 })).stdout
  await output("npm", "install", "--no-audit", "--no-fund", await source())
  const program = join(cwd, "node_modules/.bin/immunity")
  expect(realpathSync(program).startsWith(realpathSync(cwd) + sep), "the program is in its folder").toBe(true)

  const { version, dependencies } = JSON.parse(readFileSync("package.json", "utf8"))
  const tree = await output("npm", "ls", "--all")
  for (const [library, wanted] of Object.entries(dependencies))
    expect(tree).toContain(` ${library}@${wanted}`)
  expect(tree).not.toContain(" vitest@")
  expect((await output(program, "--version")).trim()).toBe(version)
  if ("executable" in findBrowser(env))
    expect(await output(program, "doctor", "--server", "http://127.0.0.1:0")).toMatch(/^healthy +browser/m)

  const demo = JSON.parse(await output(program, "demo", "--yes", "--json", "--port", "0"))
  expect(demo).toMatchObject({
    bad: { outcome: "rolled-back" },
    traffic: { failedBySwitching: 0 },
    leftovers: 0,
  })
  progress(`${name}: the demo served ${demo.traffic.requests} requests`)
})
