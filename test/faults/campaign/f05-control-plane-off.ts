import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { agentFolderMode } from "../../../src/installation/folders.ts"
import { sleep, until } from "../../../src/testing/wait.ts"
import type { Fault, Findings, Scale } from "./support/result.ts"
import { oneRegion, withTestbed } from "./support/testbed.ts"

const deadManSeconds = 8

/**
 * F5: the control plane is off while a canary has half of the users. The dead-man switch takes them away
 * once, and no request fails; afterwards the rollout continues with its old share.
 */
async function turnOff(findings: Findings, scale: Scale): Promise<void> {
  const offMs = scale.quick ? 20_000 : 120_000
  findings.figures.offSeconds = offMs / 1_000
  findings.figures.scaledDown = "an hour in the specification"
  const prepare = (dir: string): void => {
    mkdirSync(join(dir, "server"), { mode: agentFolderMode() })
    mkdirSync(join(dir, "server", "router"), { mode: 0o700 })
    writeFileSync(join(dir, "server", "router", "settings.json"), `{ "dead-man": "${deadManSeconds}s" }\n`)
  }
  const pipeline = (ports: readonly number[]) => oneRegion(ports).replace("for: 3s", "for: 40s")
  await withTestbed(findings, scale, { pipeline, prepare }, async (testbed) => {
    const { cluster } = testbed
    await testbed.begin()
    const users = testbed.users()
    const canary = cluster.commit("canary", "none")
    await cluster.climb(canary, "shifting")
    const share = async () => (await users.served()).lately[canary] ?? 0
    await until("users on the canary", async () => (await share()) > 0)
    const epoch = await testbed.epoch()
    await cluster.plane.end()
    const off = performance.now()
    await until("nobody on the canary", async () => (await share()) === 0)
    findings.figures.deadManMs = Math.round(performance.now() - off)
    while (performance.now() - off < offMs) {
      await sleep(1_000)
      findings.expect((await share()) === 0, "users came back to a canary that nobody watches")
    }
    const fired = output(join(cluster.dir, "server", "agent", "logs", "router.log"))
    findings.figures.deadManFired = fired
    findings.expect(fired === 1, `the dead-man switch fired ${fired} times`)
    const on = performance.now()
    cluster.serve()
    findings.expect(await testbed.recovery(on, epoch), "no control plane resumed reconciling")
    await cluster.climb(canary, "succeeded")
    await testbed.checkForStrays()
  })
}

const output = (log: string): number =>
  existsSync(log) ? readFileSync(log, "utf8").split("all traffic to the stable pools").length - 1 : 0

export const f05: Fault = {
  id: "F5",
  title: "the control plane is off while a canary has users",
  run: turnOff,
}
