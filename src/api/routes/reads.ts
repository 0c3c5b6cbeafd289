import { Readable } from "node:stream"
import type { FastifyRequest } from "fastify"
import { shortCommit } from "../../core/model/ids.ts"
import { defaultRouter } from "../../core/model/routers.ts"
import { isGone, refusedAsRemoved } from "../../core/operations/remove.ts"
import type { Application } from "../../core/state/application.ts"
import { routeName } from "../../core/state/input.ts"
import { placesOf } from "../../core/state/places.ts"
import type { Rollout } from "../../core/state/rollout.ts"
import { needsAttention } from "../../core/status/status.ts"
import type { Interval } from "../../ports/evidence.ts"
import type { StoredEvent } from "../../ports/journal.ts"
import { encodeEvent } from "../../protocol/legacy/stored-names.ts"
import { permit } from "../access.ts"
import type { Api } from "../api.ts"
import type { ConfigurationView } from "../contract/configuration.ts"
import { reads } from "../contract/reads.ts"
import type {
  AppSummary,
  AppView,
  InstanceView,
  RolloutView,
  RouteView,
  TimelineEntry,
} from "../contract/views.ts"
import type { Lists } from "../lists.ts"
import { listedTone } from "../lists.ts"
import { ApiError, type ApiParts } from "../parts.ts"
import { stateWithRollout } from "../past-state.ts"
import { maySee } from "../private-reading.ts"
import { appSummary, appView } from "../views/app-view.ts"
import { backupView } from "../views/backup-view.ts"
import { configurationView } from "../views/configuration-view.ts"
import { protectionViews } from "../views/protection-view.ts"
import { rollbackPlan } from "../views/rollback-plan.ts"
import { entryOf, rolloutView } from "../views/rollout-view.ts"
import { snapshotsView } from "../views/snapshots.ts"
import { statusView } from "../views/status-view.ts"
import { warningsIn } from "../views/warnings.ts"
import { readAccessLog } from "./access-log.ts"
import { readLog } from "./log.ts"
import { routeOf } from "./route.ts"
import { readSchedules } from "./schedules.ts"

export function readRoutes(api: Api, parts: ApiParts, lists: Lists): void {
  api.route({
    ...routeOf(reads.health),
    handler: async (_, reply) => {
      const health = await parts.health()
      const publiclyReadable = parts.exposure?.isUnprotected() || undefined
      const dashboard = parts.domain?.status()
      return reply
        .code(health.ok ? 200 : 503)
        .send({ ...health, version: parts.program, publiclyReadable, dashboard })
    },
  })
  api.route({
    ...routeOf(reads.metrics),
    handler: async (_, reply) => reply.type("text/plain; version=0.0.4").send(await parts.metrics()),
  })
  api.route({
    ...routeOf(reads.apps),
    handler: async (request, reply): Promise<readonly AppSummary[]> => {
      const { query } = request
      const { apps, next } = await listApps(parts, lists, query, (app) => maySee(request, parts, app))
      if (next !== undefined)
        reply.header("link", `</v1/apps?${new URLSearchParams({ ...query, after: next })}>; rel="next"`)
      return apps
    },
  })
  api.route({
    ...routeOf(reads.app),
    handler: async ({ params }, reply): Promise<AppView> => {
      presentState(parts, params.app)
      const view = readApp(parts, params.app)
      reply.header("etag", `"${view.version}"`)
      return view
    },
  })
  api.route({ ...routeOf(reads.instances), handler: async ({ params }) => readServers(parts, params.app) })
  api.route({ ...routeOf(reads.routes), handler: async ({ params }) => readRouting(parts, params.app) })
  api.route({
    ...routeOf(reads.configuration),
    handler: async ({ params }): Promise<ConfigurationView> =>
      configurationView(stateOf(parts, params.app), parts.sealer),
  })
  api.route({
    ...routeOf(reads["rollback-plan"]),
    handler: async ({ params, query: { to, keepConfig } }) => {
      const command = {
        type: "rollback-app",
        to: to?.slice(0, 80),
        keepConfig: keepConfig === "true",
        reason: "plan",
      } as const
      const plan = rollbackPlan(presentState(parts, params.app), command, parts.clock.now())
      // A 403 would say that the caller may not read the plan.
      if ("code" in plan)
        throw new ApiError(plan.code === "not-allowed" ? "wrong-phase" : plan.code, plan.message)
      return plan
    },
  })
  api.route({
    ...routeOf(reads.schedules),
    handler: async ({ params }) => readSchedules(parts, presentState(parts, params.app)),
  })
  api.route({
    ...routeOf(reads.snapshots),
    handler: async ({ params }) => snapshotsView(presentState(parts, params.app), parts.clock.now()),
  })
  api.route({
    ...routeOf(reads.timeline),
    handler: async ({ params, query }) => readTimeline(parts, params.app, sizeOf(query.limit, 100)),
  })
  api.route({
    ...routeOf(reads.journal),
    handler: async ({ params }, reply) => {
      stateOf(parts, params.app)
      return reply.type(reads.journal.type).send(Readable.from(storedEvents(parts, params.app)))
    },
  })
  api.route({
    ...routeOf(reads.rollout),
    handler: async ({ params }) => (await readRollout(parts, params.app, params.n)).view,
  })
  api.route({
    ...routeOf(reads.evidence),
    handler: async (request) => readEvidence(parts, request, request.params.hash),
  })
  api.route({
    ...routeOf(reads["access-log"]),
    handler: async ({ params, query }) => readAccessLog(parts, stateOf(parts, params.app), query.from),
  })
  api.route({ ...routeOf(reads.log), handler: async (request) => readLog(parts, request) })
}

async function* storedEvents({ journal }: ApiParts, app: string): AsyncGenerator<string> {
  for (let after = 0; ; ) {
    const events = await journal.feed(after, 1_000, app)
    const last = events.at(-1)
    if (!last) return
    yield events
      .map((stored) => `${JSON.stringify({ ...stored, event: encodeEvent(stored.event) })}\n`)
      .join("")
    after = last.sequence
  }
}

/** `after`: the end of the previous page; `q`: part of a name. All values are text, as in a query string. */
export type ListQuery = { readonly after?: string; readonly limit?: string; readonly q?: string }

export type AppList = {
  readonly apps: readonly AppSummary[]
  /** The start of the next page; absent on the last one. */
  readonly next: string | undefined
  /** The number of matches on all pages. */
  readonly total: number
  readonly asking: number
}

const toneOrder = { bad: 0, wait: 1, busy: 2, none: 3, ok: 4 } as const
const maxOnPage = 1_000

/**
 * Sorts applications that need attention first, then active ones, then by name. Paginated if a limit is
 * given.
 */
export async function listApps(
  { engine, clock }: Pick<ApiParts, "engine" | "clock">,
  lists: Lists,
  { after, limit, q = "" }: ListQuery = {},
  maySee: (app: string) => boolean = () => true,
): Promise<AppList> {
  const found = (await lists.all())
    .filter(
      ({ app, value }) => engine.names.of(app).some((name) => name.includes(q)) && !value.gone && maySee(app),
    )
    .map(({ app, value }) => {
      const tone = listedTone({ engine, clock }, app, value)
      return { place: `${toneOrder[tone]}${engine.names.present(app)}`, tone, app }
    })
  found.sort((a, b) => (a.place < b.place ? -1 : 1))
  const first = after === undefined ? 0 : found.findIndex(({ place }) => place > after)
  const size = sizeOf(limit, found.length)
  const page = first < 0 ? [] : found.slice(first, first + size)
  return {
    apps: page.flatMap(({ app }) => {
      const state = engine.state(app)
      return state ? [appSummary(state, engine.conditions(app), clock.now())] : []
    }),
    next: first >= 0 && first + size < found.length ? page.at(-1)?.place : undefined,
    total: found.length,
    asking: found.filter(({ tone }) => needsAttention(tone)).length,
  }
}

/** The number of entries on a page. Throws ApiError where `limit` is not a valid number. */
function sizeOf(limit: string | undefined, usual: number): number {
  if (limit === undefined) return usual
  if (!/^[1-9]\d{0,8}$/.test(limit))
    throw new ApiError(
      "bad-request",
      `limit must be a whole number from 1 to ${maxOnPage}, not ${JSON.stringify(limit.slice(0, 40))}`,
    )
  return Math.min(Number(limit), maxOnPage)
}

export function stateOf(parts: ApiParts, app: string): Application {
  const state = parts.engine.state(app)
  if (!state)
    throw new ApiError("unknown-app", `there is no application ${app}; add it with: immunity app add URL`)
  return state
}

/** The history of a removed application has an address of its own. */
export function presentState(parts: ApiParts, app: string): Application {
  const state = stateOf(parts, app)
  const refused = isGone(state) ? refusedAsRemoved(state) : undefined
  if (refused)
    throw new ApiError(
      refused.code,
      `${refused.message}. Its history is at /a/${app}/timeline and /v1/apps/${app}/timeline`,
    )
  return state
}

export function readApp(parts: ApiParts, app: string): AppView {
  const { engine, clock } = parts
  const state = stateOf(parts, app)
  const view = appView(state, engine.version(app), engine.conditions(app), clock.now())
  const protection = protectionViews(state, engine.protection(app), clock.now())
  return {
    ...view,
    backup: backupView(state, engine.cluster(app), clock.now()),
    warnings: [...warningsIn(engine.cluster(app))],
    ...(protection.length > 0 && { protection }),
  }
}

/** A rollout's view and its sources. `state` is the last one that contains the rollout. */
type LoadedRollout = {
  readonly view: RolloutView
  readonly state: Application
  readonly rollout: Rollout
  readonly events: readonly StoredEvent[]
  readonly intervals: readonly Interval[]
}

export async function readRollout(parts: ApiParts, app: string, n: string): Promise<LoadedRollout> {
  const state = stateOf(parts, app)
  const number = Number(n)
  const isPast = state.rollouts[number] === undefined
  const unknown = () => new ApiError("unknown-rollout", `${app} has no rollout ${n}`)
  if (isPast && !(number >= 1 && number < state.nextRollout)) throw unknown()
  const events = await parts.journal.read(app, 0)
  // Old rollouts are in the journal alone; no action applies to them.
  const then = isPast ? stateWithRollout(app, events, number) : state
  const rollout = then?.rollouts[number]
  if (!rollout) throw unknown()
  const [intervals, before] = await Promise.all([
    parts.evidence.intervals(app, rollout.number),
    rollout.from === undefined ? [] : parts.evidence.intervals(app, rollout.from),
  ])
  const [at, conditions] = [parts.clock.now(), parts.engine.conditions(app)]
  const view = rolloutView(then, rollout, events, intervals, before, at, conditions)
  return {
    view: isPast
      ? {
          ...view,
          status: statusView({ app: state, conditions, at }),
          actions: [],
          suggested: [],
          consequences: {},
        }
      : view,
    state: then,
    rollout,
    events,
    intervals,
  }
}

export async function readTimeline(
  parts: ApiParts,
  app: string,
  limit: number,
): Promise<readonly TimelineEntry[]> {
  stateOf(parts, app)
  const events = await parts.journal.read(app, 0)
  return events.slice(-limit).map(entryOf).reverse()
}

export async function readEvidence(parts: ApiParts, request: FastifyRequest, hash: string): Promise<unknown> {
  const found = /^[0-9a-f]{64}$/.test(hash) ? await parts.evidence.get(hash) : undefined
  if (found === undefined)
    throw new ApiError("unknown-evidence", "no evidence is stored under this hash; it may have expired")
  permit(request, parts, "look", (found as { readonly app?: string }).app)
  return found
}

export function readServers(parts: ApiParts, app: string): readonly InstanceView[] {
  const state = stateOf(parts, app)
  const seen = new Map(
    [...(parts.engine.cluster(app)?.servers.values() ?? [])].flatMap((server) =>
      server.instances.map((instance) => [instance.id, instance] as const),
    ),
  )
  const refusing = new Set(
    [...(parts.engine.cluster(app)?.servers.values() ?? [])].flatMap(({ router }) => router?.refusing ?? []),
  )
  return placesOf(state).flatMap((region) =>
    Object.values(region.instances).map(
      (instance): InstanceView => ({
        id: instance.id,
        region: region.name,
        server: instance.server,
        commit: shortCommit(instance.release),
        rollout: instance.pool,
        state: instance.state,
        address: instance.address,
        process: instance.process,
        weight: instance.process ? 0 : (region.weights[instance.pool] ?? 0),
        since: instance.requestedAt,
        memory: seen.get(instance.id)?.memory,
        refusing: refusing.has(instance.id) || undefined,
        kept: (region.kept.includes(instance.pool) && !instance.retired) || undefined,
        modified: (seen.get(instance.id)?.differences ?? []).map(({ path, what }) => `${path} ${what}`),
        leaving: instance.retired?.because ?? instance.condemned,
      }),
    ),
  )
}

/** The routes of regions, without those of previews. */
export function readRouting(parts: ApiParts, app: string): readonly RouteView[] {
  const { regions } = stateOf(parts, app)
  const servers = [...(parts.engine.cluster(app)?.servers.values() ?? [])]
  const primaries = servers.filter(({ server }) => !parts.agents.get(server)?.instancesOnly)
  return primaries.flatMap(({ router }) =>
    (router?.apps[app]?.routes ?? []).flatMap((route): readonly RouteView[] => {
      const region = regions.find(({ name }) => routeName(app, name) === route.route)
      if (!region) return []
      const { router: carriedBy = defaultRouter, mirror: _, skew: _skew, first, ...fields } = route
      const { hosts, redirects, paths, passwordHash, ...rest } = fields
      const listen = router?.listeners[route.route] ?? route.listen
      const pools = route.pools.map((pool) => ({ ...pool, instances: [...pool.instances] }))
      const listed = first && { keys: [...first.keys], pool: first.pool }
      return [
        {
          ...rest,
          hosts: hosts && [...hosts],
          redirects: redirects && [...redirects],
          paths: paths?.map(({ prefix, to }) => ({ prefix, to })),
          hasPassword: passwordHash === undefined ? undefined : true,
          first: listed,
          pools,
          region: region.name,
          router: carriedBy,
          listen,
        },
      ]
    }),
  )
}
