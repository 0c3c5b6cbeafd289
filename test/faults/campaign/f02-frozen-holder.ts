import { setTimeout as sleep } from "node:timers/promises"
import { systemClock } from "../../../src/providers/clock/system.ts"
import { openSharedStore } from "../../../src/store/store.ts"
import { freePorts } from "../../../src/tools/demo/free-ports.ts"
import type { ControlPlane } from "../../support/control-plane.ts"
import type { Fault, Findings, Scale } from "./support/result.ts"
import { noPostgres, SharedStore } from "./support/shared.ts"
import { type Testbed, withTestbed } from "./support/testbed.ts"

/**
 * F2: two control planes share a PostgreSQL. One dies while it holds the application; the other is frozen for
 * at least `frozenMs`, and agent and journal refuse its late writes.
 */
export async function freezeTheHolder(
  findings: Findings,
  scale: Scale,
  runs: number,
  frozenMs: number,
): Promise<void> {
  findings.figures.lateWritesRefused = 0
  for (let run = 0; run < runs; run++) {
    scale.log(`F2 run ${run + 1} of ${runs}`)
    const store = await SharedStore.open()
    await withTestbed(findings, scale, { ports: 2, store }, (testbed) => oneFreeze(testbed, store, frozenMs))
  }
  findings.figures.frozenMs = frozenMs
}

async function oneFreeze(testbed: Testbed, store: SharedStore, frozenMs: number): Promise<void> {
  const { cluster, findings } = testbed
  const env = { IMMUNITY_DB: store.url }
  const [port = 0] = await freePorts(1)
  const planes = [cluster.beside("one", cluster.ports[0] ?? 0, { env }), cluster.beside("two", port, { env })]
  for (const plane of planes) plane.stay()
  const [one, two] = planes as [ControlPlane, ControlPlane]
  await testbed.settle(two)
  testbed.users()
  await testbed.commands(planes, 500)

  const good = cluster.commit("good", "none")
  await cluster.climb(good, "shifting", one)
  const first = await store.holder(planes)
  const heir = first.plane === one ? two : one
  const dead = performance.now()
  await first.plane.end()
  findings.expect(await testbed.recovery(dead, first.epoch), "nobody took over from the dead holder")
  await cluster.climb(good, "succeeded", heir)
  first.plane.stay()
  await cluster.add(first.plane)

  const bad = cluster.commit("bad", "errors")
  await cluster.climb(bad, ["shifting", "aborting", "rolling-back", "rolled-back"], heir)
  const zombie = await store.holder(planes)
  const other = zombie.plane === one ? two : one
  const frozen = performance.now()
  zombie.plane.signal("SIGSTOP")
  try {
    findings.expect(await testbed.recovery(frozen, zombie.epoch), "nobody took over from the frozen holder")
    await cluster.climb(bad, "rolled-back", other)
    await sleep(Math.max(0, frozenMs - (performance.now() - frozen)))
    await sendLate(testbed, store, zombie.epoch)
  } finally {
    zombie.plane.signal("SIGCONT")
  }
  const app = await cluster.until(
    "an end that both tell alike",
    async () => {
      const [a, b] = [await cluster.quiet(one), await two.app()]
      return a.version === b.version ? a : undefined
    },
    120_000,
  )
  findings.expect(app.locks.length === 1, `${app.locks.length} locks after one rollback`)
  const output = /waiting to renew the lease|went to another control plane|epoch/
  findings.figures.zombieNoticed =
    Number(findings.figures.zombieNoticed ?? 0) + (output.test(zombie.plane.log) ? 1 : 0)
  await testbed.checkForStrays(one)
}

/** Sends the late writes of the frozen control plane: each command and an append under its old epoch. */
async function sendLate(testbed: Testbed, store: SharedStore, epoch: number): Promise<void> {
  const { agent } = testbed.cluster
  const signal = AbortSignal.timeout(30_000)
  const fence = { app: "papi", epoch, generation: 1_000_000 }
  const { instances } = await agent.observe(["papi"], signal)
  const [someone] = instances
  const late = [
    agent.fence("papi", epoch, signal),
    agent.setRoutes(fence, [], signal),
    agent.releaseInstance(fence, someone?.id ?? "none", 0, signal),
    agent.stopInstance(fence, someone?.id ?? "none", 0, signal),
  ]
  const responses = (await Promise.all(late)).map(({ kind }) => kind)
  const journal = await openSharedStore({ url: store.url, clock: systemClock })
  const version = (await journal.journal.read("papi", 0)).length
  const event = { type: "app-paused", reason: "late" } as const
  const events = [{ at: Date.now(), by: "zombie", because: "late", event }]
  const appended = await journal.journal.append({
    stream: "papi",
    expected: version,
    epoch,
    events,
    outbox: [],
  })
  await journal.close()
  const refused = [...responses.map((kind) => kind === "refused"), appended.kind === "fenced"]
  testbed.findings.expect(!refused.includes(false), `late writes were taken: ${responses} ${appended.kind}`)
  const before = Number(testbed.findings.figures.lateWritesRefused)
  testbed.findings.figures.lateWritesRefused = before + refused.filter(Boolean).length
}

export const f02: Fault = {
  id: "F2",
  title: "of two control planes the holder dies, and one is frozen for 30 s and goes on",
  missing: noPostgres,
  run: (findings, scale) => freezeTheHolder(findings, scale, scale.runs ?? 1, scale.quick ? 5_000 : 30_000),
}
