import { Readable, Writable } from "node:stream"
import { describe, expect, it } from "vitest"
import type { Cluster } from "../../sim/cluster.ts"
import { generate } from "../../sim/generate.ts"
import { run } from "../../sim/run.ts"
import type { Verdict } from "../../src/core/model/verdict.ts"
import { exportComparison } from "../../src/engine/analysis/comparison-export.ts"
import { runStream } from "../../src/tools/judge-stream/run-stream.ts"

type Evaluation = { readonly at: string; readonly verdicts: readonly Verdict[] }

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
function evaluationsIn({ store, check }: Cluster, app: string): readonly Evaluation[] {
  return (store.streams.get(app) ?? []).flatMap(({ event }) => {
    if (event.type !== "evaluated" || !check.log.state(app)?.rollouts[event.rollout]) return []
    const bundle = store.get(event.evaluation.evidence) as { until: number; verdicts: readonly Verdict[] }
    return [
      { at: `${app}#${event.rollout} ${event.evaluation.stage} ${bundle.until}`, verdicts: bundle.verdicts },
    ]
  })
}

describe("a comparison that is written out", () => {
  it("has the verdicts of the live one at each evaluation, despite faults", async () => {
    let compared = 0
    for (const seed of [2, 5, 8, 12, 19, 26, 51]) {
      let cluster: Cluster | undefined
      await run(generate(seed), undefined, { also: (made) => (cluster = made) })
      if (!cluster) throw new Error("the simulation gave no cluster")
      const { check, store, scenario } = cluster
      const evidence = {
        intervals: async (app: string, rollout: number, stage?: string) =>
          store.intervals(app, rollout, stage),
      }
      for (const { name } of scenario.apps) {
        const state = check.log.state(name)
        if (!state) continue
        const again = new Map<string, readonly Verdict[]>()
        for (const rollout of Object.values(state.rollouts))
          for (const stage of ["mirroring", "shifting", "baking"] as const)
            for (const [at, verdicts] of await judgedAgain(
              await exportComparison(evidence, state, rollout, stage),
            ))
              again.set(at, verdicts)
        for (const { at, verdicts } of evaluationsIn(cluster, name)) {
          expect(again.get(at), at).toEqual(JSON.parse(JSON.stringify(verdicts)))
          compared++
        }
      }
    }
    expect(compared).toBeGreaterThan(50)
  })
})
