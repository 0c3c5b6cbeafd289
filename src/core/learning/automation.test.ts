import { describe, expect, it } from "vitest"
import { evidenceAbove, evidenceBelow } from "./agreement.ts"
import { recordOf } from "./automation.ts"
import type { PastRollout } from "./history.ts"

/** Rollouts that were rolled back automatically, correctly or not. */
const takenBack = (...right: readonly boolean[]): readonly PastRollout[] =>
  right.map((bad, rollout) => ({
    rollout,
    region: "prod",
    release: "r",
    subject: "",
    at: 0,
    outcome: "taken-back",
    metrics: {},
    decided: { action: "rollback", rule: "D1", because: "", autonomy: "manual", at: 0 },
    truth: { bad, by: "person", because: "", at: 0 },
  }))
const times = (n: number, right: boolean) => new Array<boolean>(n).fill(right)

describe("an action that operators agree with becomes automatic", () => {
  it("after enough cases, and not before", () => {
    const recordAfter = (n: number) => recordOf(takenBack(...times(n, true)), "rollback", false)
    expect(recordAfter(5)).toMatchObject({ agreed: 5, advice: "wait" })
    expect(recordAfter(30)).toMatchObject({ agreed: 30, advice: "grant" })
  })

  it("sooner where similar applications agree, with the number of their cases", () => {
    const cases = takenBack(...times(3, false), ...times(25, true))
    expect(recordOf(cases, "rollback", false).advice).toBe("wait")
    expect(recordOf(cases, "rollback", false, { agreed: 270, disagreed: 30 })).toMatchObject({
      advice: "grant",
      borrowed: 10,
    })
  })

  it("at the threshold rate, at most about 1% of records are granted, despite repeated evaluation", () => {
    let seed = 7
    const random = () => {
      seed = (seed * 48_271) % 2_147_483_647
      return seed / 2_147_483_647
    }
    const runs = 600
    let granted = 0
    for (let run = 0; run < runs; run++) {
      let agreed = 0
      for (let n = 1; n <= 300; n++) {
        if (random() < 0.6) agreed++
        if (evidenceAbove(0.6, { agreed, disagreed: n - agreed }) < Math.log(100)) continue
        granted++
        break
      }
    }
    expect(granted / runs).toBeLessThanOrEqual(0.02)
  })
})

describe("an unreliable action loses its automation", () => {
  it("by its newest cases, whatever the older ones were", () => {
    const good = times(100, true)
    expect(recordOf(takenBack(...good, false), "rollback", true).advice).toBe("wait")
    expect(recordOf(takenBack(...good, ...times(8, false)), "rollback", true).advice).toBe("withdraw")
    expect(evidenceBelow(0.6, good)).toBe(0)
  })
})
