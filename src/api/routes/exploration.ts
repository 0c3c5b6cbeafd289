import { sumOf } from "../../core/model/counts.ts"
import { explorationOf } from "../../core/releases/exploration.ts"
import { coversEndpoint } from "../../core/responses/accepted.ts"
import { responses } from "../../core/responses/outcomes.ts"
import { count } from "../../core/responses/rules.ts"
import type { Application } from "../../core/state/application.ts"
import { productionRegions } from "../../core/state/places.ts"
import type { Rollout } from "../../core/state/rollout.ts"
import { explorationFilePattern, imageTypeOf, reportFile } from "../../ports/explorer.ts"
import type { Api } from "../api.ts"
import { reads } from "../contract/reads.ts"
import type { ExplorationDetails, ExplorationReport } from "../contract/views.ts"
import { ApiError, type ApiParts } from "../parts.ts"
import { readRollout, stateOf } from "./reads.ts"
import { routeOf } from "./route.ts"

const maxUnreached = 50

export function explorationRoutes(api: Api, parts: ApiParts): void {
  const rolloutOf = async (
    app: string,
    n: string,
  ): Promise<{ readonly state: Application; readonly rollout: Rollout }> => {
    const state = stateOf(parts, app)
    const rollout = state.rollouts[Number(n)]
    return rollout ? { state, rollout } : readRollout(parts, app, n)
  }
  api.route({
    ...routeOf(reads.exploration),
    handler: async ({ params }) => {
      const { state, rollout } = await rolloutOf(params.app, params.n)
      return readExploration(parts, state, rollout)
    },
  })
  api.route({
    ...routeOf(reads.screenshot),
    handler: async ({ params, query: { name = "" } }, reply) => {
      const { state, rollout } = await rolloutOf(params.app, params.n)
      const isScreenshot = name !== reportFile && new RegExp(explorationFilePattern).test(name)
      const image = isScreenshot ? await readFile(parts, state, rollout, name) : undefined
      if (!image)
        throw new ApiError(
          "not-found",
          "there is no such screenshot; use a name from the exploration's report",
        )
      return reply.type(imageTypeOf(name)).header("cache-control", "private, max-age=3600").send(image)
    },
  })
}

export async function readExploration(
  parts: ApiParts,
  app: Application,
  rollout: Rollout,
): Promise<ExplorationDetails> {
  const file = await readFile(parts, app, rollout, reportFile)
  if (!file) return { unreached: [] }
  const report: ExplorationReport = JSON.parse(file.toString())
  const records = await Promise.all(
    productionRegions(app).map(({ name }) => parts.traffic.readUsage(app.app, name)),
  )
  const used = Map.groupBy(
    records.flatMap((record) => Object.entries(record?.endpoints ?? {})),
    ([endpoint]) => endpoint,
  )
  // The explorer does not tell apart the operations of one path.
  const isReached = (endpoint: string): boolean =>
    report.requests.some((request) => coversEndpoint(endpoint.split("#")[0] ?? "", request))
  const unreached = [...used]
    .filter(([endpoint]) => /^[A-Z]+ \//.test(endpoint) && !/[/.]\*/.test(endpoint) && !isReached(endpoint))
    .map(([endpoint, same]) => ({
      endpoint,
      uses: sumOf(same, ([, { counts }]) => count(counts, responses)),
    }))
    .sort((a, b) => b.uses - a.uses)
  return { report, unreached: unreached.slice(0, maxUnreached).map(({ endpoint }) => endpoint) }
}

async function readFile(
  parts: ApiParts,
  app: Application,
  rollout: Rollout,
  name: string,
): Promise<Buffer | undefined> {
  const { job, result } = explorationOf(app, rollout) ?? {}
  if (!job || result?.kind !== "explored") return undefined
  const file = await parts.agents
    .get(job.server)
    ?.explorationFile?.(app.app, job.id, name, AbortSignal.timeout(3_000))
    .catch(() => undefined)
  return file?.base64 === undefined ? undefined : Buffer.from(file.base64, "base64")
}
