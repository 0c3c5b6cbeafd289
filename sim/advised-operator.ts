import { isIrreversible } from "../src/core/releases/data-barrier.ts"
import type { Application } from "../src/core/state/application.ts"
import type { Command } from "../src/core/state/input.ts"
import { keepsCommit } from "../src/core/state/places.ts"
import { proposedStop } from "../src/core/state/proposal.ts"
import type { Rollout } from "../src/core/state/rollout.ts"
import { statusOf } from "../src/core/status/status.ts"
import type { Cluster } from "./cluster.ts"
import { acceptance } from "./data-operators.ts"
import { epoch } from "./policy.ts"
import type { Scenario } from "./scenario.ts"

const reason = "the status says so"

/** The same world, in which the operators push a fix after the last fault, and then know only the status. */
export const withAdvisedOperator = (scenario: Scenario): Scenario => ({
  ...scenario,
  followsAdvice: true,
  apps: scenario.apps.map((app) => ({
    ...app,
    releases: [
      ...app.releases,
      { at: 0, nature: "good", irreversible: false, service: app.releases.at(-1)?.service, isFix: true },
    ],
  })),
})

/** The first command in the status that a careful operator would run to get the newest commit live. */
export function advisedCommand(cluster: Cluster, state: Application): Command | undefined {
  const conditions = cluster.planes.at(-1)?.engine?.conditions(state.app) ?? []
  const { action } = statusOf({ app: state, conditions, at: epoch + cluster.timeline.now })
  return [...action.matchAll(/immunity ([^.,;`]+)/g)]
    .flatMap(([, line = ""]) => parse(line, state) ?? [])
    .find((command) => isCareful(cluster, state, command))
}

function parse(line: string, state: Application): Command | undefined {
  const rollout = state.rollouts[Number(/#(\d+)/.exec(line)?.[1])]
  const region = /--region (\S+)/.exec(line)?.[1]
  const [verb, second, , fourth = ""] = line.split(" ")
  if (verb === "lock" && second === "release")
    return { type: "unlock", lock: Number(fourth), reason, preventive: reason }
  if (verb === "maintenance" && second === "off") return { type: "end-maintenance", region, reason }
  if (verb === "app" && second === "add")
    return { type: "add-app", source: { url: state.app, branch: "main" } }
  if (verb === "services" && second === "apply" && region)
    return { type: "apply-service", region, name: fourth, reason }
  if (verb === "resume") return { type: "resume", rollout: rollout?.number, reason }
  if (verb === "deploy" && !line.includes("--")) return { type: "deploy", commit: undefined, reason }
  if (!rollout) return undefined
  if (verb === "approve") return { type: "approve", rollout: rollout.number, reason, bound: {} }
  if (verb === "accept") return acceptance(state, rollout)
  return verb === "rollback" || verb === "retry" ? { type: verb, rollout: rollout.number, reason } : undefined
}

/** They give a bad release no more users, and roll back neither a good release nor an irreversible one. */
function isCareful({ source }: Cluster, state: Application, command: Command): boolean {
  const rollout: Rollout | undefined = "rollout" in command ? state.rollouts[command.rollout ?? 0] : undefined
  if (!rollout) return true
  const isGood = source.natureOf(rollout.release) === "good"
  const proposed = proposedStop(rollout)?.action
  if (command.type === "rollback" || (command.type === "approve" && proposed === "rollback"))
    return (
      !isGood && rollout.phase.name === "holding" && !(rollout.hadTraffic && isIrreversible(state, rollout))
    )
  if (command.type === "approve" && proposed === "halt") return !isGood
  // A configuration change of the serving commit gives that commit no more users.
  if (command.type === "approve" && keepsCommit(state, rollout) && rollout.phase.name === "queued")
    return true
  // Dismissing a report about a live release moves no traffic.
  return isGood || (command.type === "resume" && rollout.phase.name === "succeeded")
}
