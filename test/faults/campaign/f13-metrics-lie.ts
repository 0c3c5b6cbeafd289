import { sleep } from "../../../src/testing/wait.ts"
import { freePorts } from "../../../src/tools/demo/free-ports.ts"
import { phaseOf } from "../../support/control-plane.ts"
import { LyingMetrics, lies } from "./support/lying-metrics.ts"
import type { Fault, Findings, Scale } from "./support/result.ts"
import { oneRegion, type Testbed, withTestbed } from "./support/testbed.ts"

const atOnce = 3

/** These applications have no traffic, so zero is the true count, and their releases may advance. */
const plausible = ["two-series", "all-zero"]

const pipeline = (app: string, listen: number, url: string): string =>
  oneRegion([listen])
    .replace("app: papi", `app: ${app}`)
    .replace(/metrics:[\s\S]*/, "")
    .replace("test: node test.js\n", "") +
  `metrics:
  http: false
  sources: { prom: { type: prometheus, url: "${url}", every: 1s } }
  list:
    lost: { source: prom, kind: error-proportion, critical: true,
            query: 'sum(increase(all{instance="\${instance}"}[\${window}]))',
            bad: 'sum(increase(bad{instance="\${instance}"}[\${window}]))' }
`

/**
 * F13: the monitoring system gives wrong responses, one kind to each application. No release is promoted
 * on unusable data, and no application is locked.
 */
async function beLiedTo(findings: Findings, scale: Scale): Promise<void> {
  const kinds = Object.keys(lies)
  const watchMs = scale.quick ? 8_000 : 25_000
  let [promotions, locks] = [0, 0]
  const outcomes: Record<string, string> = {}
  for (let from = 0; from < kinds.length; from += atOnce) {
    const batch = kinds.slice(from, from + atOnce)
    scale.log(`F13: ${batch.join(", ")}`)
    await withTestbed(findings, scale, {}, async (testbed) => {
      const metrics = await LyingMetrics.start()
      try {
        await testbed.begin()
        const result = await Promise.all(batch.map((kind) => lieTo(testbed, metrics, kind)))
        metrics.lying = true
        const commits = result.map(({ repository }) => testbed.cluster.commit("good", "none", {}, repository))
        await Promise.all(result.map(({ app }, at) => reaches(testbed, app, commits[at] ?? "")))
        await sleep(watchMs)
        for (const [at, { app, kind }] of result.entries()) {
          const phase = await phaseOf(testbed.cluster.plane, commits[at] ?? "", "production", app)
          const held = (await testbed.cluster.plane.app(app)).locks.length
          outcomes[kind] = phase
          const hasAdvanced = ["full", "baking", "succeeded"].includes(phase)
          promotions += hasAdvanced ? 1 : 0
          locks += held
          const isAllowed =
            ["shifting", "holding"].includes(phase) || (hasAdvanced && plausible.includes(kind))
          findings.expect(isAllowed && held === 0, `lied to by ${kind}, it is ${phase} with ${held} locks`)
        }
      } finally {
        metrics.stop()
      }
    })
  }
  findings.runs = kinds.length
  Object.assign(findings.figures, { promotions, failureLocks: locks, kinds: kinds.length, outcomes })
}

/** Adds an application whose metrics get one kind of wrong response; its first release runs. */
async function lieTo(testbed: Testbed, metrics: LyingMetrics, kind: string) {
  const { cluster } = testbed
  const app = `told-${kind.replace("_", "-")}`
  const [listen = 0] = await freePorts(1)
  const url = `http://127.0.0.1:${metrics.port}/${kind}`
  const repository = cluster.repositoryOf(app, "test/faults/campaign/app", pipeline(app, listen, url))
  const first = cluster.commit("first", "none", {}, repository)
  await cluster.add(cluster.plane, app, repository)
  await cluster.until(
    `the first release of ${app}`,
    async () => (await phaseOf(cluster.plane, first, "production", app)) === "succeeded" || undefined,
    240_000,
  )
  return { app, kind, repository }
}

const reaches = (testbed: Testbed, app: string, commit: string): Promise<true> =>
  testbed.cluster.until(
    `${app} to be compared`,
    async () => {
      const phase = await phaseOf(testbed.cluster.plane, commit, "production", app)
      return ["none", "queued", "provisioning", "verifying"].includes(phase) ? undefined : true
    },
    240_000,
  )

export const f13: Fault = { id: "F13", title: "the monitoring lies", run: beLiedTo }
