import { execFileSync } from "node:child_process"
import { join } from "node:path"
import { expect, it } from "vitest"
import { removeFolder } from "../../src/tools/demo/leftovers.ts"
import { releasedCommits } from "../golden/exchanges/recordings.ts"
import { createWorkspace } from "../service/workspace.ts"
import { buildCommit, hasCommit } from "../support/build-commit.ts"
import { progress, step } from "../support/steps.ts"
import { suiteOption } from "../support/suite-options.ts"
import { Installation } from "./installation.ts"

// Flags: --from COMMIT,COMMIT, and --rate 50 in requests per second.

const released: readonly string[] = releasedCommits
const chosen = suiteOption("from")?.split(",")

it.for(chosen ?? [...released, ...lastPublished()])(
  "upgrades two servers from %s part by part under load, and downgrades them again",
  async (from, { skip }) => {
    skip(
      !hasCommit(from),
      `this checkout lacks ${from}; run git fetch --unshallow, or name another with --from`,
    )
    const workspace = createWorkspace("immunity-upgrade")
    let site: Installation | undefined
    try {
      progress(`building ${from}`)
      const oldProgram = buildCommit(from, join(workspace.dir, "released"))
      site = await Installation.open(workspace, oldProgram)
      await site.release("first")
      await site.receiveUsers(Number(suiteOption("rate") ?? 50))
      const outdated = await switchTo(site, "this checkout", workspace.program)
      if (released.includes(from)) expect(outdated).toEqual(expect.arrayContaining(["agent", "router"]))
      await switchTo(site, from, oldProgram)
      const findings = await site.findings()
      progress(JSON.stringify({ from, ...findings }))
      expect(findings).toMatchObject({ failed: 0, failures: [] })
    } catch (error) {
      progress(site?.logs() ?? "")
      throw error
    } finally {
      await site?.close()
      removeFolder(workspace.dir)
    }
  },
)

/** Restarts one part after the other with the program. Each combination of versions must deploy a release. */
async function switchTo(site: Installation, version: string, program: string): Promise<readonly string[]> {
  const reportedAsOutdated: string[] = []
  site.install(program)
  for (const parts of site.order)
    await step(`a release with ${parts.map(({ name }) => name).join(" and ")} of ${version}`, async () => {
      for (const part of parts) await site.restart(part)
      await site.release(`${parts[0]?.name} of ${version}`)
      reportedAsOutdated.push(...(await site.outdated()))
    })
  return reportedAsOutdated
}

/** The published branch, unless it is this commit or a listed release. */
function lastPublished(): readonly string[] {
  const idOf = (name: string): string => execFileSync("git", ["rev-parse", name], { encoding: "utf8" })
  const covered = ["HEAD", ...released].filter(hasCommit).map(idOf)
  return ["origin/main"].filter((name) => hasCommit(name) && !covered.includes(idOf(name)))
}
