import type { Draft } from "../evolve/draft.ts"
import type { Application } from "../state/application.ts"
import { type Rollout, regionPolicy, underway } from "../state/rollout.ts"
import { holdRollout } from "./hold.ts"

/** Whether maintenance has stopped the traffic by which a rollout is judged. */
export function lacksTraffic(app: Application, rollout: Rollout): boolean {
  const active = underway(rollout.phase)
  const source = active?.name === "mirroring" ? regionPolicy(rollout).mirror?.from : rollout.region
  return app.regions.some(({ name, maintenance }) => maintenance && name === source)
}

/** Suspends an analysis during maintenance, so that a release neither fails nor passes for lack of requests. */
export function followMaintenance(draft: Draft, rollout: Rollout): void {
  const hold = rollout.phase.name === "holding" ? rollout.phase.hold : undefined
  if (!lacksTraffic(draft.state, rollout)) {
    const because = "maintenance has ended, so the analysis starts again"
    if (hold?.why === "maintenance")
      draft.conclude({ type: "hold-ended", rollout: rollout.number, because, afresh: true }, because)
    return
  }
  if (hold?.proposal || hold?.weight === "zero" || !awaitsAnalysis(rollout)) return
  holdRollout(draft, rollout, {
    why: "maintenance",
    because: "there is no traffic to analyze during maintenance",
    until: undefined,
    then: "the analysis resumes when maintenance ends; approve to skip this step",
    proposal: "advance",
    weight: "frozen",
  })
}

function awaitsAnalysis({ phase, schedule }: Rollout): boolean {
  const active = underway(phase)
  if (!active || !("window" in active) || active.window.needed === 0) return false
  return (
    active.name !== "shifting" || (active.reachedAt !== undefined && schedule[active.step]?.analysis === true)
  )
}
