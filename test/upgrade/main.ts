import { execFileSync } from "node:child_process"
import { join } from "node:path"
import { parseArgs } from "node:util"
import { errorText } from "../../src/lib/error-text.ts"
import { removeFolder } from "../../src/tools/demo/leftovers.ts"
import { createWorkspace } from "../service/workspace.ts"
import { buildCommit, hasCommit } from "../support/build-commit.ts"
import { reportSkipped } from "../support/skip.ts"
import { Installation } from "./installation.ts"

/**
 * Upgrades two servers part by part from each released commit to this checkout, and steps back, under load:
 * node test/upgrade/main.ts [--from COMMIT] [--rate 50]
 */
const { values: given } = parseArgs({
  options: { from: { type: "string" }, rate: { type: "string", default: "50" } },
})
/** Add the commit of every release. */
const released = ["9769001", "73b371d", "a87d8e2"]
const say = (line: string): void =>
  void process.stderr.write(`${new Date().toISOString().slice(11, 19)}  ${line}\n`)

for (const from of given.from === undefined ? [...released, ...lastPublished()] : [given.from]) {
  if (!hasCommit(from))
    reportSkipped(
      `the upgrade from ${from} was not tested because this checkout lacks that commit. Fetch its history (git fetch --unshallow), or name another with --from`,
    )
  else if (!(await upgradeAndBack(from))) process.exitCode = 1
}

/** The published branch, unless it is this commit or a listed release. */
function lastPublished(): readonly string[] {
  const idOf = (name: string): string => execFileSync("git", ["rev-parse", name], { encoding: "utf8" })
  const covered = ["HEAD", ...released].filter(hasCommit).map(idOf)
  return ["origin/main"].filter((name) => hasCommit(name) && !covered.includes(idOf(name)))
}

async function upgradeAndBack(from: string): Promise<boolean> {
  const workspace = createWorkspace("immunity-upgrade")
  const { dir, program } = workspace
  let site: Installation | undefined
  try {
    say(`building ${from}`)
    const programs = { [from]: buildCommit(from, join(dir, "released")), "this checkout": program }
    site = await Installation.open(workspace, programs[from] ?? "")
    await site.release("first")
    await site.receiveUsers(Number(given.rate))
    for (const name of ["this checkout", from]) {
      site.install(programs[name] ?? "")
      for (const parts of site.order) {
        for (const part of parts) await site.restart(part)
        await site.release(`${parts[0]?.name} of ${name}`)
        say(`${parts.map((part) => part.name).join(" and ")}: ${name}; a release went through`)
      }
    }
    const found = await site.findings()
    process.stdout.write(`${JSON.stringify({ from, ...found })}\n`)
    if (found.failed > 0) say(site.logs())
    return found.failed === 0
  } catch (error) {
    say(`FAILED: ${errorText(error)}`)
    say(site?.logs() ?? "")
    return false
  } finally {
    await site?.close()
    removeFolder(dir)
  }
}
