import { type Evaluation, enoughEvidence, type Rollout } from "../../src/core/state/rollout.ts"
import type { StoredEvent } from "../../src/ports/journal.ts"
import { responds, type SimInstance } from "../instance.ts"
import type { World } from "../world.ts"
import type { Findings } from "./findings.ts"

/** I44: a step, a window or a rehearsal is cut short only for what requests have really met. */
export function checkShortcuts(world: World, findings: Findings, stored: readonly StoredEvent[]): void {
  for (const { stream, event } of stored) {
    if (event.type !== "evaluated" && event.type !== "step-started") continue
    const state = findings.log.state(stream)
    // An operator who starts maintenance wants no request to reach the application.
    if (state?.regions.some(({ maintenance }) => maintenance) || ("step" in event && event.step > 0)) continue
    const rollout = state?.rollouts[event.rollout]
    const problem =
      rollout &&
      (event.type === "evaluated" ? unfounded(world, rollout, event.evaluation) : unrehearsed(world, rollout))
    if (problem) findings.violated("I44", `${stream}: rollout ${event.rollout} ${problem}`)
  }
}

function unfounded(
  world: World,
  rollout: Rollout,
  { decision, verdicts, requests }: Evaluation,
): string | undefined {
  const { server, scenario } = world
  if (decision.action !== "advance" || decision.autonomy !== "auto") return undefined
  const truthOf = (pool: number | undefined, key: "requests" | "bad"): number =>
    instancesOf(world, rollout, pool).reduce(
      (sum, { spec }) => sum + (server.traffic.truth.get(spec.id)?.[key] ?? 0),
      0,
    )
  if (decision.rule === "failing-baseline")
    return isServing(world, rollout, rollout.from, 30_000) && truthOf(rollout.from, "bad") === 0
      ? "left a baseline that has served every request"
      : undefined
  if (decision.rule !== enoughEvidence) return undefined
  if (verdicts.some(({ kind }) => kind === "nodata" || kind === "worse"))
    return "ended a window early without a pass"
  // Counters that stand still cannot be told from an absence of users.
  const isDeceived = scenario.happenings.some(
    (one) => one.kind === "metrics" && ["frozen", "zero"].includes(one.lie),
  )
  const wasUsed =
    truthOf(rollout.number, "requests") > 100 && !rollout.hasEnoughEvidence && !rollout.comparedSince
  const isBusy = !scenario.happenings.some(({ kind }) => kind === "traffic")
  return wasUsed && isBusy && !isDeceived && !requests
    ? "ended a window early without measuring its users"
    : undefined
}

/** A rehearsal needs a baseline that responds, whatever its health checks say. */
function unrehearsed(world: World, rollout: Rollout): string | undefined {
  const { policy, purpose, region, from, release, requests } = rollout
  if (!policy.rehearsal || purpose !== "deploy" || region !== "prod" || from === undefined) return undefined
  // A cutover has stopped the previous release, so there is no baseline to rehearse beside.
  if (rollout.pause?.purpose === "cutover" && !isServing(world, rollout, from)) return undefined
  if (requests?.rehearsing === undefined) return "got traffic before its rehearsal"
  const isDisturbed = world.scenario.happenings.some(
    ({ kind }) => kind === "instance-hang" || kind === "instance-crash",
  )
  const [own, previous] = [release, instancesOf(world, rollout, from)[0]?.spec.release ?? ""].map((id) =>
    world.source.natureOf(id),
  )
  if (isDisturbed) return undefined
  if (requests.rehearsing === 0) return "skipped its rehearsal beside a baseline that responds"
  return own === "broken-page" && previous !== own ? "passed its rehearsal with a broken page" : undefined
}

const isServing = (world: World, rollout: Rollout, pool: number | undefined, ago = 0): boolean =>
  instancesOf(world, rollout, pool).some((one) => responds(one, world.timeline.now - ago))

const instancesOf = (
  { server }: World,
  { policy, region }: Rollout,
  pool: number | undefined,
): readonly SimInstance[] =>
  [...server.instances.values()].filter(({ spec }) => spec.id.startsWith(`${policy.app}-${region}-r${pool}-`))
