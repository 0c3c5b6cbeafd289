import { ofKind } from "../../core/conditions/condition.ts"
import { runJobId } from "../../core/operations/runs.ts"
import { errorText } from "../../lib/error-text.ts"
import { actorOf } from "../access.ts"
import type { Api } from "../api.ts"
import { commands } from "../contract/commands.ts"
import type { SessionView } from "../contract/session.ts"
import { ApiError, type ApiParts } from "../parts.ts"
import { presentState } from "./reads.ts"
import { routeOf } from "./route.ts"

const nothing: SessionView = { output: [], accepted: 0 }

/** Relays a client's requests to the agent. It keeps no state, so any control plane can serve them. */
export function runSessionRoute(api: Api, parts: ApiParts): void {
  api.route({
    ...routeOf(commands["run-session"]),
    handler: async (request): Promise<SessionView> => {
      const { app, id } = request.params
      const run = presentState(parts, app).runs?.find(({ job }) => job === runJobId(app, id))
      if (!run) throw new ApiError("unknown", `${app} has no run ${id}; start one with immunity run`)
      if (run.by !== actorOf(request))
        throw new ApiError("not-allowed", `run ${id} belongs to ${run.by}; start your own with immunity run`)
      if (run.abandoned) return { ...nothing, result: run.result }
      try {
        const response = await parts.agents
          .get(run.server)
          ?.session?.(run.job, request.body, AbortSignal.timeout(10_000))
        const blocked = ofKind(parts.engine.conditions(app), "job-blocked").find(({ job }) => job === run.job)
        return response ?? { ...nothing, waiting: blocked?.message }
      } catch (error) {
        return { ...nothing, waiting: `server ${run.server}: ${errorText(error)}` }
      }
    },
  })
}
