import { expect, it } from "vitest"
import { emptyHistory, learn } from "../../core/learning/history.ts"
import type { Autonomy } from "../../core/model/policy.ts"
import type { Symptom } from "../../core/model/symptom.ts"
import type { Verdict } from "../../core/model/verdict.ts"
import type { Rollout } from "../../core/state/rollout.ts"
import { reviewAlerts } from "../../core/status/alerts.ts"
import { statusOf } from "../../core/status/status.ts"
import { notificationsFor } from "../../engine/notifications.ts"
import { newest, oneRegion, served, unlockAll } from "../../testing/core-scenarios.ts"
import { type CoreWorld, verdict } from "../../testing/core-world.ts"
import type { RecordView } from "../contract/record-view.ts"
import { consequencesOf } from "./consequences.ts"
import { recordView } from "./record-view.ts"

const [ok, errors, slow] = [verdict("ok", true), verdict("worse", true), verdict("worse", false)]
const notify = [{ webhook: "team", on: ["hold", "halt", "rollback"] }] as const

it("an application goes from a dry run, through a gatekeeper, to automatic rollbacks and back", () => {
  const team = new Team()

  // Dry run: a release that stayed is neither good nor bad until an operator confirms its outcome.
  const harmful = team.release("dry-run", errors)
  const harmless = team.release("dry-run", errors)
  const quiet = team.release("dry-run", ok)
  expect(team.rollout().phase.name).toBe("succeeded")
  expect(team.cases("rollback")).toEqual([0, 0])
  expect(team.record().metrics[0]).toMatchObject({ accused: 2, precision: { right: 0, of: 0 } })
  expect(team.decision(harmful)?.confirm).toEqual({
    bad: "immunity incident add papi#2 --finding bad --reason WHY",
    good: "immunity incident add papi#2 --finding false-alarm --reason WHY",
  })
  expect(team.decision(quiet)).not.toHaveProperty("right")
  expect(team.automation()).toBe("only recorded (dry run): advance, halt, rollback")
  team.send({ type: "report-incident", rollout: harmful, reason: "orders were lost" })
  expect(team.cases("rollback")).toEqual([1, 0])
  team.send({ type: "report-incident", rollout: harmless, reason: "a crawler", finding: "false-alarm" })
  expect(team.cases("rollback")).toEqual([1, 1])
  expect(team.record().metrics[0]?.precision).toEqual({ right: 1, of: 2 })
  expect(team.decision(harmless)).toMatchObject({ right: false, truth: "good: Mira: a crawler" })
  expect(team.decision(harmless)).not.toHaveProperty("confirm")

  // Gatekeeper: applying agrees, declining disagrees, and rejecting says neither.
  team.release("manual", errors)
  expect(team.sent.at(-1)).toMatch(/needs a decision on a proposed rollback: .* immunity resume papi#5/)
  expect(team.automation()).toBe("automatic: advance; proposed to an operator: halt, rollback")
  expect(team.cases("rollback")).toEqual([1, 1])
  expect(team.answer("approve").phase.name).toBe("rolled-back")
  expect(team.cases("rollback")).toEqual([2, 1])
  team.release("manual", errors)
  team.answer("resume")
  expect(team.judge(errors).phase.name).toBe("succeeded")
  expect(team.cases("rollback")).toEqual([2, 2])
  const rejected = team.release("manual", errors)
  const confirmation = consequencesOf(team.world.state, team.rollout(), "reject", team.world.now).join("\n")
  expect(confirmation).toMatch(/is rolled back\n.*all traffic returns to/)
  expect(confirmation).not.toContain("unaffected")
  expect(team.answer("reject").phase.name).toBe("rolled-back")
  expect(team.cases("rollback")).toEqual([2, 2])
  expect(team.decision(rejected)).toHaveProperty("confirm")

  // Earned automation.
  for (let i = 0; i < 30 && team.advice() !== "grant"; i++) {
    team.release("manual", errors)
    team.answer("approve")
  }
  const [agreed = 0] = team.cases("rollback")
  expect(team.advice()).toBe("grant")
  team.send({ type: "grant-automation", action: "rollback", reason: "it was right" })
  expect(team.sent.at(-1)).toContain("papi: rollback is now automatic")
  team.release("manual", errors)
  expect(team.rollout().phase.name).toBe("rolled-back")
  expect(team.cases("rollback")).toEqual([agreed, 2])
  team.unlock("bad")
  expect(team.cases("rollback")).toEqual([agreed + 1, 2])

  // False alarms cost the automation again.
  for (let alarms = 1; alarms < 30 && team.advice() !== "withdraw"; alarms++) {
    team.release("manual", errors)
    team.unlock("false-alarm")
    expect(team.cases("rollback")).toEqual([agreed + 1, 2 + alarms])
  }
  expect(team.advice()).toBe("withdraw")
  team.send({ type: "withdraw-automation", action: "rollback", reason: "too many false alarms" })
  expect(team.sent.at(-1)).toContain("papi: rollback is no longer automatic")
  team.release("manual", errors)
  expect(team.rollout().phase).toMatchObject({ hold: { proposal: "rollback" } })
})

it("each proposal about one rollout counts with its own answer", () => {
  const team = new Team()
  team.release("manual", slow)
  team.answer("resume")
  team.judge(errors)
  team.answer("approve")
  expect([team.cases("halt"), team.cases("rollback")]).toEqual([
    [0, 1],
    [1, 0],
  ])
})

it("a declined proposal earns nothing when the release is rolled back for another reason", () => {
  const team = new Team()
  team.release("manual", errors)
  team.answer("resume")
  team.answer("rollback")
  expect(team.cases("rollback")).toEqual([0, 1])
})

it("an applied halt counts as agreement", () => {
  const team = new Team()
  team.release("manual", slow)
  expect(team.answer("approve").phase).toMatchObject({ hold: { why: "halted" } })
  expect(team.cases("halt")).toEqual([1, 0])
})

it.each([
  ["approve", [1, 0]],
  ["resume", [0, 1]],
] as const)("%s answers the rollback that a failed test proposes", (answer, cases) => {
  const team = new Team()
  team.world.push("f1", policyOf("manual"))
  team.world.settle()
  team.world.faults = { failingTests: new Set([team.rollout().release]) }
  team.judge(ok)
  team.answer(answer)
  expect(team.cases("rollback")).toEqual(cases)
})

it.each([
  ["rollback", [1, 0], [0, 1]],
  ["resume", [0, 1], [1, 0]],
] as const)(
  "%s answers the rollback that a fault after the rollout proposes",
  (answer, rollbacks, advances) => {
    const team = new Team()
    const rollout = team.release("manual", ok)
    const { world } = team
    const symptom: Symptom = {
      kind: "leak",
      process: "web",
      resource: "memory",
      because: "it grows",
      since: 0,
    }
    world.dispatch({ type: "assessed", rollout, since: undefined, assessment: { symptom } }, "immunity")
    expect(statusOf({ app: world.state, conditions: [], at: world.now }).action).toBe(
      "To apply the proposed rollback, run: immunity rollback papi#2 --reason WHY. To decline it and keep the release, run: immunity resume papi#2 --reason WHY",
    )
    const review = (after: number, known = new Map()) =>
      reviewAlerts({ app: world.state, conditions: [], at: world.now + after }, known)
    world.dispatch({ type: "status-changed", changes: review(60_000, new Map(review(0).presences)).changes })
    expect(review(300_000).changes).toMatchObject([{ because: expect.stringContaining("no answer for 5m") }])
    expect(team.cases("rollback")).toEqual([0, 0])
    team.answer(answer)
    expect([team.cases("rollback"), team.cases("advance")]).toEqual([rollbacks, advances])
  },
)

const policyOf = (mode: Autonomy) =>
  oneRegion(
    {
      autonomy: { advance: mode === "dry-run" ? mode : "auto", halt: mode, rollback: mode, regions: {} },
      signals: { enabled: [], history: true, accept: [] },
      notify,
    },
    { bake: 0, watch: 3_600_000 },
  )

/** The operators of one application. */
class Team {
  readonly world: CoreWorld = served(oneRegion({ notify }, { bake: 0 }))
  /** The texts of the notifications about judged releases and commands. */
  readonly sent: string[] = []
  #commits = 0

  /** Pushes a commit that gets this verdict, and returns the number of its rollout. */
  release(mode: Autonomy, finding: Verdict): number {
    unlockAll(this.world)
    this.world.push(`b${++this.#commits}f`, policyOf(mode))
    return this.judge(finding).number
  }

  judge(finding: Verdict): Rollout {
    this.world.settle()
    this.#notifying(() => this.world.evaluate([finding]))
    this.world.settle()
    return this.rollout()
  }

  answer(type: "approve" | "resume" | "reject" | "rollback"): Rollout {
    this.send({ type, rollout: this.rollout().number, reason: "reviewed", bound: {} })
    this.world.settle()
    return this.rollout()
  }

  unlock(finding: "bad" | "false-alarm"): void {
    const lock = this.world.state.locks[0]?.id ?? 0
    this.send({ type: "unlock", lock, reason: "reviewed", preventive: undefined, finding })
  }

  send<Input extends Parameters<CoreWorld["dispatch"]>[0]>(command: Input): void {
    this.#notifying(() => expect(this.world.dispatch(command).refused).toBeUndefined())
  }

  rollout(): Rollout {
    return newest(this.world, "prod")
  }

  record(): RecordView {
    const { state, events } = this.world
    return recordView(state, events.reduce(learn, emptyHistory), [], { most: 1, spent: 0 })
  }

  /** How often operators agreed and disagreed. */
  cases(name: string): readonly number[] {
    return this.record().actions.flatMap(({ action, agreed, disagreed }) =>
      action === name ? [agreed, disagreed] : [],
    )
  }

  advice(): string | undefined {
    return this.record().actions.find(({ action }) => action === "rollback")?.advice
  }

  decision(number: number): RecordView["decisions"][number] | undefined {
    return this.record().decisions.find(({ rollout }) => rollout === number)
  }

  automation(): string | undefined {
    return this.record().adoption.find(({ step }) => step === "automation")?.sentence
  }

  #notifying(change: () => void): void {
    const [before, count] = [this.world.state, this.world.events.length]
    change()
    this.sent.push(...notificationsFor(before, this.world.events.slice(count)).map(({ text }) => text))
  }
}
