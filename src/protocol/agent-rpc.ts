// Connects the `Agent` port with the method table, in both directions.
import type { Agent } from "../ports/agent.ts"
import { type AgentMethod, type AgentMethodName, agentMethods } from "./agent.ts"
import { RemoteError, RpcError } from "./errors.ts"
import { adaptedClient, bindAdaptedMethods } from "./legacy/agent-methods.ts"
import { isRecord } from "./readers.ts"
import { type BoundMethod, type Connection, call, type Method } from "./rpc.ts"

const handlerTimeoutMs = 180_000

const methods: readonly (readonly [string, AgentMethod])[] = Object.entries(agentMethods)

/** `sessions`, `routing`: separate connections, so that neither consoles nor queries delay a rollback. */
export function agentClient(
  server: string,
  connection: Connection,
  sessions: Connection = connection,
  routing: Connection = connection,
): Agent {
  const entries = methods.map(([name, declared]) => {
    const method = rpcMethodOf(declared)
    const invoke = (...values: readonly unknown[]): Promise<unknown> => {
      const fields = declared.parameters.map(([field], index) => [field, values[index]])
      const signal = values[fields.length]
      if (!(signal instanceof AbortSignal))
        throw new TypeError(`the last argument of ${name} must be a signal`)
      return call(
        declared.kind === "routing" ? routing : connection,
        method,
        fields.length > 0 ? Object.fromEntries(fields) : undefined,
        signal,
      )
    }
    return [name, invoke]
  })
  // The type of the table guarantees an entry with matching readers for each of these methods.
  const client: Required<Pick<Agent, AgentMethodName>> = Object.fromEntries(entries)
  return {
    server,
    ...client,
    checkProtection: (...values) =>
      client.checkProtection(...values).catch((error: unknown) => {
        if (error instanceof RemoteError && error.code === "unknown-method") return { kind: "unsupported" }
        throw error
      }),
    ...adaptedClient(connection, sessions),
  }
}

export function bindAgent(agent: Agent): readonly BoundMethod[] {
  const deadline = (): AbortSignal => AbortSignal.timeout(handlerTimeoutMs)
  const bound = methods.map(([name, declared]): BoundMethod => {
    const handle: BoundMethod["handle"] = async (message, _, abandoned) => {
      const values = readArguments(declared, message)
      const implementation: unknown = Reflect.get(agent, name)
      // A command outlives its caller: a late rollback still helps, and a repeated start waits for the first one.
      const signal = declared.kind === "query" ? abandoned : deadline()
      if (typeof implementation === "function") return implementation.call(agent, ...values, signal)
      throw new RpcError("unsupported", `this server's compute provider or router does not support ${name}`)
    }
    return { ...rpcMethodOf(declared), handle }
  })
  return [...bound, ...bindAdaptedMethods(agent, deadline)]
}

const rpcMethodOf = (declared: AgentMethod): Method => ({
  endpoint: declared.endpoint,
  request: (message) => readArguments(declared, message),
  response: declared.response,
})

function readArguments({ parameters, exact }: AgentMethod, message: unknown = {}): readonly unknown[] {
  if (!isRecord(message)) throw new RpcError("invalid", "the request must be an object")
  const unknown = exact && Object.keys(message).find((key) => parameters.every(([field]) => field !== key))
  if (unknown !== undefined) throw new RpcError("invalid", `/${unknown} is not a field of this request`)
  return parameters.map(([field, read]) => read(message[field], field))
}
