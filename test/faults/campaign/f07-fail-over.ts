import { sleep, until } from "../../../src/testing/wait.ts"
import type { ControlPlane } from "../../support/control-plane.ts"
import { AcknowledgedCommands } from "./support/acknowledged-commands.ts"
import { PostgresPair } from "./support/postgres-pair.ts"
import type { Findings, Scale } from "./support/result.ts"
import { type Testbed, withTestbed } from "./support/testbed.ts"

/** The number of epochs in one timeline of a database (src/store/epochs.ts). */
const block = 2 ** 40

type Staged = { readonly testbed: Testbed; readonly pair: PostgresPair; readonly plane: ControlPlane }

/**
 * A control plane on the shared address of a database pair, with its first release deployed and under load.
 */
async function onPair(
  findings: Findings,
  scale: Scale,
  how: "synchronous" | "asynchronous",
  part: (staged: Staged) => Promise<void>,
): Promise<void> {
  scale.log(`F7: fail-over to ${how === "synchronous" ? "a synchronous" : "an asynchronous"} standby`)
  const pair = await PostgresPair.open()
  const store = { booked: () => pair.store.booked(), close: () => pair.close() }
  await withTestbed(findings, scale, { store }, async (testbed) => {
    const plane = await testbed.settleOn(pair.store.url)
    await pair.follow(how)
    testbed.users()
    await part({ testbed, pair, plane })
  })
}

/** Kills the primary during commands and rollouts; nothing may be lost, and rollouts continue. */
export const toSynchronous = (findings: Findings, scale: Scale, kills: number): Promise<void> =>
  onPair(findings, scale, "synchronous", async ({ testbed, pair, plane }) => {
    const { cluster } = testbed
    const commands = await testbed.commands([plane], 50)
    for (let kill = 0; kill < kills; kill++) {
      const good = cluster.commit(`over ${kill}`, "none")
      await cluster.climb(good, kill % 2 === 0 ? ["shifting", "baking"] : ["provisioning", "shifting"], plane)
      const epoch = await testbed.epoch()
      const before = commands.acknowledged.length
      // Every other fail-over takes longer than a lease is valid, so that all leases are taken again.
      await pair.failOver(kill % 2 === 0 ? 6_000 : 0)
      const back = performance.now()
      await until("an order to be taken", async () => commands.acknowledged.length > before)
      findings.recoveries.push(performance.now() - back)
      findings.runs += 1
      if (kill % 2 === 0) await isAbove(testbed, pair, epoch)
      await cluster.climb(good, "succeeded", plane)
      if (kill + 1 < kills) await pair.follow("synchronous")
    }
    findings.figures.failOvers = kills
    findings.expect(plane.starts === 1, `the control plane did not survive a fail-over: ${plane.lastWords}`)
    await testbed.checkForStrays(plane)
  })

/** Checks that the router obeys an epoch of the new timeline and refuses the previous one. */
async function isAbove(testbed: Testbed, pair: PostgresPair, before: number): Promise<void> {
  const least = (pair.timeline - 1) * block
  const now = await until(`an epoch above ${least}`, async () => {
    const epoch = await testbed.epoch()
    return epoch > least ? epoch : undefined
  })
  testbed.findings.figures.epochs = `${before} then ${now}`
  const late = await testbed.cluster.agent.fence("papi", before, AbortSignal.timeout(10_000))
  testbed.findings.expect(late.kind === "refused", `an epoch of the old timeline was taken: ${before}`)
}

/**
 * A standby without the newest events takes over: the control plane reports the loss and exits, and its next
 * start continues from the remaining events.
 */
export const toAsynchronous = (findings: Findings, scale: Scale): Promise<void> =>
  onPair(findings, scale, "asynchronous", async (staged) => {
    const { testbed, pair, plane } = staged
    const { cluster } = testbed
    const commands = new AcknowledgedCommands([plane], 100)
    const good = cluster.commit("good", "none")
    await cluster.climb(good, "shifting", plane)
    await pair.cutOff()
    await commands.start()
    await until("orders that will be lost", async () => commands.acknowledged.length > 10)
    await commands.stop()
    await goesBack(staged)
    const lost = commands.missingIn(await pair.store.booked()).length
    findings.figures.lostByAsynchronous = lost
    findings.expect(lost > 0, "nothing was lost: the standby was not behind")
    await cluster.climb(good, "succeeded", plane)

    await cluster.quiet(plane)
    await pair.follow("asynchronous")
    await pair.cutOff()
    const later = cluster.commit("later", "none")
    await cluster.climb(later, "succeeded", plane)
    // Wait until the replaced instances have drained and ended.
    await cluster.quiet(plane)
    await sleep(10_000)
    await goesBack(staged)
    await until("its servers to be ahead", async () => (await plane.app()).sentence.includes("ahead"))
    await sleep(3_000)
    await plane.call("POST", "/v1/apps/papi/resume", { reason: "what was lost is lost" })
    await cluster.climb(later, "succeeded", plane)
    await testbed.checkForStrays(plane)
  })

/**
 * Fails over to a standby that is behind. The control plane must report that, exit once, and continue with
 * newer epochs.
 */
async function goesBack({ testbed, pair, plane }: Staged): Promise<void> {
  const { findings } = testbed
  const { starts } = plane
  const epoch = await testbed.epoch()
  await pair.failOver()
  const back = performance.now()
  await until("the control plane to notice", async () => plane.starts > starts)
  findings.recoveries.push(performance.now() - back)
  findings.runs += 1
  findings.expect(
    /the journal was rewound: .* Restart it/.test(plane.lastWords),
    `it did not say that the journal was rewound: ${plane.lastWords}`,
  )
  await isAbove(testbed, pair, epoch)
  await sleep(1_000)
  findings.expect(
    plane.starts === starts + 1,
    `it started ${plane.starts - starts} times: ${plane.lastWords}`,
  )
}
