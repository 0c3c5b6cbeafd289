import { expect, it } from "vitest"
import { analysisSettings as settings } from "../../testing/analysis-settings.ts"
import { CoreWorld } from "../../testing/core-world.ts"
import { decide } from "../decide.ts"
import { evolve } from "../evolve.ts"
import { reviewsOf } from "../learning/decisions.ts"
import { emptyHistory, learn } from "../learning/history.ts"
import type { Autonomy } from "../model/policy.ts"
import type { VerdictKind } from "../model/verdict.ts"
import type { Application } from "../state/application.ts"
import { emptyApplication } from "../state/empty-application.ts"
import type { Progress } from "../state/external.ts"
import type { Command, Fact } from "../state/input.ts"
import type { Limits } from "../state/limits.ts"
import { statusOf } from "../status/status.ts"
import { conclude } from "./conclude.ts"
import { rollbackCalls } from "./rollback.ts"
import { matchersOf } from "./selectors.ts"

function apply(app: Application, input: Command | Fact, limits?: Limits): Application {
  const decided = decide(app, { ...input, at: 0, by: "ci" }, limits)
  if ("refused" in decided) throw new Error(decided.refused.message)
  return decided.events.reduce(evolve, app)
}

const progress = (kind: VerdictKind, intervals = 10, measured = intervals): Progress => ({
  intervals,
  measured,
  verdicts: [
    {
      metric: "error_rate",
      kind,
      critical: true,
      because: "",
      unit: "%",
      logEvidence: 0,
      controlAlsoBad: false,
    },
  ],
})
const start = { type: "start-analysis", release: "v2", canary: "v=2", baseline: "v=1" } as const
const failure = { type: "analyzed", analysis: 1, progress: progress("worse") } as const
const started = (mode: Autonomy): Application =>
  apply(
    apply(emptyApplication("shop"), {
      type: "protect",
      protection: { settings, mode, rollbackHook: "undo", notify: [] },
    }),
    start,
  )

it.each([
  ["ok", 9, 9, undefined],
  ["ok", 10, 10, "pass"],
  ["ok", 10, 3, "no-data"],
  ["worse", 3, 3, "fail"],
  ["unsure", 10, 10, "inconclusive"],
  ["nodata", 6, 3, undefined],
  ["nodata", 10, 7, "no-data"],
  ["nodata", 4, 0, "no-data"],
] as const)(
  "concludes from %s after %i intervals, %i with data: %s",
  (kind, intervals, measured, outcome) => {
    expect(conclude(settings, progress(kind, intervals, measured))?.outcome).toBe(outcome)
  },
)

it.each([
  ["dry-run", {}, 0, 0],
  ["manual", {}, 1, 0],
  ["auto", {}, 1, 1],
  ["auto", { noAutomaticRollback: "spent" }, 1, 0],
  ["auto", { killed: "set" }, 1, 0],
] as const)("a failure in %s mode with %o causes %i locks and %i rollbacks", (mode, limits, locks, calls) => {
  const app = apply(started(mode), failure, limits)
  expect([app.locks.length, rollbackCalls(app, 0).length, app.automaticRollbacks.length]).toEqual([
    locks,
    calls,
    calls,
  ])
})

it("joins a running analysis, and ignores results for a superseded one", () => {
  expect(apply(started("auto"), start)).toEqual(started("auto"))
  const app = apply(apply(started("auto"), { ...start, release: "v3" }), failure)
  expect(app.external?.analyses.map(({ outcome }) => outcome)).toEqual([undefined, "superseded"])
})

it("retries a failed hook after a delay, until the lock is released or the attempts run out", () => {
  const refused = {
    type: "job-ended",
    job: "shop-rollback-1",
    outcome: { kind: "failed", because: "503" },
  } as const
  let app = apply(apply(started("auto"), failure), refused)
  expect(() => apply(app, start)).toThrow("locked")
  expect([0, 5_000].map((now) => rollbackCalls(app, now).length)).toEqual([0, 1])
  expect(
    rollbackCalls(apply(app, { type: "unlock", lock: 1, reason: "fixed", preventive: undefined }), 5_000),
  ).toEqual([])
  for (let i = 0; i < 9; i++) app = apply(app, refused)
  expect(rollbackCalls(app, 1e9)).toEqual([])
  expect(rollbackCalls(apply(app, { type: "rollback-analysis", reason: "again" }), 0)).toHaveLength(1)
})

it("keeps the values of a selector as text", () => {
  expect(matchersOf('{a=b@file, c=~"x,\\"}", d.e!=""}')).toEqual([
    { label: "a", operator: "=", value: "b@file" },
    { label: "c", operator: "=~", value: 'x,"}' },
    { label: "d.e", operator: "!=", value: "" },
  ])
  for (const text of ["", "a", "a=", 'a="b"} or up{c="d"', "__name__=up"])
    expect(matchersOf(text)).toBeUndefined()
})

it.each([
  [0, "pass"],
  [1, "inconclusive"],
])("an inconclusive latency with evidence %i gives %s", (logEvidence, outcome) => {
  const ok = progress("ok")
  const latency = progress("unsure").verdicts.map((one) => ({ ...one, metric: "latency_p95", logEvidence }))
  expect(conclude(settings, { ...ok, verdicts: [...ok.verdicts, ...latency] })?.outcome).toBe(outcome)
})

it.each([
  [{ type: "rollback-analysis", reason: "broken" }, true],
  [{ type: "unlock", lock: 1, reason: "fine", preventive: undefined, finding: "false-alarm" }, false],
  [{ type: "unlock", lock: 1, reason: "a fix follows", preventive: undefined }, undefined],
] as const)("a proposed rollback has two answers, and the record counts %o", (answer, isRight) => {
  const world = new CoreWorld("shop")
  world.dispatch({ type: "protect", protection: { settings, mode: "manual", notify: [] } })
  world.dispatch(start)
  world.dispatch(failure, "immunity")
  const { action } = statusOf({ app: world.state, conditions: [], at: world.now })
  expect(action).toContain("immunity analysis rollback shop")
  expect(action).toMatch(
    /To decline the proposed rollback.* immunity lock release shop 1 --finding false-alarm/,
  )
  expect(world.dispatch(answer).refused).toBeUndefined()
  const { rollouts } = world.events.reduce(learn, emptyHistory)
  expect(rollouts.flatMap(reviewsOf)).toMatchObject([{ action: "rollback", isRight }])
})
