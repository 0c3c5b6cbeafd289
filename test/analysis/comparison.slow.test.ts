import { Readable, Writable } from "node:stream"
import { describe, expect, it } from "vitest"
import type { Cluster } from "../../sim/cluster.ts"
import { generate } from "../../sim/generate.ts"
import { run } from "../../sim/run.ts"
import { stateWithRollout } from "../../src/api/past-state.ts"
import type { Verdict } from "../../src/core/model/verdict.ts"
import type { Application } from "../../src/core/state/application.ts"
import { exportComparison } from "../../src/engine/analysis/comparison-export.ts"
import { runStream } from "../../src/tools/judge-stream/run-stream.ts"

/** The judge program's verdicts on an exported comparison. */
async function judgedAgain(lines: readonly unknown[]): Promise<ReadonlyMap<string, readonly Verdict[]>> {
  const found = new Map<string, readonly Verdict[]>()
  const output = new Writable({
    write(chunk, _, done) {
      const { case: name, t, verdicts } = JSON.parse(String(chunk))
      found.set(`${name} ${t}`, verdicts)
      done()
    },
  })
  await runStream(Readable.from(lines.map((line) => `${JSON.stringify(line)}\n`)), output)
  return found
}

/** The evaluations behind decisions, with the verdicts of the live judge; deleted evidence is not exported. */
function evaluationsIn({ store, check }: Cluster, app: string) {
  return (store.streams.get(app) ?? []).flatMap(({ event }) => {
    if (event.type !== "evaluated" || !check.log.state(app)?.rollouts[event.rollout]) return []
    const { until, verdicts } = store.get(event.evaluation.evidence) as {
      until: number
      verdicts: readonly Verdict[]
    }
    const stage = `${app}#${event.rollout} ${event.evaluation.stage}`
    return [{ at: `${stage} ${until}`, rollout: event.rollout, stage, until, verdicts }]
  })
}

/** The verdicts on everything that can be exported from one state of an application. */
async function exportedVerdicts({ store }: Cluster, state: Application) {
  const evidence = {
    intervals: async (app: string, rollout: number, stage?: string) => store.intervals(app, rollout, stage),
  }
  const again = new Map<string, readonly Verdict[]>()
  for (const rollout of Object.values(state.rollouts))
    for (const stage of ["mirroring", "shifting", "baking"] as const)
      for (const [at, verdicts] of await judgedAgain(await exportComparison(evidence, state, rollout, stage)))
        again.set(at, verdicts)
  return again
}

/** The states just before a rollout was resumed with a new comparison. */
function statesBeforeRestarts({ store }: Cluster, app: string): readonly Application[] {
  const events = store.streams.get(app) ?? []
  return events.flatMap(({ event }, at) =>
    event.type === "hold-ended" && event.afresh
      ? (stateWithRollout(app, events.slice(0, at), event.rollout) ?? [])
      : [],
  )
}

describe("a comparison that is written out", () => {
  it("has the verdicts of the live one at each evaluation, despite faults", async () => {
    let [compared, comparedBeforeResumedBake] = [0, 0]
    for (const seed of [2, 5, 8, 12, 19, 26, 51]) {
      let cluster: Cluster | undefined
      await run(generate(seed), undefined, { also: (made) => (cluster = made) })
      if (!cluster) throw new Error("the simulation gave no cluster")
      for (const { name } of cluster.scenario.apps) {
        const state = cluster.check.log.state(name)
        if (!state) continue
        const latest = await exportedVerdicts(cluster, state)
        const all = new Map(latest)
        for (const earlier of statesBeforeRestarts(cluster, name).toReversed())
          for (const [at, verdicts] of await exportedVerdicts(cluster, earlier))
            if (!all.has(at)) all.set(at, verdicts)
        const evaluations = evaluationsIn(cluster, name)
        for (const { at, verdicts } of evaluations) {
          expect(all.get(at), at).toEqual(JSON.parse(JSON.stringify(verdicts)))
          compared++
        }
        // The final state exports the last comparison of each stage, even if a later stage began afresh.
        for (const { at, rollout, until } of new Map(evaluations.map((one) => [one.stage, one])).values()) {
          expect(latest.get(at), at).toEqual(all.get(at))
          if (until < (state.rollouts[rollout]?.comparedSince ?? 0)) comparedBeforeResumedBake++
        }
      }
    }
    expect(compared).toBeGreaterThan(50)
    expect(comparedBeforeResumedBake).toBeGreaterThan(0)
  })
})
