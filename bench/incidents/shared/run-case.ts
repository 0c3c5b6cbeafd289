import { mkdirSync } from "node:fs"
import { join } from "node:path"
import { sleep } from "../../../src/testing/wait.ts"
import type { Cluster } from "../../../test/support/cluster.ts"
import type { ControlPlane } from "../../../test/support/control-plane.ts"
import { exceedsThreshold, finalPhases, outcomeOf, type Row, timeOf } from "../run-case.ts"
import { startBackends } from "./backends.ts"
import type { SharedCase } from "./cases.ts"
import { changedFiles, configsOf, firstFiles } from "./files.ts"
import { readJournal } from "./journal.ts"
import { SharedTraffic } from "./traffic.ts"
import { maxRunMs, type RolloutState, type SharedSettings, watch } from "./watch.ts"

/** Deploys the service on backends of its own, then the commit of a case, and watches beyond the rollout's end. */
export async function runSharedCase(
  cluster: Cluster,
  number: number,
  of: SharedCase & { readonly set: string },
  settings: SharedSettings,
): Promise<Row> {
  const deadline = Date.now() + maxRunMs
  const [{ plane }, app, port] = [cluster, `shop${number}`, cluster.ports[number] ?? 0]
  await using backends = await startBackends()
  const { firstFile, file } = configsOf(app, port, backends.env, settings)
  const empty = join(cluster.dir, "empty")
  mkdirSync(empty, { recursive: true })
  const repository = cluster.repositoryOf(app, empty, firstFile)
  cluster.commit("Open the shop", "none", await firstFiles(), repository)
  await cluster.add(plane, app, repository)
  try {
    // Requests that arrive before the first instance would leave errors in the history.
    while (((await plane.app(app)).rollouts[0]?.weight ?? 0) === 0 && !(await hasEnded(plane, app, deadline)))
      await sleep(2_000)
    using traffic = new SharedTraffic(port, settings.rate)
    const first = await outcomeOf(cluster, app, 1)
    if (first !== "succeeded")
      throw new Error(`the first release ended as ${first}: ${(await plane.app(app)).sentence}`)

    // Status sentences may quote the subject, so it must not match the pattern of a cause.
    cluster.commit("Update the shop", "none", { ...changedFiles(of), "immunity.yaml": file }, repository)
    const pushedAt = Date.now()
    const outcome = await watch({
      of,
      backends,
      traffic,
      settings,
      deadline,
      observe: () => observe(plane, app),
    })
    const view = await plane.app(app)

    const outcomes = traffic.outcomes.filter(({ at }) => at >= pushedAt)
    const rollout = await plane.rollout(2, app)
    const hold = rollout.summary.phase === "holding" ? rollout.summary.wait : undefined
    const decidedAt =
      timeOf(rollout, "abort-started") ?? hold?.since ?? timeOf(rollout, "rollout-succeeded") ?? Date.now()
    const reasons = [view.sentence, ...view.locks.map(({ because }) => because), hold?.for]
    const because = [...new Set(reasons)].filter(Boolean).join(" / ")
    const events = await readJournal(plane, app)
    return {
      name: of.name,
      set: of.set,
      isBad: of.isBad,
      rate: Math.round((10_000 * outcomes.length) / (Date.now() - pushedAt)) / 10,
      outcome,
      seconds: Math.round((decidedAt - (timeOf(rollout, "step-reached") ?? pushedAt)) / 1_000),
      affected: outcomes.filter(({ isChanged }) => isChanged).length,
      threshold: exceedsThreshold(outcomes),
      because,
      ...(of.isBad && { namesCause: of.cause.test(because) }),
      experiments: events.filter(({ type }) => type === "experiment-started").length,
    }
  } finally {
    await plane.call("DELETE", `/v1/apps/${app}`, { reason: "the run is over" }).catch(() => undefined)
  }
}

async function hasEnded(plane: ControlPlane, app: string, deadline: number): Promise<boolean> {
  const { rollouts } = await plane.app(app)
  return Date.now() > deadline || rollouts.some(({ phase, asks }) => asks || finalPhases.includes(phase))
}

async function observe(plane: ControlPlane, app: string): Promise<RolloutState> {
  const { rollouts, locks, quarantined } = await plane.app(app)
  const { phase, weight = 0, asks = false } = rollouts.find(({ number }) => number === 2) ?? {}
  const events = phase === "holding" ? await readJournal(plane, app) : []
  const hold = events.findLast((event) => event.rollout === 2 && event.hold)?.hold
  return {
    phase,
    weight,
    hold,
    needsOperator: asks,
    isLocked: locks.length > 0,
    isQuarantined: quarantined.length > 0,
  }
}
