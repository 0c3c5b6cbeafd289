import type { FastifyRequest } from "fastify"
import { deploymentBlocker } from "../../core/external/analyses.ts"
import { lockedAnalysis } from "../../core/external/rollback.ts"
import type { Instant } from "../../core/model/time.ts"
import type { Application } from "../../core/state/application.ts"
import type { Api } from "../api.ts"
import { commands } from "../contract/commands.ts"
import { ApiError, type ApiParts } from "../parts.ts"
import { presentState } from "./reads.ts"
import { routeOf } from "./route.ts"
import { submit } from "./submit.ts"

/** Responds from the recorded state without waiting. A refusal is 409, which Flagger does not retry. */
export function flaggerRoute(api: Api, parts: ApiParts): void {
  api.route({
    ...routeOf(commands.flagger),
    onRequest: async (request) => tokenFromPassword(request),
    handler: async (request) => {
      const { app, id: type } = request.params
      const { checksum: release, metadata: { canary = "", baseline = "" } = {} } = request.body
      const [state, now] = [presentState(parts, app), parts.clock.now()]
      if (type === "pre-rollout" && !(state.external && deploymentBlocker(state, now)))
        return submit(parts, request, app, { type: "start-analysis", release, canary, baseline })
      const refusal = refusalOf(state, type, release, now)
      if (refusal !== undefined) throw new ApiError("wrong-phase", refusal)
      return { ok: true, version: parts.engine.version(app) }
    },
  })
}

/** Flagger cannot set headers, but sends the credentials in a URL as Basic authentication. */
function tokenFromPassword({ headers }: Pick<FastifyRequest, "headers">): void {
  const [, encoded = ""] = /^Basic (\S+)$/.exec(headers.authorization ?? "") ?? []
  const [, password] = Buffer.from(encoded, "base64").toString().split(":")
  if (password) headers.authorization = `Bearer ${password}`
}

function refusalOf(app: Application, type: string, release: string, now: Instant): string | undefined {
  const analysis = app.external?.analyses.find((one) => one.release === release)
  const blocked = deploymentBlocker(app, now)?.because
  const isDryRun = app.external?.mode === "dry-run"
  const status = analysis
    ? (analysis.decision?.because ?? "the analysis is running")
    : `${release} has no analysis; add the pre-rollout webhook`
  // Unlocking a failed release without rolling it back accepts it.
  const isAcceptable =
    isDryRun || analysis?.outcome === "pass" || (analysis?.outcome === "fail" && !analysis.rollback)
  switch (type) {
    // A refusal would be a failed check. Flagger repeats this call while `confirm-traffic-increase` holds it at 0.
    case "pre-rollout":
      return undefined
    case "confirm-rollout":
    case "confirm-traffic-increase":
      return blocked
    case "rollout":
      return isAcceptable || (analysis && !analysis.outcome) ? undefined : status
    case "confirm-promotion":
      return blocked ?? (isAcceptable ? undefined : status)
    case "rollback":
      return analysis?.rollback && analysis === lockedAnalysis(app) ? undefined : "no rollback is requested"
    default:
      throw new ApiError(
        "not-found",
        `unknown webhook type ${type.slice(0, 40)}; see deploy/connections/flagger.yaml`,
      )
  }
}
