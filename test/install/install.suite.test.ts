import { execFile } from "node:child_process"
import { chmodSync, mkdirSync, readFileSync, realpathSync } from "node:fs"
import { join, resolve, sep } from "node:path"
import { promisify } from "node:util"
import { afterAll, expect, it } from "vitest"
import { findBrowser } from "../../src/browser/find-browser.ts"
import { removeFolder, temporaryFolder } from "../../src/tools/demo/leftovers.ts"
import { packed } from "../support/packed.ts"
import { progress } from "../support/steps.ts"
import { suiteOption } from "../support/suite-options.ts"

// Flags: --source tarball or --source git, for only one of the two.

const run = promisify(execFile)
const checkout = resolve(".")
const dir = temporaryFolder("immunity-install")
chmodSync(dir, 0o755)
afterAll(() => removeFolder(dir))

const textOf = async (program: string, ...args: readonly string[]) => (await run(program, args)).stdout.trim()
const commit = await textOf("git", "rev-parse", "HEAD")

/** Root installs and runs everything as `nobody`, who needs a home and the registry. */
const nobody = process.getuid?.() === 0 ? { uid: 65_534, gid: 65_534 } : undefined
const home = join(dir, "home")
mkdirSync(home)

/** The environment of a user, without the programs of this checkout and the settings that npm passes on. */
const env = {
  ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^npm_/i.test(name))),
  ...(nobody && { HOME: home, npm_config_registry: await textOf("npm", "config", "get", "registry") }),
  PATH: (process.env.PATH ?? "")
    .split(":")
    .filter((folder) => !folder.startsWith(checkout))
    .join(":"),
}

async function committed(): Promise<string> {
  const repository = join(home, "immunity.git")
  await run("git", ["init", "--quiet", "--bare", "--initial-branch=main", repository])
  await run("git", ["-C", repository, "fetch", "--quiet", "--depth=1", `file://${checkout}`, "HEAD:main"])
  return `git+file://${repository}#${commit}`
}

/** Commits the tutorial's application from the package, breaks its form, and compares the two commits. */
const comparison = `cp -R node_modules/immunity/examples/notes . && cd notes
commit() { git add . && git -c user.name=Tester -c user.email=tester@example.com commit --quiet -m "$1"; }
git init --quiet && commit "Add the application"
sed -i 's/name="body"/name="text"/' pages.js && commit "Rename a field"
../node_modules/.bin/immunity compare 2>&1; echo "exit code $?"`

const sources = [
  ["tarball", () => packed(dir)],
  ["git", committed],
] as const

it.for(sources.filter(([name]) => name === (suiteOption("source") ?? name)))(
  "installs from %s without root, and runs the demo and compare",
  async ([name, source], { skip }) => {
    const cwd = join(home, name)
    mkdirSync(cwd)
    const from = await source()
    if (nobody) await run("chown", ["-R", `${nobody.uid}:${nobody.gid}`, home])
    const output = async (file: string, ...args: readonly string[]): Promise<string> =>
      (await run(file, args, { cwd, env, maxBuffer: 2 ** 26, ...nobody })).stdout
    await output("npm", "install", "--no-audit", "--no-fund", from)
    const program = join(cwd, "node_modules/.bin/immunity")
    expect(realpathSync(program).startsWith(realpathSync(cwd) + sep), "the program is in its folder").toBe(
      true,
    )

    const { version, dependencies } = JSON.parse(readFileSync("package.json", "utf8"))
    const tree = await output("npm", "ls", "--all")
    for (const [library, wanted] of Object.entries(dependencies))
      expect(tree).toContain(` ${library}@${wanted}`)
    expect(tree).not.toContain(" vitest@")
    expect(await output(program, "--version")).toContain(`${version}+${commit.slice(0, 7)}`)
    expect(JSON.parse(await output(program, "schema")).properties.app.examples).toEqual(["shop"])

    const demo = JSON.parse(await output(program, "demo", "--yes", "--json", "--port", "0"))
    expect(demo).toMatchObject({
      bad: { outcome: "rolled-back" },
      traffic: { failedBySwitching: 0 },
      leftovers: 0,
    })
    progress(`${name}: the demo served ${demo.traffic.requests} requests`)

    skip("problem" in findBrowser(env), "there is no Chromium")
    expect(await output(program, "doctor", "--server", "http://127.0.0.1:0")).toMatch(/^healthy +browser/m)
    expect(await output("sh", "-c", comparison)).toMatch(/^Value not saved: on \/notes.*exit code 5\n$/ms)
  },
)
