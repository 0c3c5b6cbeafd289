import { describe, expect, it } from "vitest"
import { metricRecords } from "./ledger.ts"
import type { Trial } from "./trial.ts"

let rollout = 0
/** A rollout whose latency was `excess` worse; undefined if it was not flagged. */
const trial = (bad: boolean, excess: number | undefined): Trial => ({
  rollout: ++rollout,
  region: "prod",
  release: "r",
  subject: "",
  at: 0,
  outcome: "taken-back",
  metrics: { latency: { hadData: true, ...(excess === undefined ? {} : { accusedAt: 1, excess }) } },
  truth: { bad, by: "person", because: "", at: 0 },
})
const recordOf = (...trials: readonly Trial[]) => metricRecords({ trials })[0]

describe("false alarms of a metric lead to a milder setting", () => {
  it("a wider tolerance where true alarms are clearer than false ones", () => {
    const wrong = [trial(false, 0.31), trial(false, 0.38)]
    const right = [trial(true, 2), trial(true, 1.5), trial(true, 0.35)]
    expect(recordOf(...wrong, ...right, trial(true, undefined))).toMatchObject({
      precision: { right: 3, of: 5 },
      recall: { right: 3, of: 4 },
      proposal: {
        line: "tolerate: 40%",
        spares: wrong.map(({ rollout }) => rollout),
        misses: [right[2]?.rollout],
      },
    })
  })

  it("an advisory role for a metric that is wrong as often as right", () => {
    const record = recordOf(trial(false, 3), trial(false, 2), trial(true, 0.5))
    expect(record?.proposal?.line).toBe("critical: false")
  })

  it("none after a single false alarm", () => {
    expect(recordOf(trial(false, 0.3), trial(true, 2))?.proposal).toBeUndefined()
  })
})
