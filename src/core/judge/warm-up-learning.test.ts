import * as fc from "fast-check"
import { describe, expect, it } from "vitest"
import { bettingRules } from "./bets.ts"
import type { WarmUpEvidence } from "./warm-up-evidence.ts"
import { addWarmUpEvidence, capWarmUpEvidence, openWarmUpEvidence } from "./warm-up-evidence.ts"
import type { PracticeBets } from "./warm-up-learning.ts"
import {
  capPracticeBets,
  combineWithPractice,
  logEValue,
  openPracticeBets,
  settleAfterPractice,
  settlePractice,
  weightedEvidence,
} from "./warm-up-learning.ts"

const rules = bettingRules([1, 2])
const noCap = Number.POSITIVE_INFINITY

type Charge = { readonly worse: WarmUpEvidence; readonly taught: PracticeBets | undefined }

const judge = ({ worse, taught }: Charge, logEs: readonly number[]): Charge => ({
  worse: addWarmUpEvidence(worse, rules, logEs, noCap, "judged"),
  taught: taught && settleAfterPractice(taught, rules, logEs, { accusation: noCap, confirmed: noCap }),
})

/** Log e-value of several charges together, each with an equal share. */
const together = (charges: readonly Charge[]): number =>
  logEValue(
    weightedEvidence(
      charges.map((charge) => ({
        of: combineWithPractice(charge.worse, charge.taught),
        share: 1 / charges.length,
      })),
    ),
  )

/** The gains of two guesses for two outcomes, the first with this probability; on average a factor of 1. */
const fair = fc.record({
  probability: fc.double({ min: 0.05, max: 0.95, noNaN: true }),
  gains: fc.array(fc.double({ min: 0.1, max: 0.9, noNaN: true }), { minLength: 2, maxLength: 2 }),
})
const outcomesOf = ({ probability: p, gains }: { probability: number; gains: readonly number[] }) => [
  { chance: p, logEs: gains.map((gain) => Math.log(gain / p)) },
  { chance: 1 - p, logEs: gains.map((gain) => Math.log((1 - gain) / (1 - p))) },
]

/** Practice gains of a warm-up, charge by charge. */
const lessons = fc.array(
  fc.array(fc.double({ min: -6, max: 6, noNaN: true }), { minLength: 2, maxLength: 2 }),
  { minLength: 1, maxLength: 4 },
)
const taughtBy = (each: readonly (readonly number[])[]): Charge[] =>
  each.map((logEs) => ({
    worse: openWarmUpEvidence(rules),
    taught: settlePractice(settlePractice(openPracticeBets(rules), rules, logEs, noCap), rules, logEs, noCap),
  }))

describe("lessons of a warm-up", () => {
  it("never counts as evidence on its own", async () => {
    await fc.assert(
      fc.property(lessons, (each) => {
        expect(together(taughtBy(each))).toBeCloseTo(0, 9)
      }),
    )
  })

  it("has no expected gain over all possible outcomes", async () => {
    await fc.assert(
      fc.property(lessons, fair, fair, (each, first, second) => {
        const start = taughtBy(each)
        let mean = 0
        for (const a of outcomesOf(first))
          for (const b of outcomesOf(second)) {
            const after = start.map((charge, i) => {
              const once = judge(charge, a.logEs)
              // The first charge alone sees the second interval.
              return i === 0 ? judge(once, b.logEs) : once
            })
            mean += a.chance * b.chance * Math.exp(together(after))
          }
        expect(mean).toBeCloseTo(1, 9)
      }),
    )
  })

  it("lets the charge that won most in it convict sooner", () => {
    const won = Math.log(30)
    const taught = taughtBy([
      [won, won],
      [0, 0],
      [0, 0],
    ])
    const untaught = taught.map(() => ({ worse: openWarmUpEvidence(rules), taught: undefined }))
    const next = (charges: readonly Charge[]) =>
      charges.map((charge, i) => judge(charge, [i === 0 ? 3 : 0, 0]))
    expect(together(next(taught))).toBeGreaterThan(together(next(untaught)) + 0.3)
  })

  it("raises a later interval's evidence cap, up to its own evidence", () => {
    const pace = { accusation: 2, confirmed: 4 }
    const addedAfter = (shown: number) => {
      const practice = settlePractice(openPracticeBets(rules), rules, [shown, shown], noCap)
      const { bets, lesson } = settleAfterPractice(practice, rules, [9, 9], pace)
      return bets.log - lesson
    }
    const [none, some, much] = [addedAfter(0), addedAfter(3), addedAfter(8)]
    expect(none).toBeLessThanOrEqual(pace.accusation)
    expect(some).toBeGreaterThan(pace.accusation)
    expect(some).toBeLessThanOrEqual(3)
    expect(much).toBeGreaterThan(3)
    expect(much).toBeLessThanOrEqual(pace.confirmed)
  })

  it("is given up as other evidence is when a retry starts", () => {
    const [charge] = taughtBy([[2, 2]]).map((one) => judge(one, [6, 6]))
    if (!charge) throw new Error("no charge")
    expect(together([charge])).toBeGreaterThan(4)
    expect(
      together([
        {
          worse: capWarmUpEvidence(charge.worse, 2),
          taught: charge.taught && capPracticeBets(charge.taught, 2),
        },
      ]),
    ).toBeLessThanOrEqual(2 + 1e-9)
  })
})
