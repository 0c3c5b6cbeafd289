import { sleep } from "../../../src/testing/wait.ts"
import type { Fault, Findings, Scale } from "./support/result.ts"
import { oneRegion, withTestbed } from "./support/testbed.ts"

/**
 * F16: instances pass their probes and fail users. Errors and missing responses are judged and rolled back; a
 * good release that closes kept connections is not, since the router retries harmless requests.
 */
async function lie(findings: Findings, scale: Scale): Promise<void> {
  // A request without a response counts once its user has given up, here after 15 s.
  const pipeline = (ports: readonly number[]) =>
    oneRegion(ports)
      .replace("for: 3s", "for: 20s")
      .replace(/metrics:[\s\S]*/, "metrics: http\n")
  await withTestbed(findings, scale, { pipeline }, async (testbed) => {
    const { cluster } = testbed
    await testbed.begin({ commandsEveryMs: 500 })
    await cluster.climb(cluster.commit("healthy, and answers 500", "errors"), "rolled-back")
    await testbed.unlock()
    const excused = testbed.excuse()
    const hangs = cluster.commit("healthy, and never answers", "hang")
    const began = performance.now()
    await cluster.climb(hangs, "rolled-back")
    findings.figures.hangTakenBackMs = Math.round(performance.now() - began)
    await testbed.unlock()
    // Wait until users have given up the requests without a response.
    await sleep(16_000)
    excused()
    findings.runs += 2
    const closing = testbed.excuse()
    await cluster.climb(cluster.commit("closes kept connections", "goodbye"), ["succeeded", "rolled-back"])
    await sleep(2_000)
    closing()
    const { failed } = await testbed.users().served()
    const reads = failed.filter(({ method, why }) => method === "GET" && /502|reset|broken/.test(why))
    findings.figures.writesCutByInstance = failed.filter(({ method }) => method === "POST").length
    findings.expect(reads.length === 0, `${reads.length} reads failed, the first: ${reads[0]?.why}`)
  })
}

export const f16: Fault = { id: "F16", title: "instances whose probes pass and who fail users", run: lie }
