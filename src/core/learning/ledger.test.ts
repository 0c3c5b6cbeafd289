import { describe, expect, it } from "vitest"
import type { PastRollout } from "./history.ts"
import { metricRecords } from "./ledger.ts"

let rollout = 0
/** A rollout whose latency was `excess` worse; undefined if it was not flagged. */
const pastRollout = (bad: boolean, excess: number | undefined): PastRollout => ({
  rollout: ++rollout,
  region: "prod",
  release: "r",
  subject: "",
  at: 0,
  outcome: "taken-back",
  metrics: { latency: { hadData: true, ...(excess === undefined ? {} : { accusedAt: 1, excess }) } },
  truth: { bad, by: "person", because: "", at: 0 },
})
const recordOf = (...rollouts: readonly PastRollout[]) => metricRecords({ rollouts })[0]

describe("false alarms of a metric lead to a milder setting", () => {
  it("a wider tolerance where true alarms are clearer than false ones", () => {
    const wrong = [pastRollout(false, 0.31), pastRollout(false, 0.38)]
    const right = [pastRollout(true, 2), pastRollout(true, 1.5), pastRollout(true, 0.35)]
    expect(recordOf(...wrong, ...right, pastRollout(true, undefined))).toMatchObject({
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
    const record = recordOf(pastRollout(false, 3), pastRollout(false, 2), pastRollout(true, 0.5))
    expect(record?.proposal?.line).toBe("critical: false")
  })

  it("none after a single false alarm", () => {
    expect(recordOf(pastRollout(false, 0.3), pastRollout(true, 2))?.proposal).toBeUndefined()
  })
})
