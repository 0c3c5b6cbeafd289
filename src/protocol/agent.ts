import { Type } from "typebox"
import type { Agent } from "../ports/agent.ts"
import { explorationFilePattern } from "../ports/explorer.ts"
import { ServiceSpecFields } from "../ports/service-schemas.ts"
import * as schemas from "./agent-schemas.ts"
import type { AdaptedMethod } from "./legacy/agent-methods.ts"
import { type Reader, report } from "./readers.ts"
import type { Endpoint } from "./rpc.ts"
import { checked } from "./typebox-reader.ts"

/** How a method of the `Agent` port travels: each argument before the signal is a field of a JSON body. */
export type AgentMethod<Arguments extends readonly unknown[] = readonly unknown[], Response = unknown> = {
  readonly endpoint: Endpoint
  readonly parameters: {
    readonly [I in keyof Arguments]: readonly [field: string, read: Reader<Arguments[I]>]
  }
  readonly response: Reader<Response>
  /** Rejects a request with any other field. */
  readonly exact?: true
  /** A `query` is dropped when its caller gives up; `routing` never waits for a connection behind other calls. */
  readonly kind?: "query" | "routing"
}

export type AgentMethodName = Exclude<keyof Agent, "server" | "instancesOnly" | AdaptedMethod>

type AgentMethods = {
  readonly [K in AgentMethodName]: NonNullable<Agent[K]> extends (
    ...all: [...infer Arguments, AbortSignal]
  ) => Promise<infer Response>
    ? AgentMethod<Arguments, Response>
    : never
}

const fence = ["fence", checked(schemas.Fence)] as const
const app = ["app", checked(schemas.appName)] as const
const apps = ["apps", checked(Type.Array(schemas.appName, { maxItems: 1_000 }))] as const
const instance = ["instance", checked(schemas.id)] as const
const reason = ["reason", checked(Type.String())] as const
const result = checked(schemas.Result)

/** The client and the server are both built from this table, which the compiler checks against the port. */
export const agentMethods: AgentMethods = {
  fence: {
    endpoint: "POST /v1/fence",
    kind: "routing",
    parameters: [app, ["epoch", checked(schemas.whole)]],
    response: result,
  },
  observe: { endpoint: "POST /v1/observe", parameters: [apps], response: report(), kind: "query" },
  counters: { endpoint: "POST /v1/counters", parameters: [apps], response: report(), kind: "query" },
  keepArtifacts: {
    endpoint: "POST /v1/keep-artifacts",
    parameters: [fence, ["keep", checked(schemas.KeepList)]],
    response: checked(schemas.Pruned),
    exact: true,
  },
  runJob: {
    endpoint: "POST /v1/run-job",
    parameters: [
      fence,
      ["job", schemas.readJob],
      ["url", checked(Type.Union([schemas.text, Type.Undefined()]))],
    ],
    response: result,
  },
  stopTask: {
    endpoint: "POST /v1/stop-task",
    parameters: [fence, ["job", checked(schemas.id)], reason],
    response: result,
  },
  startInstance: {
    endpoint: "POST /v1/start-instance",
    parameters: [fence, ["instance", checked(schemas.Instance)]],
    response: result,
  },
  stopInstance: {
    endpoint: "POST /v1/stop-instance",
    parameters: [fence, instance, ["grace", checked(schemas.duration)]],
    response: result,
  },
  applyGroup: {
    endpoint: "POST /v1/apply-group",
    parameters: [fence, ["group", checked(schemas.Group)]],
    response: result,
  },
  removeGroup: {
    endpoint: "POST /v1/remove-group",
    parameters: [fence, ["group", checked(schemas.instanceId)], reason],
    response: result,
  },
  applyService: {
    endpoint: "POST /v1/apply-service",
    parameters: [fence, ["service", checked(ServiceSpecFields)]],
    response: result,
  },
  setRoutes: {
    endpoint: "POST /v1/set-routes",
    kind: "routing",
    parameters: [fence, ["routes", schemas.readRoutes]],
    response: checked(schemas.Applied),
  },
  releaseInstance: {
    endpoint: "POST /v1/release-instance",
    parameters: [fence, instance, ["drain", checked(schemas.duration)]],
    response: checked(schemas.Released),
  },
  accessLog: {
    endpoint: "POST /v1/access-log",
    parameters: [app, ["from", checked(schemas.whole)]],
    response: checked(Type.Object({ text: Type.String(), next: Type.Number() })),
  },
  explorationFile: {
    endpoint: "POST /v1/exploration-file",
    parameters: [
      app,
      ["job", checked(schemas.id)],
      ["name", checked(Type.String({ pattern: explorationFilePattern }))],
    ],
    response: checked(Type.Object({ base64: Type.Optional(Type.String()) })),
    kind: "query",
  },
  checkProtection: {
    endpoint: "POST /v1/check-protection",
    parameters: [app, ["check", checked(schemas.ProtectionCheck)]],
    response: checked(schemas.ProtectionReport),
    kind: "query",
  },
  exportCertificates: {
    endpoint: "GET /v1/certificates",
    parameters: [],
    response: checked(Type.Record(Type.String(), schemas.Certificates)),
  },
}
