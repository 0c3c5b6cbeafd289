import type { FastifyRequest } from "fastify"
import { Type } from "typebox"
import type { LogChunk } from "../../ports/agent.ts"
import { permit } from "../access.ts"
import { check } from "../check.ts"
import { ApiError, type ApiParts } from "../parts.ts"

const Query = Type.Record(Type.String(), Type.String())

/** Reads part of a job's or an instance's log. The same ID decides who may read and what is read. */
export async function readLog(parts: ApiParts, request: FastifyRequest): Promise<LogChunk> {
  const { job, instance, from = "0" } = check(Query, request.query)
  const id = job || instance
  const owners = possibleOwners(parts, id ?? "")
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
