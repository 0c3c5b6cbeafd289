import { execFileSync } from "node:child_process"
import { resolve } from "node:path"
import { freePorts } from "../../../src/tools/demo/free-ports.ts"
import { removeFolder, temporaryFolder } from "../../../src/tools/demo/leftovers.ts"
import { buildCommit, hasCommit } from "../../support/build-commit.ts"
import type { ControlPlane } from "../../support/control-plane.ts"
import type { Fault, Findings, Scale } from "./support/result.ts"
import { noPostgres, SharedStore } from "./support/shared.ts"
import { type Testbed, withTestbed } from "./support/testbed.ts"

/**
 * F17: the control plane is upgraded from the previous commit (N−1) to this one (N) and back, each time
 * during a rollout. On PostgreSQL, both run together and hand the application over.
 */
async function upgrade(findings: Findings, scale: Scale): Promise<void> {
  const dir = temporaryFolder("immunity-before")
  try {
    const old = buildCommit("HEAD~1", dir)
    const rounds = scale.runs ?? (scale.quick ? 1 : 3)
    scale.log("F17: N−1 and N after each other on one SQLite file")
    await withTestbed(findings, scale, { program: old }, (testbed) => afterEachOther(testbed, old, rounds))
    if (noPostgres() === undefined) {
      scale.log("F17: N−1 and N together on one PostgreSQL")
      const store = await SharedStore.open()
      await withTestbed(findings, scale, { store }, (testbed) => together(testbed, store, old, rounds))
    } else findings.figures.together = `SKIPPED: ${noPostgres()}`
  } finally {
    removeFolder(dir)
  }
  findings.figures.before = execFileSync("git", ["rev-parse", "--short", "HEAD~1"], {
    encoding: "utf8",
  }).trim()
}

async function afterEachOther(testbed: Testbed, old: string, rounds: number): Promise<void> {
  const { cluster, findings } = testbed
  const { plane } = cluster
  await testbed.begin({ commandsEveryMs: 300 })
  for (let round = 0; round < 2 * rounds; round++) {
    const next = round % 2 === 0 ? "bin/immunity" : old
    const good = cluster.commit(`good ${round}`, "none")
    await cluster.climb(good, ["verifying", "shifting"])
    const epoch = await testbed.epoch()
    await plane.end("SIGTERM")
    const ended = performance.now()
    plane.program = next
    plane.stay()
    findings.expect(await testbed.recovery(ended, epoch), `no control plane reconciled after change ${round}`)
    await cluster.climb(good, "succeeded")
    findings.runs += 1
  }
  await testbed.checkForStrays()
}

async function together(testbed: Testbed, store: SharedStore, old: string, rounds: number): Promise<void> {
  const { cluster, findings } = testbed
  const [one = 0, two = 0] = await freePorts(2)
  const env = { IMMUNITY_DB: store.url }
  const planes = [
    cluster.beside("before", one, { env, program: resolve(old) }),
    cluster.beside("now", two, { env }),
  ] as const
  // The older version creates the tables, and the newer one migrates them while the older one runs.
  planes[0].stay()
  await testbed.settle(planes[0])
  planes[1].stay()
  await cluster.add(planes[1])
  testbed.users()
  await testbed.commands(planes, 500)
  for (let round = 0; round < rounds; round++) {
    const good = cluster.commit(`good ${round}`, "none")
    const { plane: holder, epoch } = await store.holder(planes)
    const heir = other(planes, holder)
    await cluster.climb(good, ["verifying", "shifting"], heir)
    const ended = performance.now()
    await holder.end("SIGTERM")
    findings.expect(await testbed.recovery(ended, epoch), "the other one did not take over")
    await cluster.climb(good, "succeeded", heir)
    holder.stay()
    await cluster.add(holder)
    findings.runs += 1
  }
  await testbed.checkForStrays(planes[1])
}

const other = (planes: readonly [ControlPlane, ControlPlane], one: ControlPlane): ControlPlane =>
  planes[0] === one ? planes[1] : planes[0]

const noHistory = (): string | undefined =>
  hasCommit("HEAD~1")
    ? undefined
    : "this checkout has no history: there is no version before this one to build"

export const f17: Fault = {
  id: "F17",
  title: "the control plane itself is upgraded and taken back",
  missing: noHistory,
  run: upgrade,
}
