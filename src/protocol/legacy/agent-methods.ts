// Released methods whose wire form differs from their signature in the `Agent` port. New ones go in ../agent.ts.
import { Readable } from "node:stream"
import { Type } from "typebox"
import type { Agent } from "../../ports/agent.ts"
import { SessionRequestBody } from "../../ports/session-schemas.ts"
import * as schemas from "../agent-schemas.ts"
import { RpcError } from "../errors.ts"
import { fail, nothing, object, optional, type Reader, refined, string, wholeNumber } from "../readers.ts"
import { type BoundMethod, bind, type Connection, call, type Methods } from "../rpc.ts"
import { checked } from "../typebox-reader.ts"

const digest = checked(schemas.digest)
const result = checked(schemas.Result)
const queryNumber: Reader<number> = (value, path) => wholeNumber(Number(value), path)
const queryFence = { app: checked(schemas.appName), epoch: queryNumber, generation: queryNumber }
const archive: Reader<Readable> = (value, path) =>
  value instanceof Readable ? value : fail(path, "an archive", value)

const methods = {
  news: {
    endpoint: "POST /v1/news",
    request: checked(
      Type.Object({
        since: Type.Optional(Type.String({ maxLength: 100 })),
        within: Type.Optional(Type.Integer({ minimum: 0, maximum: 60_000 })),
      }),
    ),
    response: schemas.readChanges,
  },
  log: {
    endpoint: "GET /v1/log",
    inQuery: true,
    request: object({
      of: string,
      id: string,
      from: refined(optional(string), (text) => Number(text ?? 0)),
      limit: refined(optional(string), (text) => Number(text ?? 65_536)),
    }),
    response: checked(Type.Object({ chunk: Type.Union([schemas.LogChunk, Type.Null()]) })),
  },
  session: {
    endpoint: "POST /v1/session",
    request: checked(Type.Object({ job: schemas.id, request: SessionRequestBody })),
    response: object({ response: optional(schemas.readSessionResponse) }),
  },
  putSource: {
    endpoint: "PUT /v1/source",
    inQuery: true,
    request: object({ ...queryFence, commit: string }),
    response: result,
  },
  hasArtifact: {
    endpoint: "GET /v1/has-artifact",
    inQuery: true,
    request: object({ digest }),
    response: checked(Type.Object({ has: Type.Boolean() })),
  },
  getArtifact: {
    endpoint: "GET /v1/artifact",
    inQuery: true,
    request: object({ digest, lean: optional(string) }),
    response: archive,
  },
  putArtifact: {
    endpoint: "PUT /v1/artifact",
    inQuery: true,
    request: object({ ...queryFence, digest }),
    response: result,
  },
  importCertificates: {
    endpoint: "PUT /v1/certificates",
    request: checked(schemas.Certificates),
    response: result,
  },
} as const satisfies Methods

export type AdaptedMethod = keyof typeof methods

/** Served only on the agent's own socket, and therefore no part of the port. */
export const localMethods = {
  shutdown: { endpoint: "POST /v1/shutdown", request: nothing, response: result },
} as const satisfies Methods

export const adaptedClient = (
  connection: Connection,
  sessions: Connection,
): Required<Pick<Agent, AdaptedMethod>> => ({
  news: (since, signal, within) => call(connection, methods.news, { since, within }, signal),
  async log(source, from, limit, signal) {
    const [of, id] = "job" in source ? ["job", source.job] : ["instance", source.instance]
    return (await call(connection, methods.log, { of, id, from, limit }, signal)).chunk ?? undefined
  },
  session: async (job, request, signal) =>
    (await call(sessions, methods.session, { job, request }, signal)).response,
  putSource: (fence, commit, tar, signal) =>
    call(connection, methods.putSource, { ...fence, commit }, signal, tar),
  hasArtifact: async (digest, signal) =>
    (await call(connection, methods.hasArtifact, { digest }, signal)).has,
  getArtifact: (digest, signal, lean) =>
    call(connection, methods.getArtifact, { digest, lean: lean ? "" : undefined }, signal),
  putArtifact: (fence, digest, tar, signal) =>
    call(connection, methods.putArtifact, { ...fence, digest }, signal, tar),
  async importCertificates(bundle, signal) {
    await call(connection, methods.importCertificates, bundle, signal)
  },
})

export const bindAdaptedMethods = (agent: Agent, deadline: () => AbortSignal): readonly BoundMethod[] =>
  bind(methods, {
    news: ({ since, within }, _, abandoned) => agent.news(since, abandoned, within),
    log: async ({ of, id, from, limit }, _, abandoned) => ({
      chunk: (await agent.log(of === "job" ? { job: id } : { instance: id }, from, limit, abandoned)) ?? null,
    }),
    session: async ({ job, request }) => ({ response: await agent.session?.(job, request, deadline()) }),
    putSource: ({ commit, ...fence }, tar) => agent.putSource(fence, commit, tar, deadline()),
    hasArtifact: async ({ digest }) => ({ has: (await agent.hasArtifact?.(digest, deadline())) ?? false }),
    getArtifact: async ({ digest, lean }) =>
      agent.getArtifact?.(digest, deadline(), lean !== undefined) ?? noTransfers(),
    putArtifact: async ({ digest, ...fence }, tar) =>
      agent.putArtifact?.(fence, digest, tar, deadline()) ?? noTransfers(),
    async importCertificates(bundle) {
      await agent.importCertificates?.(bundle, deadline())
      return { kind: "done" }
    },
  })

function noTransfers(): never {
  throw new RpcError(
    "unsupported",
    "this server does not transfer artifacts; use the same --compute on all servers",
  )
}
