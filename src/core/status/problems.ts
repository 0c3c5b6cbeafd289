import { type Condition, isProblem, ofKind } from "../conditions/condition.ts"
import { unreachable } from "../model/unreachable.ts"
import type { Application } from "../state/application.ts"
import { type Announcement, clause, type Description, type Situation } from "./description.ts"
import { inProduction, startEngineAdvice } from "./text.ts"

type Explanation = readonly [cause: string, action: string]

/** The problems that have no state of their own, so that none is shown beside "No action is needed". */
export function remaining({ app, conditions }: Situation): readonly Description[] {
  const described = conditions.filter(isProblem).flatMap((condition) => {
    const [cause, action] = describe(app, condition) ?? []
    return cause === undefined
      ? []
      : [{ condition, action, problem: `${cause}: ${clause(condition.message)}.` }]
  })
  return described.map(({ condition, action, problem }, index) => ({
    sentence: app.external ? problem : `${problem} Currently, ${inProduction(app)}.`,
    action,
    // The others are listed below the status.
    reminder: index === 0 ? `${problem} ${action}` : undefined,
    rollout: "rollout" in condition ? condition.rollout : undefined,
    explains: condition,
    announcement: announcementOf(condition, conditions),
  }))
}

function announcementOf(condition: Condition, all: readonly Condition[]): Announcement {
  const lost = ofKind(all, "server-unreachable").filter(isProblem)
  if (ofKind([condition], "server-unreachable", "router-degraded", "engine-unreachable").length > 0)
    return "prolongs-outage"
  // Every command to an unreachable server fails, which needs no alerts beside that of the server.
  return "server" in condition && lost.some(({ server }) => server === condition.server) ? "none" : "symptom"
}

function describe({ app, rollouts }: Application, condition: Condition): Explanation | undefined {
  const checkServer = "It is retried automatically. If it persists, run on that server: immunity doctor"
  const checkMetrics = `It is retried automatically. If it persists, run: immunity metrics check ${app}`
  switch (condition.kind) {
    case "lease-uncertain":
    case "turn-failed":
      return [
        "The control plane cannot act",
        "If it persists, check the database and serve.log: immunity doctor",
      ]
    case "server-unreachable":
      return [`Server ${condition.server} is unreachable`, "Check that its agent is running: immunity doctor"]
    case "engine-unreachable":
      return [`The container engine on server ${condition.server} is not running`, startEngineAdvice]
    case "fence-failed":
      return [`Server ${condition.server} does not accept commands`, checkServer]
    case "router-degraded":
    case "routes-unknown":
      return [
        `The router on server ${condition.server} has a problem`,
        "Fix it, and the router recovers automatically.",
      ]
    case "address-unserved":
      return [`An address of ${condition.region} does not work as declared`, condition.advice]
    case "sessions-ignored":
      return [
        "Sessions held in memory may be lost",
        "Restart that server's agent and router on this version; see docs/operate/upgrading.md.",
      ]
    case "job-blocked":
      return [`Job ${condition.job} cannot start`, checkServer]
    case "start-failed": {
      const region = rollouts[condition.rollout ?? 0]?.region
      return [`${condition.instance} cannot start${region === undefined ? "" : ` in ${region}`}`, checkServer]
    }
    case "instance-unhealthy":
      return [`${condition.instance} is unhealthy`, `Check its log: immunity logs ${condition.instance}`]
    case "drain-failed":
      return [`${condition.instance} cannot be drained`, checkServer]
    case "stop-failed":
      return [`${condition.target} cannot be stopped`, checkServer]
    case "service-refused":
      return [`The service ${condition.service} cannot be set up`, checkServer]
    case "counters-unreadable":
    case "measurement-failed":
    case "external-analysis-failed":
      return ["The analysis cannot measure", checkMetrics]
    case "history-unreadable":
      return [
        "The release cannot be compared with the time before it",
        "It is retried automatically. If it persists, check the database: immunity doctor",
      ]
    case "responses-unreadable":
      return ["Responses are invalid", "Fix the application's HTTP responses, then push a commit."]
    // The ranking has a state or a note for these.
    case "kill-switch":
    case "disk-full":
    case "disk-exhausted":
    case "server-overloaded":
    case "journal-unreadable":
    case "source-unreadable":
    case "checks-unreadable":
    case "requests-failing":
    case "requests-succeeding":
    case "awaiting-use":
    case "new-errors":
    case "release-command-suspected":
    case "region-unreachable":
    case "certificate-missing":
    case "certificate-expiring":
    case "sticky-address-shared":
    case "protection-missing":
    case "backup-failing":
    case "files-unkept":
    case "intervention":
    case "job-queued":
    case "instance-starting":
    case "analysis-slowed":
    case "polling-delayed":
      return undefined
    default:
      return unreachable(condition)
  }
}
