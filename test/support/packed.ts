import { execFile } from "node:child_process"
import { cpSync, mkdirSync, readdirSync, symlinkSync } from "node:fs"
import { join, resolve } from "node:path"
import { promisify } from "node:util"
import { runtimeLibraries } from "../../scripts/libraries.ts"

const run = promisify(execFile)
const checkout = resolve(".")

/** Folders that are large, or whose files other jobs create and remove during a copy. */
const linked = /^(release$|test-results$|\.git$|\.node)/

/**
 * Packs a copy of the checkout, because other tests are running this one, and some versions of npm build the program
 * again despite `ignore-scripts`.
 */
export async function packed(dir: string): Promise<string> {
  const copy = join(dir, "source/checkout")
  mkdirSync(copy, { recursive: true })
  // npm packs the libraries only from real folders. The build finds its tools one folder further up.
  symlinkSync(join(checkout, "node_modules"), join(dir, "source/node_modules"))
  for (const name of [
    ...readdirSync(checkout).filter((one) => one !== "node_modules"),
    ...runtimeLibraries(),
  ])
    if (linked.test(name)) symlinkSync(join(checkout, name), join(copy, name))
    else cpSync(join(checkout, name), join(copy, name), { recursive: true, verbatimSymlinks: true })
  const { stdout } = await run("npm", ["pack", "--silent", "--pack-destination", dir], { cwd: copy })
  return join(dir, stdout.trim().split("\n").at(-1) ?? "")
}

/** Installs the tarball as a server does, but without a registry or a cache. Returns the package's folder. */
export async function installedPackage(dir: string): Promise<string> {
  const prefix = join(dir, "installed")
  const offline = ["--offline", "--cache", join(dir, "empty-cache")]
  await run("npm", ["install", "--global", "--prefix", prefix, ...offline, await packed(dir)], { cwd: dir })
  return join(prefix, "lib/node_modules/immunity")
}
