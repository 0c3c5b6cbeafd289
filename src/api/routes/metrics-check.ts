import type { CommitId } from "../../core/model/ids.ts"
import type { Policy } from "../../core/model/policy.ts"
import type { Application } from "../../core/state/application.ts"
import { newestPolicy } from "../../core/state/newest-policy.ts"
import { checkMetrics } from "../../engine/analysis/metrics-check.ts"
import type { Api } from "../api.ts"
import { commands } from "../contract/commands.ts"
import type { MetricsCheckView } from "../contract/views.ts"
import { ApiError, type ApiParts } from "../parts.ts"
import { metricsCheckView } from "../views/metrics-check.ts"
import { presentState } from "./reads.ts"
import { routeOf } from "./route.ts"

/** Queries every metric once. Read-only, but requires the token because it puts load on the sources. */
export function metricsCheckRoute(api: Api, parts: ApiParts): void {
  api.route({
    ...routeOf(commands["check-metrics"]),
    handler: async ({ params: { app }, body: { yaml } }): Promise<MetricsCheckView> => {
      const state = presentState(parts, app)
      if (parts.engine.follows(app))
        throw new ApiError(
          "not-leader",
          "another control plane manages this application and receives its pushed metrics; run the check there",
        )
      const { policy, commit } = yaml === undefined ? newestOf(state) : await given(parts, app, yaml)
      const readings = await checkMetrics({ ...parts, sources: parts.metricsSources() }, state, policy)
      return metricsCheckView(app, commit, readings)
    },
  })
}

type CheckRequest = { readonly policy: Policy; readonly commit?: CommitId }

function newestOf(state: Application): CheckRequest {
  const newest = newestPolicy(state)
  if (newest) return newest
  throw new ApiError(
    "wrong-phase",
    `${state.app} has no commit with a valid immunity.yaml yet; see: immunity status ${state.app}`,
  )
}

async function given(
  { engine, policies, readPolicy }: ApiParts,
  app: string,
  yaml: string,
): Promise<CheckRequest> {
  const read = readPolicy(yaml, await policies.get(app), engine.names.of(app), undefined, "unread")
  if ("policy" in read) return read
  throw new ApiError("bad-request", read.problems.join("\n"))
}
