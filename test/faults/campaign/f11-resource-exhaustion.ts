import { readdirSync, readFileSync, statSync } from "node:fs"
import { join } from "node:path"
import { processesOf } from "../../../src/tools/demo/leftovers.ts"
import type { Fault, Findings, Scale } from "./support/result.ts"
import { oneRegion, withTestbed } from "./support/testbed.ts"

const megabyte = 1024 * 1024

/**
 * F11: an instance logs a line of 100 MB, a test prints 1 GB, an instance uses up its memory. Our processes
 * stay small, and only requests of the last instance may fail.
 */
async function flood(findings: Findings, scale: Scale): Promise<void> {
  const pipeline = (ports: readonly number[]) =>
    oneRegion(ports).replace("  keep: 0", "  keep: 0\n  memory: 300MB")
  await withTestbed(findings, scale, { pipeline }, async (testbed) => {
    const { cluster } = testbed
    await testbed.begin({ commandsEveryMs: 500 })
    await cluster.climb(cluster.commit("a line of 100 MB", "flood-log"), "succeeded")
    await cluster.climb(cluster.commit("a test of 1 GB", "flood-test"), "succeeded")
    const commit = cluster.commit("hungry", "leak")
    // A response that the killed instance has begun cannot become a 502.
    const excused = testbed.excuse(new RegExp(`^(502 reset|broken off by ${commit.slice(0, 7)})`))
    const hungry = await cluster.climb(commit, ["failed", "rolled-back"])
    excused()
    findings.figures.hungryInstance = hungry
    findings.runs = 3
    const logs = join(cluster.dir, "server", "agent", "logs")
    const sizes = readdirSync(logs).map((name) => statSync(join(logs, name)).size)
    findings.figures.largestLogMb = Math.round(Math.max(...sizes) / megabyte)
    for (const what of ["serve", "agent", "router"] as const) {
      const pid = processesOf(cluster.dir).find(({ name }) => name.includes(`main.js ${what}`))?.pid
      const peak = /VmHWM:\s+(\d+) kB/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]
      const mb = Math.round(Number(peak) / 1024)
      findings.figures[`${what}PeakMb`] = mb
      findings.expect(mb < 300, `${what} grew to ${mb} MB`)
    }
    findings.expect(cluster.starts === 1, "the control plane did not survive")
    await testbed.unlock()
    await testbed.checkForStrays()
  })
  findings.figures.memoryLimit = "watched by the agent (run.memory); no cgroup"
}

export const f11: Fault = {
  id: "F11",
  title: "floods of output, and an instance that eats memory",
  run: flood,
}
