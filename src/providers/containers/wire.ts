import { type IncomingMessage, type OutgoingHttpHeaders, request } from "node:http"
import { type Duplex, PassThrough, pipeline, type Readable } from "node:stream"
import { text as textOf } from "node:stream/consumers"

/** The version of the Engine API that this code uses. All Podmans support it; Docker 29 rejects it. */
const ours = "1.41"
/** The versions that other engines require, by their sockets. */
const agreed = new Map<string, string>()

const changesBySocket = new Map<string, number>()

/** How many requests of this process have been answered that may have changed a container. */
export const changesRequested = (socketPath: string): number => changesBySocket.get(socketPath) ?? 0

/** A response that is not a success. */
export class EngineRefused extends Error {
  readonly status: number

  constructor(status: number, output: string) {
    super(output)
    this.status = status
  }
}

/** Nothing listens at the socket, or this user may not use it. */
export class EngineUnreachable extends Error {}

export type EngineRequest = {
  readonly method: "GET" | "HEAD" | "POST" | "PUT" | "DELETE"
  readonly path: string
  readonly query?: Readonly<Record<string, string>>
  readonly body?: unknown
  readonly headers?: Readonly<Record<string, string>>
  readonly signal: AbortSignal
}

/** Sends one request to an engine's socket; rejects with the engine's own message when it rejects. */
export async function callEngine(socketPath: string, call: EngineRequest): Promise<unknown> {
  const response = await open(socketPath, call)
  const text = await textOf(response)
  if (text.trim() === "") return undefined
  try {
    return JSON.parse(text)
  } catch {
    throw new Error(`the container engine returned invalid JSON for ${call.method} ${call.path}`)
  }
}

/** Sends a request and returns the response as a stream. A body that is a stream must be a tar. */
export async function open(
  socketPath: string,
  call: EngineRequest & { readonly tar?: Readable },
): Promise<IncomingMessage> {
  if (call.tar) return openWithTar(socketPath, call, call.tar)
  const version = agreed.get(socketPath) ?? ours
  try {
    return await send(socketPath, `/v${version}`, call)
  } catch (error) {
    const isVersion =
      error instanceof EngineRefused && /client version \S+ is too (old|new)/i.test(error.message)
    if (!isVersion) throw error
    const nearest = await nearestVersion(socketPath, call.signal)
    if (nearest === version) throw error
    agreed.set(socketPath, nearest)
    return send(socketPath, `/v${nearest}`, call)
  }
}

/** Turns a request into a two-way connection. An earlier request must have negotiated the API version. */
export function upgrade(
  socketPath: string,
  endpoint: string,
  signal: AbortSignal,
  body?: unknown,
  more: OutgoingHttpHeaders = {},
): Promise<Duplex> {
  const path = `/v${agreed.get(socketPath) ?? ours}${endpoint}`
  const headers = {
    host: "engine",
    connection: "Upgrade",
    upgrade: "tcp",
    ...(body !== undefined && { "content-type": "application/json" }),
    ...more,
  }
  return new Promise((resolve, reject) => {
    const pending = request({ socketPath, method: "POST", path, headers, agent: false })
    // As a request option, the signal would also close the upgraded connection.
    const abort = (): void => void pending.destroy(signal.reason)
    signal.addEventListener("abort", abort)
    pending.on("upgrade", (_, connection, head) => {
      signal.removeEventListener("abort", abort)
      connection.unshift(head)
      // Without a listener, an error before the first read would crash the agent.
      resolve(connection.on("error", () => undefined))
    })
    pending.on("response", (response) =>
      textOf(response).then(
        (text) => reject(new EngineRefused(response.statusCode ?? 0, messageIn(text))),
        reject,
      ),
    )
    pending.on("error", reject).end(body === undefined ? undefined : JSON.stringify(body))
  })
}

/** A tar can be sent only once, so the API version must be known before. */
async function openWithTar(
  socketPath: string,
  call: EngineRequest,
  from: Readable,
): Promise<IncomingMessage> {
  // Node discards unread output of an ended process.
  const tar = new PassThrough()
  pipeline(from, tar, () => undefined)
  try {
    await callEngine(socketPath, { method: "GET", path: "/version", signal: call.signal })
    return await send(socketPath, `/v${agreed.get(socketPath) ?? ours}`, { ...call, tar })
  } catch (error) {
    tar.destroy()
    throw error
  }
}

/** The default version, or the closest one that the engine supports. */
async function nearestVersion(socketPath: string, signal: AbortSignal): Promise<string> {
  const response = await send(socketPath, "", { method: "GET", path: "/version", signal })
  const reported = JSON.parse(await textOf(response)) as Readonly<Record<string, unknown>>
  const { MinAPIVersion: least = ours, ApiVersion: limit = ours } = reported
  const minor = (version: unknown): number => Number(/^1\.(\d+)$/.exec(String(version))?.[1] ?? 41)
  return `1.${Math.max(minor(least), Math.min(minor(limit), minor(ours)))}`
}

function send(
  socketPath: string,
  version: string,
  call: EngineRequest & { readonly tar?: Readable },
): Promise<IncomingMessage> {
  const path = `${version}${call.path}${call.query ? `?${new URLSearchParams(call.query)}` : ""}`
  const body = call.body === undefined ? undefined : JSON.stringify(call.body)
  const headers = {
    host: "engine",
    ...call.headers,
    ...(call.tar ? { "content-type": "application/x-tar" } : {}),
    ...(body === undefined
      ? {}
      : { "content-type": "application/json", "content-length": Buffer.byteLength(body) }),
  }
  return new Promise((resolve, reject) => {
    const outgoing = request(
      { socketPath, method: call.method, path, headers, signal: call.signal, agent: false },
      (response) => {
        const status = response.statusCode ?? 0
        if (call.method !== "GET" && call.method !== "HEAD" && !/\/exec(\/|$)/.test(call.path))
          changesBySocket.set(socketPath, changesRequested(socketPath) + 1)
        endsWith(response, call)
        if (status < 400) return resolve(response)
        textOf(response).then((text) => reject(new EngineRefused(status, messageIn(text))), reject)
      },
    )
    outgoing.on("error", (error: NodeJS.ErrnoException) =>
      reject(
        error.code === "ENOENT" || error.code === "ECONNREFUSED" || error.code === "EACCES"
          ? new EngineUnreachable(`cannot reach a container engine at ${socketPath} (${error.code})`, {
              cause: error,
            })
          : error,
      ),
    )
    if (call.tar) {
      call.tar.on("error", (error) => outgoing.destroy(error))
      call.tar.pipe(outgoing)
    } else outgoing.end(body)
  })
}

/** Makes an aborted response fail with the reason; Node itself would only say "aborted". */
function endsWith(response: IncomingMessage, { method, path, signal }: EngineRequest): void {
  const end = () =>
    response.destroy(
      new Error(`the container engine request ${method} ${path} was cancelled: ${signal.reason}`),
    )
  signal.addEventListener("abort", end)
  response.once("close", () => signal.removeEventListener("abort", end))
}

function messageIn(text: string): string {
  try {
    const { message, cause } = JSON.parse(text) as { readonly message?: string; readonly cause?: string }
    return message ?? cause ?? text
  } catch {
    return text.trim()
  }
}

/** Separates the two streams of a container's output, which have eight-byte headers. */
export async function demultiplex(
  response: AsyncIterable<Uint8Array>,
  write: (chunk: Uint8Array) => void,
): Promise<void> {
  for await (const { data } of frames(response)) write(data)
}

/** Docker reports its own failure to read a log in a third stream, which is no output of the container. */
const engineErrors = 3

export async function* frames(
  response: AsyncIterable<Uint8Array>,
): AsyncGenerator<{ readonly isStderr: boolean; readonly data: Uint8Array }> {
  let rest = Buffer.alloc(0)
  for await (const chunk of response) {
    rest = Buffer.concat([rest, chunk])
    while (rest.length >= 8) {
      const length = rest.readUInt32BE(4)
      if (rest.length < 8 + length) break
      if (rest[0] !== engineErrors) yield { isStderr: rest[0] === 2, data: rest.subarray(8, 8 + length) }
      rest = rest.subarray(8 + length)
    }
  }
}
