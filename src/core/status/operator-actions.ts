import { refusalOf } from "../decide.ts"
import type { Instant } from "../model/time.ts"
import { awaitsApproval, pendingCheck } from "../rollout/queued-checks.ts"
import type { Application } from "../state/application.ts"
import type { Command } from "../state/input.ts"
import type { Limits } from "../state/limits.ts"
import { proposedStop } from "../state/proposal.ts"
import { type Hold, queueHaltOf, type Rollout } from "../state/rollout.ts"

/** Whether a rollout is waiting for an operator's decision. */
export function needsOperator(rollout: Rollout): boolean {
  const { phase } = rollout
  return (
    queueHaltOf(rollout) !== undefined ||
    awaitsApproval(rollout) ||
    (phase.name === "holding" &&
      (phase.hold.proposal !== undefined || phase.hold.why === "halted" || hasTimedOut(phase.hold))) ||
    phase.name === "rollback-failed"
  )
}

/** Whether traffic was removed because a metric had no data for longer than `compare.noDataTimeout`. */
export const hasTimedOut = ({ why, weight }: Hold): boolean => why === "no-data" && weight === "zero"

export const activeRollouts = (app: Application): readonly Rollout[] =>
  app.regions.flatMap(({ active }) => (active === undefined ? [] : (app.rollouts[active] ?? [])))

/** A state that only an operator can resolve, with the applicable commands, best first. */
export type Standstill = { readonly what: string; readonly commands: readonly Command[] }

/** All standstills, each with the commands that would be accepted now; there must always be one. */
export const standstills = (app: Application, at: Instant, limits: Limits = {}): readonly Standstill[] =>
  waitsFor(app).map(({ what, commands }) => ({ what, commands: firstSteps(app, commands, at, limits) }))

/** The accepted commands or, where only locks or a pause prevent them, the commands that lift those first. */
function firstSteps(
  app: Application,
  commands: readonly Command[],
  at: Instant,
  limits: Limits,
): readonly Command[] {
  const direct = acceptable(app, commands, at, limits)
  if (direct.length > 0) return direct
  if (acceptable({ ...app, locks: [], paused: undefined }, commands, at, limits).length === 0) return []
  const lifts = waitsFor({ ...app, regions: [] }).flatMap((blocker) => blocker.commands)
  const accepted = acceptable(app, lifts, at, limits)
  return accepted.length === lifts.length ? accepted : []
}

/** All standstills, with commands that may be refused at the moment. */
export function waitsFor(app: Application): readonly Standstill[] {
  const reason = "reviewed"
  const again: Command = { type: "resume", rollout: undefined, reason }
  if (app.ahead) return [{ what: "its journal is behind its servers", commands: [again] }]
  if (app.removed) return []
  return [
    ...app.locks.map(
      ({ id, because }): Standstill => ({
        what: `lock ${id}: ${because}`,
        commands: [{ type: "unlock", lock: id, reason, preventive: reason }],
      }),
    ),
    ...(app.paused ? [{ what: "the application is paused", commands: [again] }] : []),
    ...activeRollouts(app)
      .filter(needsOperator)
      .map((rollout) => ({
        what: `rollout ${rollout.number} needs a decision`,
        commands: decisionsAbout(rollout),
      })),
  ]
}

/** The commands that continue or roll back a waiting rollout. */
export function decisionsAbout(rollout: Rollout): readonly Command[] {
  const { number, phase } = rollout
  const about = { rollout: number, reason: "reviewed" }
  if (pendingCheck(rollout)) return [{ type: "halt", ...about }]
  const proposed = phase.name === "holding" ? proposedStop(rollout)?.action : undefined
  if (proposed)
    return [
      { type: "approve", ...about, bound: {} },
      { type: "resume", ...about },
      ...(proposed === "halt" ? [{ type: "rollback", ...about } as const] : []),
    ]
  const goesOn: Command =
    phase.name === "holding" && phase.hold.proposal === undefined
      ? { type: "resume", ...about }
      : { type: "approve", ...about, bound: {} }
  return [goesOn, { type: phase.name === "queued" ? "reject" : "rollback", ...about }]
}

/** The commands that the rules would accept, each on its own. */
export const acceptable = (
  app: Application,
  commands: readonly Command[],
  at: Instant,
  limits: Limits = {},
): readonly Command[] =>
  commands.filter((command) => refusalOf(app, { ...command, at, by: anyOperator }, limits) === undefined)

/** A name that is neither an author's nor the anonymous one. */
const anyOperator = "an operator"
