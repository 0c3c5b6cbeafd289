import { sleep } from "../../../src/testing/wait.ts"
import { toAsynchronous, toSynchronous } from "./f07-fail-over.ts"
import type { Fault, Findings, Scale } from "./support/result.ts"
import { noPostgres, SharedStore } from "./support/shared.ts"
import { withTestbed } from "./support/testbed.ts"

/**
 * F7: PostgreSQL is killed, locked and out of connections during rollouts, then standbys take over. Only a
 * standby that had not received them may lose acknowledged events; no user is affected.
 */
async function killDatabase(findings: Findings, scale: Scale): Promise<void> {
  const kills = scale.runs ?? (scale.quick ? 3 : 20)
  const store = await SharedStore.open()
  await withTestbed(findings, scale, { store }, async (testbed) => {
    const { cluster } = testbed
    const plane = await testbed.settleOn(store.url)
    testbed.users()
    const commands = await testbed.commands([plane], 50)
    const restarts: number[] = []
    for (let kill = 0; kill < kills; kill++) {
      if (kill % 5 === 0) cluster.commit(`good ${kill}`, "none")
      await sleep(500 + ((kill * 331) % 1_500))
      const before = commands.acknowledged.length
      const died = performance.now()
      await store.server.kill()
      await store.server.start()
      const back = performance.now()
      restarts.push(Math.round(back - died))
      while (commands.acknowledged.length === before && performance.now() - died < 60_000) await sleep(10)
      // The time from the first response of the database until a command is accepted.
      findings.recoveries.push(performance.now() - back)
      findings.runs += 1
    }
    findings.figures.kills = kills
    findings.figures.databaseRestartMs = Math.max(...restarts)
    findings.expect(plane.starts === 1, `the control plane did not survive its database: ${plane.lastWords}`)
    await lockTables(store, scale.quick ? 3_000 : 12_000)
    findings.figures.lockedMs = scale.quick ? 3_000 : 12_000
    findings.figures.connectionsTaken = await exhaust(store, 5_000)
    const last = cluster.commit("last", "none")
    await cluster.climb(last, "succeeded", plane)
    await testbed.checkForStrays(plane)
    findings.figures.repeatedOrders = commands.repeated
    findings.figures.slowestOrderMs = Math.round(commands.slowest)
  })
  await toSynchronous(findings, scale, scale.quick ? 1 : Math.ceil(kills / 4))
  await toAsynchronous(findings, scale)
}

/** Another session locks the table of the journal, as a failed migration could. */
async function lockTables(store: SharedStore, ms: number): Promise<void> {
  await store.rows(
    `begin; lock table event in access exclusive mode; select pg_sleep(${ms / 1_000}); rollback`,
  )
}

/** Uses up all connections. */
async function exhaust(store: SharedStore, ms: number): Promise<number> {
  const { default: pg } = await import("pg")
  const taken: InstanceType<typeof pg.Client>[] = []
  try {
    for (let tries = 0; tries < 200; tries++) {
      const client = new pg.Client(store.url)
      client.on("error", () => undefined)
      await client.connect()
      taken.push(client)
    }
  } catch {
    // No connection is left.
  }
  await sleep(ms)
  await Promise.all(taken.map((client) => client.end().catch(() => undefined)))
  return taken.length
}

export const f07: Fault = {
  id: "F7",
  title: "PostgreSQL is killed under orders, locked, out of connections, and replaced by its standbys",
  missing: noPostgres,
  run: killDatabase,
}
