import { join } from "node:path"
import { needsOperator } from "../../../src/core/status/operator-actions.ts"
import { sleep } from "../../../src/testing/wait.ts"
import type { SharedCase } from "../../incidents/shared/cases.ts"
import { changedFiles, configsOf, firstData } from "../../incidents/shared/files.ts"
import { SharedTraffic } from "../../incidents/shared/traffic.ts"
import { maxRunMs, type RolloutState, watch } from "../../incidents/shared/watch.ts"
import { app, type ControlPlane, port, startControlPlane } from "../control-plane.ts"
import { Repository } from "../repository.ts"
import { decidedAt, outcomeOf, timeOf } from "../rollout.ts"
import type { Result, Settings } from "../row.ts"
import { filesIn } from "../virtual/modules.ts"
import { modelBackends } from "./backends.ts"

/** Deploys the service on models of its backends, then the commit of a case, and watches beyond the rollout's end. */
export async function replaySharedCase(of: SharedCase, settings: Settings): Promise<Result> {
  const deadline = Date.now() + maxRunMs
  const { firstFile, file } = configsOf(app, port, {}, settings)
  const [repository, backends] = [new Repository(), modelBackends()]
  const service = filesIn(join(import.meta.dirname, "../../incidents/shared/service"))
  repository.commit("Open the shop", { ...service, ...firstData, "immunity.yaml": firstFile })
  await using plane = await startControlPlane(
    repository,
    (commit, command) => ({
      files: repository.filesOf(commit),
      entry: "main.ts",
      args: command.split(" ").slice(2),
      imports: backends.imports,
    }),
    settings,
  )
  // Requests that arrive before the first instance would leave errors in the history.
  while (weightOf(plane, 1) === 0 && Date.now() < deadline) await sleep(1_000)
  using traffic = new SharedTraffic(port, settings.rate)
  const first = await outcomeOf(plane, 1)
  if (first !== "succeeded") throw new Error(`the first release ended as ${first}: ${plane.sentence()}`)

  repository.commit("Update the shop", { ...changedFiles(of), "immunity.yaml": file })
  const pushedAt = Date.now()
  const outcome = await watch({
    of,
    backends,
    traffic,
    settings,
    deadline,
    observe: async () => observe(plane),
  })

  const { locks, rollouts } = plane.state()
  const phase = rollouts[2]?.phase
  const holdReason = phase?.name === "holding" ? phase.hold.because : undefined
  const reasons = [plane.sentence(), ...locks.map((lock) => lock.because), holdReason]
  const because = [...new Set(reasons)].filter(Boolean).join(" / ")
  const isLate = outcome !== "succeeded" && timeOf(plane, "rollout-succeeded") !== undefined
  return {
    outcome,
    ...(isLate && { isLate }),
    seconds: Math.round((decidedAt(plane) - (timeOf(plane, "step-reached") ?? pushedAt)) / 1_000),
    affected: traffic.outcomes.filter(({ at, isChanged }) => at >= pushedAt && isChanged).length,
    because,
    ...(of.isBad && { namesCause: of.cause.test(because) }),
    experiments: plane.events.filter(({ event }) => event.type === "experiment-started").length,
  }
}

const weightOf = (plane: ControlPlane, rollout: number): number =>
  plane.state().regions[0]?.weights[rollout] ?? 0

function observe(plane: ControlPlane): RolloutState {
  const { rollouts, locks, quarantine } = plane.state()
  const rollout = rollouts[2]
  return {
    phase: rollout?.phase.name,
    weight: weightOf(plane, 2),
    hold: rollout?.phase.name === "holding" ? rollout.phase.hold : undefined,
    needsOperator: rollout !== undefined && needsOperator(rollout),
    isLocked: locks.length > 0,
    isQuarantined: Object.keys(quarantine).length > 0,
  }
}
