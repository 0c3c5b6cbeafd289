import { spawnSync } from "node:child_process"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { sleep } from "../../../src/testing/wait.ts"
import { freePorts } from "../../../src/tools/demo/free-ports.ts"
import { phaseOf } from "../../support/control-plane.ts"
import { LyingMetrics } from "./support/lying-metrics.ts"
import { NameServer, type NameServerBehaviour } from "./support/name-server.ts"
import type { Fault, Findings, Scale } from "./support/result.ts"
import { noPostgres, SharedStore } from "./support/shared.ts"
import { oneRegion, withTestbed } from "./support/testbed.ts"

const nameServer = "127.53.53.53"
const faults: readonly NameServerBehaviour[] = ["failure", "silence", "lies"]

const pipeline = (listen: number, metricsPort: number): string =>
  oneRegion([listen])
    .replace("for: 3s", "for: 6s")
    .replace(/metrics:[\s\S]*/, "") +
  `metrics:
  http: false
  sources: { prom: { type: prometheus, url: "http://metrics.faults.test:${metricsPort}/truth", every: 1s } }
  list:
    lost: { source: prom, kind: error-proportion, critical: true,
            query: 'sum(increase(all{instance="\${instance}"}[\${window}]))',
            bad: 'sum(increase(bad{instance="\${instance}"}[\${window}]))' }
`

/**
 * F12: the name server of database, monitoring and repository fails, is silent or lies. Rollouts are held:
 * none is rolled back, locked or promoted because of it.
 */
async function failNameResolution(findings: Findings, scale: Scale): Promise<void> {
  const [databasePort = 0] = await freePorts(1)
  const store = await SharedStore.open({ host: "127.0.0.1", port: databasePort })
  const names = await NameServer.start(nameServer)
  const metrics = await LyingMetrics.start()
  const before: string[] = []
  const prepare = (dir: string): void => {
    writeFileSync(join(dir, "resolv.conf"), `nameserver ${nameServer}\noptions timeout:1 attempts:1\n`)
    const mount = `mount --bind ${join(dir, "resolv.conf")} /etc/resolv.conf && exec "$@"`
    before.push("unshare", "--mount", "--propagation", "private", "sh", "-c", mount, "sh")
  }
  const pipelineOf = ([listen = 0]: readonly number[]) => pipeline(listen, metrics.port)
  await withTestbed(findings, scale, { prepare, pipeline: pipelineOf, store }, async (testbed) => {
    const { cluster } = testbed
    const url = `postgres://immunity@db.faults.test:${databasePort}/immunity`
    const plane = await testbed.settleOn(url, { before })
    await cluster.add(plane, "remote", "https://git.faults.test/remote.git")
    testbed.users()
    await testbed.commands([plane], 500)
    for (const fault of faults) {
      scale.log(`F12: the name server gives ${fault}`)
      findings.runs += 1
      const good = cluster.commit(`while ${fault}`, "none")
      await cluster.climb(good, "shifting", plane)
      names.behaviour = fault
      await sleep(scale.quick ? 8_000 : 20_000)
      const phase = await phaseOf(plane, good).catch(() => "not told")
      findings.expect(
        ["shifting", "holding", "full", "baking", "succeeded", "not told"].includes(phase),
        `while the name server gives ${fault} it is ${phase}`,
      )
      names.behaviour = "truth"
      const well = performance.now()
      await cluster.climb(good, ["full", "baking", "succeeded"], plane)
      findings.recoveries.push(performance.now() - well)
      await cluster.climb(good, "succeeded", plane)
    }
    findings.expect((await plane.app()).locks.length === 0, "a name server locked something")
    findings.figures.namesAsked = names.asked
    await testbed.checkForStrays(plane)
  })
  names.stop()
  metrics.stop()
}

const cannot = (): string | undefined => {
  const may = spawnSync("unshare", ["--mount", "--propagation", "private", "true"]).status === 0
  return may
    ? noPostgres()
    : "no right to a mount namespace, which gives a process its own resolv.conf (root)"
}

export const f12: Fault = { id: "F12", title: "trouble with names", missing: cannot, run: failNameResolution }
