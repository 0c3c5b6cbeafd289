import type { RolloutView } from "../../src/api/contract/views.ts"
import { defaultTable } from "../../src/core/decision/default-table.ts"
import { sleep } from "../../src/testing/wait.ts"
import type { Cluster } from "../../test/support/cluster.ts"
import type { SetCase } from "./sets.ts"
import type { Settings } from "./settings.ts"
import { addUnusualTraffic, changeOf, configsOf, startTraffic } from "./setup.ts"
import type { Outcome } from "./traffic.ts"

export type Row = {
  readonly name: string
  readonly set: string
  readonly isBad: boolean
  /** Requests per second that were really sent during the rollout. */
  readonly rate: number
  readonly outcome: string
  /** From the canary's first traffic, or else from the start of its rehearsal, to the decision. */
  readonly seconds: number
  /** Requests whose response the commit changed, or that got none. */
  readonly affected: number
  /** Whether the same requests exceed a fixed threshold on 5xx responses and latency. */
  readonly threshold: boolean
  readonly because: string
  /** With a rehearsal: whether the release got as far as user traffic. */
  readonly hadTraffic?: boolean
  /** It was stopped by the watch after its rollout. */
  readonly isLate?: boolean
  /** Whether `because` names the right cause. Only bad cases of the set `shared` have one. */
  readonly namesCause?: boolean
  /** The application's `experiment-started` events, in the set `shared`. */
  readonly experiments?: number
}

/**
 * The default decisions, with a halt for each rollback. Two rollbacks on one control plane keep all windows from ending
 * early, which would hide what a short window misses. A halt returns the traffic just as fast.
 */
const haltsOnly = `decisions: ${JSON.stringify({
  rules: [
    ...defaultTable.rules.map((rule) => ({ ...rule, then: rule.then === "rollback" ? "halt" : rule.then })),
    // A late fault cannot be halted.
    { id: "late", when: { metric: { history: "worse" } }, then: "rollback" },
  ],
})}\n`

/** Longer than every window with its extensions, and the bake. */
const deadline = 30 * 60_000
export const finalPhases = [
  "succeeded",
  "rolled-back",
  "not-proven",
  "failed",
  "rollback-failed",
  "cancelled",
]

/** Deploys the application, then the commit of a case, under traffic and with no operator. */
export async function runCase(
  cluster: Cluster,
  number: number,
  of: SetCase,
  settings: Settings,
): Promise<Row> {
  const { rate, maxWatchMs, rehearse } = settings
  const [app, port] = [`shop${number}`, cluster.ports[number] ?? 0]
  const { firstFile, file } = configsOf(of, app, port, settings)
  const repository = cluster.repositoryOf(app, `bench/incidents/${of.app ?? "shop"}`, firstFile)
  cluster.commit("Open the shop", "none", {}, repository)
  await cluster.add(cluster.plane, app, repository)
  const traffic = startTraffic(of, port, rate)
  try {
    const first = await outcomeOf(cluster, app, 1)
    if (first !== "succeeded") throw new Error(`the first release for "${of.name}" ended as ${first}`)
    addUnusualTraffic(of, traffic)
    if (rehearse === "only") traffic.stop()
    cluster.commit(
      of.name,
      "none",
      {
        "change.js": changeOf(of),
        "immunity.yaml": of.isBad ? file + haltsOnly : file,
      },
      repository,
    )
    const before = { at: Date.now(), sent: traffic.sent }
    const early = await outcomeOf(cluster, app, 2, rehearse === "only")
    const outcome = early === "succeeded" && of.isBad ? await lateOutcomeOf(cluster, app, maxWatchMs) : early
    const sentPerSecond = (1_000 * (traffic.sent - before.sent)) / (Date.now() - before.at)
    traffic.stop()
    const view = await cluster.plane.rollout(2, app)
    const reachedAt = timeOf(view, "step-reached")
    const from = (rehearse === "only" ? undefined : reachedAt) ?? timeOf(view, "verifying-started") ?? 0
    const until =
      timeOf(view, "abort-started") ?? timeOf(view, "rollout-succeeded") ?? view.look?.at ?? Date.now()
    const outcomes = traffic.outcomes.filter(({ at }) => at >= from)
    return {
      name: of.name,
      set: of.set,
      isBad: of.isBad,
      rate: Math.round(10 * sentPerSecond) / 10,
      outcome,
      ...(rehearse && { hadTraffic: reachedAt !== undefined }),
      ...(outcome !== early && { isLate: true }),
      seconds: Math.round((until - from) / 1_000),
      affected: outcomes.filter(({ isChanged }) => isChanged).length,
      threshold: exceedsThreshold(outcomes),
      because: (outcome !== "stuck" && view.look?.decision.because) || view.summary.sentence,
    }
  } finally {
    traffic.stop()
    // The instances of fifty finished runs would starve the remaining ones.
    await cluster.plane
      .call("DELETE", `/v1/apps/${app}`, { reason: "the run is over" })
      .catch(() => undefined)
  }
}

export const timeOf = ({ timeline }: RolloutView, type: string): number | undefined =>
  timeline.find((entry) => entry.type === type)?.at

/** The outcome of a release that has succeeded, once it is rolled back or the time is over. */
async function lateOutcomeOf({ plane }: Cluster, app: string, maxWatchMs: number): Promise<string> {
  for (const end = Date.now() + maxWatchMs; Date.now() < end; await sleep(5_000)) {
    const { phase } = (await plane.rollout(2, app)).summary
    if (phase === "rolled-back") return phase
  }
  return "succeeded"
}

export async function outcomeOf(
  { plane }: Cluster,
  app: string,
  number: number,
  endsWithRehearsal = false,
): Promise<string> {
  for (const end = Date.now() + deadline; Date.now() < end; await sleep(5_000)) {
    const { rollouts, locks } = await plane.app(app)
    const { phase = "", asks } = rollouts.find((rollout) => rollout.number === number) ?? {}
    if (finalPhases.includes(phase)) return phase
    if (endsWithRehearsal && ["shifting", "baking"].includes(phase)) return "passed the rehearsal"
    if (phase !== "holding" || !asks) continue
    // After three rollbacks in ten minutes, a control plane holds the rollout and waits for an operator.
    if ((await plane.rollout(number, app)).look?.decision.action === "rollback") return "rollback proposed"
    return locks.length > 0 ? "halted" : "held"
  }
  return "stuck"
}

/** More than 1% errors, or a 99th percentile above one second. Single requests are forgiven. */
export function exceedsThreshold(outcomes: readonly Outcome[]): boolean {
  const allowed = Math.max(2, outcomes.length / 100)
  return (
    outcomes.filter(({ isError }) => isError).length > allowed ||
    outcomes.filter(({ ms }) => ms > 1_000).length > allowed
  )
}
