import { randomUUID } from "node:crypto"
import { sleep } from "../../../src/testing/wait.ts"
import type { Fault, Findings, Scale } from "./support/result.ts"
import { oneRegion, type Testbed, withTestbed } from "./support/testbed.ts"

/**
 * F16: instances pass their probes and fail users. Errors and missing responses are judged and rolled back; a
 * good release that closes kept connections is promoted, since the router retries harmless requests up to its budget.
 */
async function lie(findings: Findings, scale: Scale): Promise<void> {
  // A request without a response counts once its user has given up, here after 15 s.
  const pipeline = (ports: readonly number[]) =>
    oneRegion(ports)
      .replace("gate: button", "size: 1, gate: button")
      .replace("for: 3s", "for: 20s")
      .replace(/metrics:[\s\S]*/, "metrics: http\n")
  await withTestbed(findings, scale, { pipeline }, async (testbed) => {
    const { cluster } = testbed
    cluster.serve()
    await testbed.settle(cluster.plane)
    await checkRetryBudget(testbed)
    await testbed.commands([cluster.plane], 500)
    testbed.users()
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
    const closing = testbed.excuse(/^502 reset/)
    await cluster.climb(cluster.commit("closes kept connections", "goodbye"), "succeeded")
    await sleep(2_000)
    closing()
    const { failed } = await testbed.users().served()
    const cut = failed.filter(({ why }) => /502|reset|broken/.test(why))
    const reads = cut.filter(({ method }) => method === "GET")
    findings.figures.writesCutByInstance = cut.length - reads.length
    findings.expect(reads.length === 0, `${reads.length} reads failed, the first: ${reads[0]?.why}`)
  })
}

/** The router retries ten requests at once, or 20% of those in flight. Other traffic would change these numbers. */
async function checkRetryBudget({ cluster, findings }: Testbed): Promise<void> {
  const failuresInBurst = async (size: number, drop: number): Promise<number> => {
    const url = `http://127.0.0.1:${cluster.ports[1]}/burst?id=${randomUUID()}&size=${size}&drop=${drop}`
    const responses = await Promise.all(Array.from({ length: size }, () => fetch(url)))
    await Promise.all(responses.map((response) => response.text()))
    return responses.filter(({ ok }) => !ok).length
  }
  // The first burst opens the connections that the others reuse.
  for (const { size, budget } of [
    { size: 20, budget: 10 },
    { size: 100, budget: 20 },
  ])
    for (const drop of [0, budget, budget + 1]) {
      const [failures, expected] = [await failuresInBurst(size, drop), Math.max(0, drop - budget)]
      findings.expect(
        failures === expected,
        `${failures} of ${size} reads failed after ${drop} were dropped, instead of ${expected}`,
      )
    }
}

export const f16: Fault = { id: "F16", title: "instances whose probes pass and who fail users", run: lie }
