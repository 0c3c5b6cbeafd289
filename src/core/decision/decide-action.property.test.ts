import * as fc from "fast-check"
import { describe, expect, it } from "vitest"
import { type Action, actionsByCaution, type Rule } from "../model/policy.ts"
import { decideAction, type Situation } from "./decide-action.ts"
import { defaultTable } from "./default-table.ts"

const kind = fc.constantFrom("ok", "worse", "unsure", "nodata")
const someKind = fc.option(kind, { nil: undefined })
const names = ["error_rate", "latency_p95", "crashes"]
const metric = fc.record({ name: fc.constantFrom(...names), kind, critical: fc.boolean() })
const situation: fc.Arbitrary<Situation> = fc.record({
  metrics: fc.uniqueArray(metric, { selector: ({ name }) => name, maxLength: 3 }),
  monitoring: fc.constantFrom("ok", "broken"),
  control: fc.constantFrom("ok", "bad"),
  probes: fc.constantFrom("ok", "failing"),
  reversible: fc.boolean(),
})
const rule: fc.Arbitrary<Rule> = fc.record({
  id: fc.string({ minLength: 1, maxLength: 3 }),
  when: fc.record({
    critical: someKind,
    any: someKind,
    count: fc.option(fc.integer({ min: 1, max: 3 }), { nil: undefined }),
    all: someKind,
    metric: fc.option(fc.dictionary(fc.constantFrom(...names), kind), { nil: undefined }),
    monitoring: fc.constantFrom(undefined, "ok", "broken"),
    control: fc.constantFrom(undefined, "ok", "bad"),
    probes: fc.constantFrom(undefined, "ok", "failing"),
    reversible: fc.constantFrom(undefined, true, false),
  }),
  then: fc.constantFrom(...actionsByCaution),
})
const caution = (rules: readonly Rule[], situation: Situation, fallback: Action = "advance") =>
  actionsByCaution.indexOf(decideAction({ fallback, rules }, situation).action)

describe("the decision table", () => {
  it("never becomes less cautious when a row is added", async () => {
    await fc.assert(
      fc.property(
        fc.array(rule, { maxLength: 5 }),
        rule,
        fc.nat(5),
        situation,
        (rules, added, at, situation) => {
          expect(caution(rules.toSpliced(at, 0, added), situation)).toBeGreaterThanOrEqual(
            caution(rules, situation),
          )
        },
      ),
    )
  })

  it("never depends on the order of its rows", async () => {
    await fc.assert(
      fc.property(fc.array(rule, { maxLength: 5 }), situation, (rules, situation) => {
        expect(caution(rules.toReversed(), situation, "hold")).toBe(caution(rules, situation, "hold"))
      }),
    )
  })

  it("by default advances only if every metric is ok, and rolls back only on a regression or failure", async () => {
    await fc.assert(
      fc.property(situation, (situation) => {
        const { action } = decideAction(defaultTable, situation)
        const worse = situation.metrics.some((one) => one.kind === "worse")
        if (action === "advance") expect(situation.metrics.every((one) => one.kind === "ok")).toBe(true)
        if (action === "rollback") expect(worse || situation.probes === "failing").toBe(true)
        if (action === "rollback") expect(situation.reversible).toBe(true)
        if (
          situation.metrics.length > 0 &&
          situation.monitoring === "broken" &&
          !worse &&
          situation.probes === "ok"
        )
          expect(["hold"]).toContain(action)
      }),
    )
  })
})
