import { execFile } from "node:child_process"
import { cpSync, mkdirSync, readdirSync, symlinkSync } from "node:fs"
import { join, resolve } from "node:path"
import { promisify } from "node:util"

const run = promisify(execFile)
const checkout = resolve(".")

/** Folders that are large, or whose files other jobs create and remove during a copy. */
const linked = /^(node_modules$|release$|test-results$|\.git$|\.node)/

/**
 * Packs a copy of the checkout, because other tests are running this one, and some versions of npm build the program
 * again despite `ignore-scripts`.
 */
export async function packed(dir: string): Promise<string> {
  const copy = join(dir, "checkout")
  mkdirSync(copy)
  for (const name of readdirSync(checkout))
    if (linked.test(name)) symlinkSync(join(checkout, name), join(copy, name))
    else cpSync(join(checkout, name), join(copy, name), { recursive: true, verbatimSymlinks: true })
  const { stdout } = await run("npm", ["pack", "--silent", "--pack-destination", dir], { cwd: copy })
  return join(dir, stdout.trim().split("\n").at(-1) ?? "")
}
