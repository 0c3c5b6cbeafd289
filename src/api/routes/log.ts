import type { FastifyRequest } from "fastify"
import { Type } from "typebox"
import { serviceId } from "../../core/model/services.ts"
import type { Recorded } from "../../core/state/events.ts"
import type { LogChunk } from "../../ports/agent.ts"
import { permit } from "../access.ts"
import { check } from "../check.ts"
import { ApiError, type ApiParts } from "../parts.ts"

const Query = Type.Record(Type.String(), Type.String())

/** Reads part of a job's or an instance's log. The same ID decides who may read and what is read. */
export async function readLog(parts: ApiParts, request: FastifyRequest): Promise<LogChunk> {
  const { job, instance, from = "0" } = check(Query, request.query)
  const id = job || instance
  const possible = possibleOwners(parts, id ?? "")
  const recorded = possible.length > 1 ? await recordedOwners(parts, id ?? "") : []
  const owners = recorded.length > 0 ? recorded : possible
  if (owners.length === 0) permit(request, parts, "look", undefined)
  for (const app of owners) permit(request, parts, "look", app)
  if (!id) throw new ApiError("bad-request", "specify a log with ?job=… or ?instance=…")
  for (const agent of parts.agents.values()) {
    const chunk = await agent
      .log(job ? { job: id } : { instance: id }, Number(from), 65_536, AbortSignal.timeout(5_000))
      .catch(() => undefined)
    if (chunk) return chunk
  }
  throw new ApiError("unknown-log", "no reachable server has this log; check the ID and immunity servers")
}

/** Every application whose name the ID begins with, as `papi-web-r1-1` does with two. */
export const possibleOwners = ({ engine }: ApiParts, id: string): readonly string[] =>
  engine.apps().filter((app) => id.startsWith(`${app}-`) || id.startsWith(`${app}.`))

/**
 * Those that have an instance, a job or a service with the ID. The region `billing-live` of `shop` and the region `live` of `shop-billing` give
 * their instances the same IDs.
 */
export async function recordedOwners(parts: ApiParts, id: string): Promise<readonly string[]> {
  const apps = possibleOwners(parts, id)
  const journals = await Promise.all(apps.map((app) => parts.journal.read(app, 0)))
  const uses = ({ event }: Recorded): boolean =>
    ("instance" in event && event.instance === id) ||
    ("job" in event && (typeof event.job === "object" ? event.job.id : event.job) === id)
  const hasService = (app: string): boolean =>
    parts.engine.state(app)?.services?.some((one) => serviceId(app, one) === id) ?? false
  return apps.filter((app, at) => journals[at]?.some(uses) || hasService(app))
}
