import type { Capacity } from "../../core/model/capacity.ts"
import { errorText } from "../../lib/error-text.ts"
import { actorOf } from "../access.ts"
import type { Api } from "../api.ts"
import { commands } from "../contract/commands.ts"
import { reads } from "../contract/reads.ts"
import type { InvitationView, ServerView } from "../contract/views.ts"
import type { Lists } from "../lists.ts"
import { ApiError, type ApiParts } from "../parts.ts"
import { outdated, routerOutdated } from "../views/outdated.ts"
import { routeOf } from "./route.ts"

const patience = 1_500

/** Routes for servers: list, invite, drain and remove. */
export function serverRoutes(api: Api, parts: ApiParts, lists: Lists): void {
  api.route({
    ...routeOf(reads.servers),
    handler: async (): Promise<readonly ServerView[]> => readFleet(parts, lists),
  })
  api.route({
    ...routeOf(commands.invite),
    handler: async (request): Promise<InvitationView> => {
      const { server, minutes = 60 } = request.body
      if (parts.agents.has(server) && !parts.fleet.joined().some((one) => one.server === server))
        throw new ApiError("name-taken", `${server} is this control plane's own server; choose another name`)
      try {
        return parts.fleet.invite(server, actorOf(request), minutes * 60_000)
      } catch (error) {
        throw new ApiError("no-door", errorText(error))
      }
    },
  })
  api.route({
    ...routeOf(commands["drain-server"]),
    handler: async (request) => {
      parts.fleet.drain(knownServer(parts, request.params.server), actorOf(request), request.body.reason)
      return { ok: true }
    },
  })
  api.route({
    ...routeOf(commands["undrain-server"]),
    handler: async ({ params }) => {
      parts.fleet.undrain(knownServer(parts, params.server))
      return { ok: true }
    },
  })
  api.route({
    ...routeOf(commands["remove-server"]),
    handler: async ({ params: { server } }) => {
      if (parts.fleet.remove(server)) return { ok: true }
      throw new ApiError("unknown-server", `no server called ${server.slice(0, 60)} has joined`)
    },
  })
}

function describeCapacity({ instances, memory, cpus }: Capacity): string | undefined {
  const gb = (bytes: number) => `${Math.round(bytes / 1024 ** 2).toLocaleString("en")} MB`
  const amounts = [
    instances && `${instances.free} of ${instances.total} instances`,
    memory && `${gb(memory.free)} of ${gb(memory.total)}`,
    cpus && `${Math.round(cpus.free * 10) / 10} of ${cpus.total} CPUs`,
  ].filter((part) => part !== undefined)
  return amounts.length > 0 ? amounts.join(", ") : undefined
}

function knownServer({ agents }: ApiParts, server: string): string {
  if (agents.has(server)) return server
  throw new ApiError(
    "unknown-server",
    `there is no server ${server.slice(0, 60)}; use one of ${[...agents.keys()].join(", ")}`,
  )
}

/** Queries all servers concurrently. One that times out is reported as unreachable, not as removed. */
export async function readFleet(parts: ApiParts, lists: Lists): Promise<readonly ServerView[]> {
  const all = await lists.all()
  const joined = new Map(parts.fleet.joined().map((one) => [one.server, one]))
  return Promise.all(
    [...parts.agents.values()].map(async (agent): Promise<ServerView> => {
      const { server } = agent
      const known = joined.get(server)
      const seen = await agent.observe([], AbortSignal.timeout(patience)).catch((error: unknown) => ({
        problem: errorText(error),
      }))
      const responses = "instances" in seen
      const routerVersion = responses ? seen.router?.version : undefined
      return {
        server,
        address: known?.address,
        answers: responses,
        problem: responses ? seen.routerProblem : seen.problem,
        version: responses ? seen.version : undefined,
        outdated: responses ? outdated(seen, parts.program, known === undefined) : undefined,
        routerVersion,
        routerOutdated: routerOutdated(routerVersion, parts.program),
        room: responses && seen.capacity ? describeCapacity(seen.capacity) : undefined,
        routes: agent.instancesOnly !== true || (responses && seen.router?.pid !== undefined),
        drained: parts.fleet.drained(server),
        certificateUntil: known?.expiresAt,
        instances: all.flatMap(({ value }) => value.instances.get(server) ?? []),
      }
    }),
  )
}
