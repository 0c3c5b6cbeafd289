import { statSync } from "node:fs"
import { chmod, rm } from "node:fs/promises"
import {
  type ClientRequest,
  Agent as ConnectionPool,
  createServer,
  request as httpRequest,
  type IncomingMessage,
  type RequestListener,
  type RequestOptions,
  type Server,
  type ServerResponse,
} from "node:http"
import { type Duplex, Readable } from "node:stream"
import { pipeline } from "node:stream/promises"
import { errorText } from "../lib/error-text.ts"
import { RemoteError, RpcError } from "./errors.ts"
import { decodeError, encodeError, type Peer } from "./legacy/error-responses.ts"
import { isRecord, nothing, type Read, type Reader } from "./readers.ts"

export type Endpoint = `${"GET" | "POST" | "PUT"} /${string}`

/** One call over HTTP. A response is JSON, or a tar archive if the handler returns a stream. */
export type Method<Request = unknown, Response = unknown> = {
  readonly endpoint: Endpoint
  readonly request: Reader<Request>
  readonly response: Reader<Response>
  /** The request travels in the query instead of a JSON body, which leaves the body free for an upload. */
  readonly inQuery?: true
}

export type Methods = Readonly<Record<string, Method>>

export type Handlers<M extends Methods> = {
  readonly [K in keyof M]: (
    request: Read<M[K]["request"]>,
    upload: Readable,
    abandoned: AbortSignal,
  ) => Promise<Read<M[K]["response"]>>
}

/** A method together with its handler. `abandoned` aborts if the caller disconnects before the response. */
export type BoundMethod = Method & {
  readonly handle: (message: unknown, upload: Readable, abandoned: AbortSignal) => Promise<unknown>
}

/** Opens requests to one agent or router. */
export type Connection = {
  readonly peer: Peer
  /** `isBulk`: the body is an upload or large. */
  readonly open: (options: RequestOptions, isBulk?: boolean) => ClientRequest
  /** The error for when nothing listens at the peer's address. */
  readonly unreachable: (cause: Error) => Error
}

export type RpcServer = { readonly close: () => Promise<void> }

const archiveType = "application/x-tar"
const bulkLength = 16 * 1024
/** Shorter than the five seconds after which a server closes an idle connection. */
const idleTimeoutMs = 3_000

/** Rejects with a `RemoteError` if the peer responded with an error; after any other, the outcome is unknown. */
export async function call<Request, Response>(
  connection: Connection,
  method: Method<Request, Response>,
  request: NoInfer<Request>,
  signal: AbortSignal,
  upload?: Readable,
): Promise<Response> {
  const [verb, path] = method.endpoint.split(" ")
  const options = { method: verb, path: method.inQuery ? `${path}?${queryOf(request)}` : path }
  const body = upload ?? (method.inQuery ? undefined : JSON.stringify(request)) ?? ""
  const response = await send(connection, options, body, signal)
  const { peer } = connection
  const { statusCode = 0, headers } = response
  const message =
    headers["content-type"] === archiveType
      ? response
      : await readJson(response, Number.POSITIVE_INFINITY).catch((error: unknown) => {
          if (!(error instanceof RpcError)) throw error
          throw new Error(`the ${peer} returned HTTP ${statusCode} with invalid JSON`)
        })
  if (statusCode !== 200) {
    const error = decodeError(statusCode, message)
    throw new RemoteError(peer, error.code, error.message)
  }
  try {
    return method.response(message, "")
  } catch (error) {
    throw new Error(`the ${peer} sent an invalid response to ${method.endpoint}: ${errorText(error)}`)
  }
}

/** Pairs each method of a table with its handler, which receives only valid requests. */
export const bind = <M extends Methods>(methods: M, handlers: NoInfer<Handlers<M>>): readonly BoundMethod[] =>
  Object.entries(methods).map(([name, method]) => {
    // The type of `handlers` guarantees that the reader of the same name returns this handler's request.
    const handler = handlers[name] as BoundMethod["handle"]
    return { ...method, handle: (message, ...context) => handler(method.request(message, ""), ...context) }
  })

export type Service = {
  readonly peer: Peer
  readonly methods: readonly BoundMethod[]
  readonly maxBodyBytes: number
  /** Throws if this caller may not use the endpoint. */
  readonly authorize?: (request: IncomingMessage, endpoint: string) => void
}

/** Serves the methods of a service on any HTTP or HTTPS server. */
export function requestListener({ peer, methods, maxBodyBytes, authorize }: Service): RequestListener {
  const byEndpoint = new Map<string, BoundMethod>(methods.map((method) => [method.endpoint, method]))
  const dispatch = async (request: IncomingMessage, abandoned: AbortSignal): Promise<unknown> => {
    const { pathname, searchParams } = new URL(request.url ?? "/", "http://localhost")
    const endpoint = `${request.method} ${pathname}`
    authorize?.(request, endpoint)
    const method = byEndpoint.get(endpoint)
    if (!method) {
      const known = [...byEndpoint.keys()].join(", ")
      throw new RpcError("unknown-method", `unknown endpoint ${endpoint}; this ${peer} serves ${known}`)
    }
    // Some of these methods are open to anonymous callers, who must not make the server buffer a body.
    if (method.request === nothing) return method.handle(undefined, request, abandoned)
    const message = method.inQuery ? Object.fromEntries(searchParams) : await readJson(request, maxBodyBytes)
    return method.handle(message, request, abandoned)
  }
  return (request, response) =>
    void dispatch(request, abandonmentOf(response)).then(
      (result) => respond(response, 200, result),
      (error: unknown) => {
        const known = error instanceof RpcError ? error : new RpcError("internal", errorText(error))
        const { status, body } = encodeError(peer, known)
        respond(response, status, body)
      },
    )
}

function abandonmentOf(response: ServerResponse): AbortSignal {
  const abandoned = new AbortController()
  response.on("close", () => {
    if (!response.writableEnded) abandoned.abort(new Error("the caller has disconnected"))
  })
  return abandoned.signal
}

/** Serves on a unix socket that only its owner can open. */
export async function serveOnSocket(path: string, service: Service): Promise<RpcServer> {
  await rm(path, { force: true })
  // An upload may take longer than any fixed limit.
  const server = createServer({ requestTimeout: 0 }, requestListener(service))
  const close = closerOf(server)
  await new Promise<void>((resolve, reject) => server.once("error", reject).listen(path, resolve))
  await chmod(path, 0o600)
  return { close }
}

/**
 * Returns the function that closes a server and its connections; call it before listening. Node's own
 * `closeAllConnections` misses a connection in its TLS handshake, which a polling client then keeps open for ever.
 */
export function closerOf(server: Server): () => Promise<void> {
  const sockets = new Set<Duplex>()
  server.on("connection", (socket) => {
    sockets.add(socket.once("close", () => sockets.delete(socket)))
  })
  return () =>
    new Promise((resolve) => {
      server.close(() => resolve())
      for (const socket of sockets) socket.destroy()
    })
}

/** Reuses connections, except after a bulk request: older releases of Node 24 throw when the peer closes that one. */
export function overSocket(socketPath: string): Connection["open"] {
  let known: { readonly inode: number | undefined; readonly pool: ConnectionPool } | undefined
  return (options, isBulk) => {
    // Open connections outlive the socket's file, and would not reach a process that has taken it over.
    const inode = inodeOf(socketPath)
    if (!known || known.inode !== inode)
      known = { inode, pool: new ConnectionPool({ keepAlive: true, timeout: idleTimeoutMs }) }
    return httpRequest({ ...options, socketPath, agent: isBulk ? false : known.pool })
  }
}

/** Undefined for a file that cannot be reached; connecting to it then reports the reason. */
function inodeOf(path: string): number | undefined {
  try {
    return statSync(path).ino
  } catch {
    return undefined
  }
}

/** Undefined for an empty body. Throws an `RpcError` for one that is too large or not JSON. */
export async function readJson(body: AsyncIterable<Buffer>, maxBytes: number): Promise<unknown> {
  const chunks: Buffer[] = []
  let bytes = 0
  for await (const chunk of body) {
    bytes += chunk.length
    if (bytes > maxBytes) throw new RpcError("too-large", `the request body is larger than ${maxBytes} bytes`)
    chunks.push(chunk)
  }
  try {
    return bytes === 0 ? undefined : JSON.parse(Buffer.concat(chunks).toString("utf8"))
  } catch {
    // The parser's message quotes the body, which may hold secrets.
    throw new RpcError("bad-json", "the request body is not valid JSON")
  }
}

function send(
  connection: Connection,
  options: RequestOptions,
  body: string | Readable,
  signal: AbortSignal,
): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    // Without a length, Node would send the body of a GET unframed.
    const headers =
      typeof body === "string"
        ? { "content-type": "application/json", "content-length": Buffer.byteLength(body) }
        : { "content-type": archiveType }
    // Given to the request as an option, the signal would make Node watch the request as a stream, too.
    const outgoing = connection.open(
      { ...options, headers },
      typeof body !== "string" || body.length > bulkLength,
    )
    const cancel = (): void => void outgoing.destroy(asError(signal.reason))
    signal.addEventListener("abort", cancel)
    outgoing.on("close", () => signal.removeEventListener("abort", cancel))
    // The peer may have closed an idle connection just now. Every call is safe to repeat, but an upload is used up.
    let mayRepeat = typeof body === "string"
    outgoing.on("response", (response) => {
      mayRepeat = false
      resolve(response)
    })
    outgoing.on("error", (error: NodeJS.ErrnoException) => {
      const { code } = error
      if (mayRepeat && outgoing.reusedSocket && (code === "ECONNRESET" || code === "EPIPE"))
        resolve(send(connection, options, body, signal))
      else reject(code === "ENOENT" || code === "ECONNREFUSED" ? connection.unreachable(error) : error)
      mayRepeat = false
    })
    if (signal.aborted) cancel()
    if (typeof body === "string") outgoing.end(body)
    else body.on("error", (error) => outgoing.destroy(error)).pipe(outgoing)
  })
}

function respond(response: ServerResponse, status: number, body: unknown): void {
  if (response.headersSent || response.destroyed) {
    if (body instanceof Readable) body.destroy()
  } else if (body instanceof Readable) {
    response.writeHead(status, { "content-type": archiveType })
    pipeline(body, response).catch(() => response.destroy())
  } else {
    const text = JSON.stringify(body ?? {})
    response.writeHead(status, {
      "content-type": "application/json",
      "content-length": Buffer.byteLength(text),
    })
    response.end(text)
  }
}

function queryOf(request: unknown): URLSearchParams {
  const query = new URLSearchParams()
  for (const [key, value] of Object.entries(isRecord(request) ? request : {}))
    if (value !== undefined) query.set(key, String(value))
  return query
}

const asError = (reason: unknown): Error =>
  reason instanceof Error ? reason : new Error(`the request was cancelled: ${String(reason)}`)
