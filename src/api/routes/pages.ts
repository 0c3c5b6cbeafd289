import type { FastifyRequest } from "fastify"
import { Type } from "typebox"
import { isWildcard } from "../../lib/wildcard-host.ts"
import type { Api } from "../api.ts"
import { check } from "../check.ts"
import type { PathParameters } from "../contract/definition.ts"
import type { PageData, PageName } from "../contract/pages.ts"
import { changesReader } from "../dashboard/changes.ts"
import { analysisTable } from "../dashboard/external-analysis.ts"
import { funnelView } from "../dashboard/funnel.ts"
import { readLogsView } from "../dashboard/logs.ts"
import { progressOf } from "../dashboard/progress.ts"
import { releaseHistory } from "../dashboard/releases.ts"
import { signalTable } from "../dashboard/signals.ts"
import { trafficView } from "../dashboard/traffic.ts"
import type { Lists } from "../lists.ts"
import { ApiError, type ApiParts } from "../parts.ts"
import { maySee } from "../private-reading.ts"
import { problems } from "../problems.ts"
import { showPage } from "../show-page.ts"
import { configurationView } from "../views/configuration-view.ts"
import { suggestedMetrics } from "../views/suggested-metrics.ts"
import { readErrors } from "./errors.ts"
import { readExploration } from "./exploration.ts"
import { readLastLines } from "./log-end.ts"
import {
  listApps,
  readApp,
  readEvidence,
  readRollout,
  readRouting,
  readServers,
  readTimeline,
  stateOf,
} from "./reads.ts"
import { readRecord } from "./record.ts"
import { readReplay } from "./replay.ts"
import { readFleet } from "./servers.ts"

type PageRoute = { Params: PathParameters; Querystring: Readonly<Record<string, string>> }

const Query = Type.Record(Type.String(), Type.String())
const pageSize = "50"

/** The dashboard's pages, which are rendered on the server. */
export function pageRoutes(api: Api, parts: ApiParts, lists: Lists): void {
  const readChanges = changesReader(parts.source)
  const page = <Name extends PageName>(
    name: Name,
    path: string,
    read: (params: PathParameters, request: FastifyRequest<PageRoute>) => Promise<PageData[Name]>,
  ): void => {
    api.get<PageRoute>(path, async (request, reply) => {
      check(Query, request.query)
      const { app, n } = request.params
      // Locks and the metric record link to the analysis of an external deployment by its number.
      if (name === "rollout" && parts.engine.state(app)?.external)
        return reply.redirect(`/a/${app}?analysis=${Number(n)}#analysis-${Number(n)}`)
      return showPage(parts, request, reply, name, await read(request.params, request))
    })
  }

  page("apps", "/", async (_, request) => {
    const { after, q = "" } = request.query
    const query = { limit: pageSize, q: q.trim().toLowerCase(), ...(after ? { after } : {}) }
    return { ...(await listApps(parts, lists, query, (app) => maySee(request, parts, app))), q }
  })
  page("app", "/a/:app", async ({ app }, { query, hostname }) => ({
    app: readApp(parts, app),
    urls: liveUrls(parts, app, hostname),
    releases: releaseHistory(stateOf(parts, app), parts.clock.now()),
    traffic: trafficView(stateOf(parts, app), await parts.traffic.read(app), query.region),
    shownAnalysis: await readAnalysis(parts, app, Number(query.analysis)),
  }))
  page("rollout", "/a/:app/r/:n", async ({ app, n }, { onDomain }) => {
    const { view, state, rollout, events, intervals } = await readRollout(parts, app, n)
    const [current, progress] = [
      readApp(parts, app),
      progressOf(stateOf(parts, app), rollout, events, parts.engine.conditions(app)),
    ]
    const [errors, log, changes, exploration] = await Promise.all([
      readErrors(parts, app, rollout.number, events),
      readLastLines(parts, rollout.number, events),
      readChanges(state, rollout),
      readExploration(parts, state, rollout),
    ])
    const url = `${onDomain?.origin ?? parts.publicUrl?.() ?? ""}/a/${view.app}/r/${rollout.number}`
    return {
      app: current,
      rollout: view,
      signals: signalTable(rollout, intervals),
      funnel: funnelView(rollout, intervals),
      suggestedMetrics: suggestedMetrics(stateOf(parts, app), rollout, intervals),
      progress,
      errors,
      log,
      changes,
      exploration,
      url,
    }
  })
  page("logs", "/a/:app/logs", async ({ app }, { query }) => ({
    app: parts.engine.names.present(app),
    logs: await readLogsView(parts, app, query),
  }))
  page("configuration", "/a/:app/configuration", async ({ app }) => ({
    app: readApp(parts, app),
    configuration: configurationView(stateOf(parts, app), parts.sealer),
  }))
  page("settings", "/a/:app/settings", async ({ app }) => ({ app: readApp(parts, app) }))
  page("timeline", "/a/:app/timeline", async ({ app }) => ({
    app: readApp(parts, app),
    timeline: await readTimeline(parts, app, 300),
  }))
  page("record", "/a/:app/record", async ({ app }) => ({ record: await readRecord(parts, app) }))
  page("servers", "/a/:app/servers", async ({ app }, request) => ({
    app: readApp(parts, app),
    instances: readServers(parts, app),
    servers: maySee(request, parts) ? await readFleet(parts, lists) : [],
  }))
  page("replay", "/a/:app/r/:n/replay", async ({ app, n }) => ({
    app: parts.engine.names.present(app),
    n,
    replay: await readReplay(parts, app, Number(n)),
  }))
  page("evidence", "/e/:hash", async ({ hash }, request) => ({
    hash,
    evidence: await readEvidence(parts, request, hash),
  }))
  page("problems", "/docs/problems", async () => ({
    problems: Object.entries(problems).map(([code, description]) => ({ code, ...description })),
  }))
  api.get<{ Params: { name: string } }>("/assets/:name", async (request, reply) => {
    const asset = parts.pages.asset(request.params.name)
    if (!asset) throw new ApiError("not-found", "there is no such file")
    return reply.type(asset.type).header("cache-control", "no-cache").send(asset.body)
  })
}

async function readAnalysis(
  parts: ApiParts,
  app: string,
  number: number,
): Promise<PageData["app"]["shownAnalysis"]> {
  const { analyses = [] } = stateOf(parts, app).external ?? {}
  const shown = analyses.find((one) => one.number === number) ?? analyses[0]
  return (
    shown && {
      number: shown.number,
      signals: analysisTable(shown, await parts.evidence.intervals(app, shown.number)),
    }
  )
}

/** The router redirects to HTTPS where it has a certificate. A wildcard address is reached at the dashboard's host. */
function liveUrls(parts: ApiParts, app: string, hostname: string): ReadonlyMap<string, string> {
  return new Map(
    readRouting(parts, app).flatMap(({ region, hosts, listen }) => {
      const url = URL.parse(
        `http://${hosts?.find((host) => !isWildcard(host)) ?? listen.replace(/^(0\.0\.0\.0|\[::\])?(?=:\d+$)/, () => hostname)}`,
      )
      return url && url.port !== "0" ? [[region, url.origin] as const] : []
    }),
  )
}
