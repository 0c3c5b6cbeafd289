import { join } from "node:path"
import { immunity } from "../../support/run.ts"
import type { Fault, Findings, Scale } from "./support/result.ts"
import { withTestbed } from "./support/testbed.ts"

/**
 * F18: a second control plane is started on the same SQLite file by mistake; it refuses, and the first one
 * continues.
 */
async function startSecond(findings: Findings, scale: Scale): Promise<void> {
  const times = scale.runs ?? (scale.quick ? 2 : 10)
  await withTestbed(findings, scale, {}, async (testbed) => {
    const { cluster } = testbed
    await testbed.begin({ commandsEveryMs: 200 })
    const good = cluster.commit("good", "none")
    const dir = join(cluster.dir, "server")
    for (let time = 0; time < times; time++) {
      const second = await immunity(["serve", "--dir", dir, "--port", "0"])
      const refused = second.code === 1 && second.stderr.includes("already open for writing")
      findings.expect(refused, `the second one ended with ${second.code}: ${second.stderr}`)
    }
    findings.figures.refused = times
    await cluster.climb(good, "succeeded")
    findings.expect(cluster.starts === 1, "the first one was disturbed")
    await testbed.checkForStrays()
  })
}

export const f18: Fault = { id: "F18", title: "two control planes on one SQLite file", run: startSecond }
