import type { Socket } from "node:net"
import type { Header } from "../http/headers.ts"
import type { RequestHead } from "../http/request-head.ts"
import type { ResponseHead } from "../http/response-head.ts"
import type { Origin } from "../http/write-head.ts"

/** The instance's end of a request: an HTTP/1.1 connection or an HTTP/2 stream. */
export interface InstanceSide {
  /** The connection was open before this request. */
  readonly reused: boolean
  /** A byte of the response has arrived. */
  readonly sawBytes: boolean
  /** The instance accepts no more of the request until `Receiver.drained`. */
  readonly isFull: boolean
  readonly request: RequestSink
  /** Calls `connected`, immediately if the connection is open. */
  use(receiver: Receiver, method: string): void
  flush(): void
  pause(): void
  resume(): void
  /** Allows reuse, after a complete request and response. */
  recycle(now: number): void
  /** Aborts the request without telling the receiver. */
  destroy(): void
}

export interface RequestSink {
  begin(head: RequestHead, origin: Origin): void
  content(content: Buffer): void
  end(trailers: readonly Header[]): void
}

/** `recent`: only a connection that the instance is not about to close, for a request that cannot be retried. */
export type Reuse = "any" | "recent" | "none"

/** The connections to one instance. Times are milliseconds on the monotonic clock. */
export interface ConnectionPool {
  /** While true, connections are closed after their requests. */
  isClosed: boolean
  acquire(reuse: Reuse, now: number): InstanceSide
  /** Closes connections that were idle for longer than `limit`. Called on every tick. */
  prune(now: number, limit: number): void
  /** Gives no further request to the connections that could take one now. */
  dropIdle(): void
}

/** No connection was established: the instance's machine refused it, nothing responded, or it was closed. */
export type ConnectFailure = "connect-refused" | "connect-no-response" | "connect-broken"

/**
 * `silent`: the instance responds to nothing. `exhausted`: this machine lacks files, ports or memory.
 * `unprocessed`: an HTTP/2 instance guarantees that it has not handled the request.
 */
export type UpstreamFailure =
  | ConnectFailure
  | "reset"
  | "bad-response"
  | "silent"
  | "exhausted"
  | "unprocessed"

export const isConnectFailure = (failure: UpstreamFailure): failure is ConnectFailure =>
  failure === "connect-refused" || failure === "connect-no-response" || failure === "connect-broken"

const ofThisMachine = new Set(["EMFILE", "ENFILE", "EADDRNOTAVAIL", "ENOBUFS", "ENOMEM"])
const withoutResponse = new Set(["EHOSTUNREACH", "EHOSTDOWN", "ENETUNREACH", "ETIMEDOUT"])

/** Classifies the error of a connection attempt by its system error code. */
export function failureOfConnecting({ code = "" }: NodeJS.ErrnoException): ConnectFailure | "exhausted" {
  if (ofThisMachine.has(code)) return "exhausted"
  if (withoutResponse.has(code)) return "connect-no-response"
  return code === "ECONNREFUSED" ? "connect-refused" : "connect-broken"
}

/** Receives the response on a connection. `ended`, `upgraded` and `failed` are final. */
export interface Receiver {
  connected(): void
  /** A 1xx before the actual response. */
  interim(head: ResponseHead): void
  head(head: ResponseHead): void
  /** The bytes are valid until `flush`; see `retained`. */
  content(content: Buffer): void
  /** The response is complete. The receiver must recycle or destroy the connection. */
  ended(trailers: readonly Header[]): void
  /** A 101: the socket now belongs to the receiver, with the bytes after the head. */
  upgraded(head: ResponseHead, socket: Socket, early: Buffer): void
  failed(failure: UpstreamFailure, because: string): void
  /** The instance accepts more of the request. */
  drained(): void
  /** The received piece has been processed: send the results. */
  flush(): void
}
