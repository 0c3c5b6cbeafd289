import { join } from "node:path"
import { sleep } from "../../src/testing/wait.ts"
import type { Case } from "../incidents/cases.ts"
import { addUnusualTraffic, changeOf, configsOf, startTraffic } from "../incidents/setup.ts"
import { app, port, startControlPlane } from "./control-plane.ts"
import { Repository } from "./repository.ts"
import { decidedAt, outcomeOf, reasonOf, timeOf } from "./rollout.ts"
import type { Result, Settings } from "./row.ts"
import { filesIn } from "./virtual/modules.ts"

/** Deploys the application, then the commit of a case, under traffic and with no operator. */
export async function replayCase(of: Case, settings: Settings): Promise<Result> {
  const { firstFile, file } = configsOf(of, app, port, settings)
  const repository = new Repository()
  const files = filesIn(join(import.meta.dirname, "../incidents", of.app ?? "shop"))
  repository.commit("Open the shop", { ...files, "immunity.yaml": firstFile })
  await using plane = await startControlPlane(
    repository,
    (commit) => ({ files: repository.filesOf(commit), entry: "server.js" }),
    settings,
  )
  const traffic = startTraffic(of, port, settings.rate)
  const first = await outcomeOf(plane, 1)
  if (first !== "succeeded") throw new Error(`the first release ended as ${first}: ${plane.sentence()}`)

  addUnusualTraffic(of, traffic)
  repository.commit(of.name, { "change.js": changeOf(of), "immunity.yaml": file })
  const pushedAt = Date.now()
  const early = await outcomeOf(plane, 2)
  const isRolledBack = (): boolean => plane.state().rollouts[2]?.phase.name === "rolled-back"
  const watchEnd = Date.now() + (early === "succeeded" && of.isBad ? settings.maxWatchMs : 0)
  while (Date.now() < watchEnd && !isRolledBack()) await sleep(1_000)
  const isLate = early === "succeeded" && isRolledBack()

  const from = timeOf(plane, "step-reached") ?? pushedAt
  return {
    outcome: isLate ? "rolled-back" : early,
    ...(isLate && { isLate }),
    seconds: Math.round((decidedAt(plane) - from) / 1_000),
    affected: traffic.outcomes.filter(({ at, isChanged }) => at >= from && isChanged).length,
    because: reasonOf(plane),
  }
}
