import { needsOperator } from "../../src/core/status/operator-actions.ts"
import { sleep } from "../../src/testing/wait.ts"
import { finalPhases } from "../incidents/run-case.ts"
import type { ControlPlane } from "./control-plane.ts"

/** Longer than every window with its extensions, and the bake. */
const deadlineMs = 30 * 60_000

/** Waits until a rollout has ended or needs an operator. */
export async function outcomeOf(plane: ControlPlane, number: number): Promise<string> {
  const end = Date.now() + deadlineMs
  for (; Date.now() < end; await sleep(1_000)) {
    const rollout = plane.state().rollouts[number]
    if (!rollout) continue
    const { phase } = rollout
    if (finalPhases.includes(phase.name)) return phase.name
    if (phase.name === "holding" && needsOperator(rollout))
      return phase.hold.why === "halted" ? "halted" : "held"
  }
  return "stuck"
}

/** The time of the first such event of the case's rollout. */
export const timeOf = ({ events }: ControlPlane, type: string): number | undefined =>
  events.find(({ event }) => event.type === type && "rollout" in event && event.rollout === 2)?.at

/** When the case's rollout was decided; now, if it is still open. */
export function decidedAt(plane: ControlPlane): number {
  const phase = plane.state().rollouts[2]?.phase
  const heldAt = phase?.name === "holding" ? phase.since : undefined
  return timeOf(plane, "abort-started") ?? heldAt ?? timeOf(plane, "rollout-succeeded") ?? Date.now()
}

export function reasonOf(plane: ControlPlane): string {
  const { phase, lastEvaluation } = plane.state().rollouts[2] ?? {}
  if (phase?.name === "holding") return phase.hold.because
  return phase && "because" in phase ? phase.because : (lastEvaluation?.decision.because ?? plane.sentence())
}
