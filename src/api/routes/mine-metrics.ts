import { metricLine } from "../../core/learning/metric-line.ts"
import { type Candidate, mine } from "../../core/learning/mining.ts"
import type { MetricPolicy } from "../../core/model/policy.ts"
import type { Application } from "../../core/state/application.ts"
import { newestRelease } from "../../core/state/newest-release.ts"
import { regionPolicy } from "../../core/state/rollout.ts"
import { episodesOf } from "../../engine/learning/episodes.ts"
import type { Api } from "../api.ts"
import { commands } from "../contract/commands.ts"
import type { MinedView, SuggestedMetric } from "../contract/record-view.ts"
import { ApiError, type ApiParts } from "../parts.ts"
import { suggestedMetrics } from "../views/suggested-metrics.ts"
import { presentState } from "./reads.ts"
import { routeOf } from "./route.ts"

const maxShown = 20
const recentRollouts = 10
const patience = 5 * 60_000

/** Queries each metrics system for all series of past rollouts with a known outcome, and reads stored visits. */
export function mineMetricsRoute(api: Api, parts: ApiParts): void {
  api.route({
    ...routeOf(commands["mine-metrics"]),
    handler: async ({ params: { app } }): Promise<MinedView> => {
      const state = presentState(parts, app)
      const sources = parts.metricsSources()
      const metrics = newestRelease(state)?.policy.metrics ?? []
      // One metric per source is enough: its query shows how instances are labelled.
      const systems = new Map(
        metrics.flatMap((metric) =>
          sources[metric.source.type]?.series && "url" in metric.source ? [[metric.source.url, metric]] : [],
        ),
      )
      const endpoints = await recentSuggestions(parts, state)
      if (systems.size === 0 && endpoints.length === 0)
        throw new ApiError(
          "wrong-phase",
          `${app} has no metrics source that can list series, and its recent rollouts saw no visitors make a write that lacks a metric; add a source of type prometheus`,
        )
      const history = await parts.histories.of(app)
      const events = await parts.journal.read(app, 0)
      const signal = AbortSignal.timeout(patience)
      const found = await Promise.all(
        [...systems].map(async ([url, metric]) => {
          const source = sources[metric.source.type]
          const episodes = source ? await episodesOf(history, events, metric, source, signal) : []
          return { url, metric, episodes }
        }),
      )
      const [first] = found
      const count = (bad: boolean) => first?.episodes.filter((one) => one.bad === bad).length ?? 0
      return {
        bad: count(true),
        good: count(false),
        looked: new Set(
          found.flatMap(({ episodes }) => episodes.flatMap(({ series }) => Object.keys(series))),
        ).size,
        candidates: found
          .flatMap(({ url, metric, episodes }) =>
            mine(episodes)
              .filter(({ evidence }) => evidence > 0)
              .map((candidate) => viewOf(candidate, url, metric)),
          )
          .sort((a, b) => b.evidence - a.evidence)
          .slice(0, maxShown),
        endpoints: [...endpoints],
      }
    },
  })
}

/** The suggestions of the newest rollout that has any. */
async function recentSuggestions(
  { evidence }: ApiParts,
  app: Application,
): Promise<readonly SuggestedMetric[]> {
  const compared = Object.values(app.rollouts).filter((rollout) => regionPolicy(rollout).compare)
  for (const rollout of compared.slice(-recentRollouts).reverse()) {
    const suggested = suggestedMetrics(app, rollout, await evidence.intervals(app.app, rollout.number))
    if (suggested.length > 0) return suggested
  }
  return []
}

const viewOf = (
  candidate: Candidate,
  source: string,
  metric: MetricPolicy,
): MinedView["candidates"][number] => ({
  series: candidate.series,
  source,
  worse: candidate.worse,
  evidence: candidate.evidence,
  found: candidate.found,
  ...(candidate.minute === undefined ? {} : { minute: candidate.minute }),
  wrong: candidate.falseAlarms.wrong,
  line: metricLine(candidate, metric),
})
